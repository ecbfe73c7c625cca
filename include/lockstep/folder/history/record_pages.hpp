// Reads pages of records, at once or when they have reached the directory. A follower is only a position, so a slow one
// costs no memory. Runs on the event loop.
#pragma once

#include <lockstep/folder/history/part_changes.hpp>
#include <lockstep/folder/history/recorder.hpp>

#include <algorithm>
#include <list>
#include <memory>
#include <set>
#include <string>
#include <utility>

namespace lockstep::history {

/// The recorder must be open.
class record_pages {
public:
    /// Followers get only the changes in `part`.
    record_pages(host& node, recorder& records, folder::tree_part part = {})
        : host_(node), records_(records), part_(std::move(part)) {}

    void read(record_query query, std::set<entry_id> unwritten, unique_function<void(record_page)> done) {
        query.limit = std::clamp<std::size_t>(query.limit, 1, record_query::limit_max);
        query.before = std::clamp(query.before, log_index(1), records_.newest() + 1);
        records_.run([query, stuck = std::move(unwritten)](archive& a) { return page_of(a, query, stuck); },
                     std::move(done));
    }

    unique_function<void()> follow(log_index after, std::string path, duration patience,
                                   unique_function<void(record_page)> done) {
        const auto f = std::make_shared<follower>(
            follower{after, std::move(path), deadline_after(host_.now(), patience), std::move(done)});
        followers_.push_back(f);
        host_.turn_soon();
        return [waiting = std::weak_ptr(f)] {
            if (const auto still = waiting.lock()) still->done = {};
        };
    }

    bool has_followers() const noexcept { return !followers_.empty(); }

    void turn(const arrivals& arrived) {
        std::erase_if(followers_, [](const auto& f) { return !f->done; });
        for (const auto& f : followers_) {
            if (f->is_reading) continue;
            const bool has_news = std::max(f->after, f->searched) < std::min(arrived.index, records_.end().index);
            if (has_news || f->after < records_.range().oldest || host_.now() >= f->deadline) read_for(f, arrived);
        }
    }

    /// Blocking.
    static record_page page_of(archive& records, const record_query& q, const std::set<entry_id>& unwritten) {
        auto read = q.newest_first ? records.read_up_to(q.before - 1) : records.read_after(q.after);
        if (!read && read.error() != errc::not_found) return {refusal::busy};
        if (!read) return {q.newest_first ? refusal::none : refusal::too_old};
        if (q.newest_first) std::ranges::reverse(*read);
        record_page page{.next = q.newest_first ? q.after + 1 : std::max(q.after, q.before - 1), .names = q.names};
        log_index end = page.next;
        for (const stored_record& stored : *read) {
            page.is_last = stored.at.index <= q.after || stored.at.index >= q.before;
            // A client that resumed inside the gap on another node would miss the changes up to there.
            if (page.is_last && stored.gap_from && !q.newest_first) end = std::clamp(*stored.gap_from, q.after, end);
            if (page.is_last) break;
            page.next = stored.at.index;
            record r = describe(stored, page.names ? std::string_view() : q.path, unwritten);
            if (page.names) {
                std::erase_if(r.changes, [&](const change& c) { return !page.names->concerns(c); });
                page.names->go_before(r);
            }
            if (r.gap_from || !r.changes.empty()) page.records.push_back(std::move(r));
            page.is_last = q.newest_first ? stored.previous <= std::max(q.after, records.start().index)
                                          : stored.at.index >= std::min(end, records.end());
            if (page.records.size() == q.limit) break;
        }
        if (page.is_last) page.next = end;
        return page;
    }

private:
    struct follower {
        log_index after;
        std::string path;
        time_point deadline;
        unique_function<void(record_page)> done;  ///< empty once it has ended
        bool is_reading = false;
        log_index searched{};  ///< no record is due up to here; beyond `after` only inside a gap
    };

    void read_for(const std::shared_ptr<follower>& f, const arrivals& arrived) {
        f->is_reading = true;
        read({f->path, f->after, arrived.index + 1, /*newest_first=*/false}, arrived.unwritten,
             [this, f, last = arrived.index](record_page page) {
                 f->is_reading = false;
                 if (!f->done) return;
                 keep_changes_in(part_, page.records);
                 if (page.refused != refusal::none || !page.records.empty() || host_.now() >= f->deadline)
                     return std::exchange(f->done, {})(std::move(page));
                 f->after = page.next;
                 if (page.is_last) f->searched = last;
                 host_.turn_soon();
             });
    }

    host& host_;
    recorder& records_;
    const folder::tree_part part_;
    std::list<std::shared_ptr<follower>> followers_;
};

}  // namespace lockstep::history
