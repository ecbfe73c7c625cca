#pragma once

#include <lockstep/folder/history/retention.hpp>

#include <lockstep/base/slices.hpp>

#include <algorithm>
#include <iterator>

namespace lockstep::history {

struct retention::choice {
    std::vector<content_hash> needed;
    chosen_handler done;
    std::shared_ptr<purged_contents> purged;
    log_index forgotten;  ///< no content stays that ended up to here
    survey found;         // while a job runs, only that job may access it and `contents`
    std::vector<old_content> contents{};
    std::size_t next = 0;
    std::uint64_t spare = 0;      ///< the bytes of the store and the records, without the needed chunks
    std::uint64_t bytes_max = 0;  ///< for chunks
    std::uint64_t bytes = 0;
    std::set<content_hash> kept{};
    bool needs_purged = false;
};

LOCKSTEP_DECL std::vector<std::string> retention::doubts() const {
    std::vector<std::string> all{limits_.age_doubt, limits_.bytes_doubt};
    std::erase(all, std::string());
    return all;
}

LOCKSTEP_DECL void retention::begin(log_index log_end) {
    if (doubts().empty()) return;
    for (std::string& doubt : doubts()) host_.observe({report::level::warning, std::move(doubt)});
    spared_ = std::max(records_.end().index, log_end);
    spared_until_ms_ = records_.age_clock_ms() + spare_for_ms;
}

LOCKSTEP_DECL void retention::choose(std::vector<content_hash> needed, chosen_handler done) {
    looked_at_ms_ = records_.age_clock_ms();
    recorded_ = records_.bytes_recorded();
    const auto known = host_.committed().purges();
    std::vector<folder::purge> due;
    std::ranges::copy_if(known, std::back_inserter(due), [this](const auto& p) { return p.index > purged_; });
    // If all are due, the tree may have forgotten earlier ones, of any path.
    const log_index forgotten = due.size() == folder::purges_max ? due.front().index : log_index{};
    const auto c =
        std::make_shared<choice>(choice{std::move(needed), std::move(done), std::make_shared<purged_contents>(due),
                                        forgotten, survey(limits_, *looked_at_ms_, spared_)});
    records_.fill(c->purged, [this, c, is_purge = !due.empty()](bool knows_purged) {
        if (!knows_purged) return c->done(std::nullopt);
        if (is_purge) last_purged_ = c->purged;
        records_.for_each([c](const stored_record& r) { c->found.add(r); },
                          [this, c](bool is_read) { is_read ? weigh_needed(c) : c->done(std::nullopt); });
    });
}

LOCKSTEP_DECL void retention::weigh_needed(const std::shared_ptr<choice>& c) {
    c->spare = host_.usage().bytes + records_.range().bytes;
    in_slices(
        0, c->needed.size(), [this](auto next) { host_.post(alive_.guard(std::move(next))); },
        [this, c](std::size_t i) { c->spare -= std::min(c->spare, host_.bytes_of(c->needed[i])); },
        [this, c] { drop_records(c); });
}

/// Records may take half of the limit. Those that the log still has stay, since a start would add them again. While
/// the disk is full, each collection halves the old contents. Thin files may have filled more than half of a disk, and
/// their removal must still have an undo.
LOCKSTEP_DECL void retention::drop_records(const std::shared_ptr<choice>& c) {
    const std::uint64_t spare = c->spare;
    const bool spares = !limits_.bytes_doubt.empty() && spared_ != log_index{};
    const log_index last_kept = spares ? spared_ : log_index(UINT64_MAX);
    auto job = [c, spare, last_kept, given = spares ? std::nullopt : limits_.bytes_max, snapshot = host_.snapshot(),
                is_full = gives_way(), store = host_.usage(), last_choice = chunk_bytes_.value_or(spare),
                tree = host_.committed()](archive& a) {
        c->needs_purged = c->purged->has_former_among(c->needed, tree);
        const auto strip = [&c](stored_record& r) { return c->purged->strip_xattrs(r); };
        if (c->purged->covers_xattrs() && !a.rewrite(strip)) c->needs_purged = true;
        std::uint64_t limit = given.value_or(std::max(default_bytes_min, c->found.largest_tree_bytes()));
        const auto free = a.place().free_bytes();
        if (free && (!given || is_full)) {
            const std::uint64_t room = *free + spare - std::min(spare, store.retired_bytes);
            limit = std::min(limit, std::max(room / 2 + store.retired_bytes_max, 2 * little_bytes));
        }
        const std::uint64_t half = std::max(last_choice, store.retired_bytes) / 2;
        const log_index last = c->found.last_to_drop(limit / 2);
        a.drop_up_to(std::min(last, snapshot));
        c->bytes_max = limit - std::min(limit, a.range().bytes);
        if (is_full) c->bytes_max = std::min(c->bytes_max, half < little_bytes ? 0 : half);
        c->contents = c->found.take_contents(*c->purged);
        std::erase_if(c->contents, [&](const old_content& old) {
            return old.record <= a.start().index || old.record > last_kept || old.ended <= c->forgotten;
        });
        return last;
    };
    records_.run(std::move(job), [this, c](log_index last) {
        needs_purged_ = c->needs_purged;
        next_expiry_ms_ = c->found.next_expiry_ms();
        if (last > host_.snapshot() && last <= host_.applied()) {
            host_.cut_log(last);
            next_expiry_ms_ = 0;
        }
        choose_on(c);
    });
}

LOCKSTEP_DECL void retention::choose_on(const std::shared_ptr<choice>& c) {
    for (std::size_t count = 0; c->next < c->contents.size() && c->bytes < c->bytes_max; ++count) {
        if (count == slice_items) return host_.post(alive_.guard([this, c] { choose_on(c); }));
        const old_content& old = c->contents[c->next++];
        if (old.manifest.empty()) keep_if_it_fits(*c, chunk_list{{old.hash}});
        else if (host_.bytes_of(old.manifest) != 0 && !std::ranges::binary_search(c->needed, old.manifest))
            return list_chunks(host_, old.manifest, alive_.guard([this, c](const result<chunk_list>& list) {
                if (list.error() == errc::would_block) return c->done(std::nullopt);
                if (list) keep_if_it_fits(*c, *list);
                choose_on(c);
            }));
    }
    chunk_bytes_ = c->bytes;
    c->done(std::vector(c->kept.begin(), c->kept.end()));
}

/// A content that is too large leaves its room to later ones.
LOCKSTEP_DECL void retention::keep_if_it_fits(choice& c, const chunk_list& chunks) const {
    std::set<content_hash> more;
    std::uint64_t bytes = c.bytes;
    const auto add = [&](const content_hash& chunk, std::uint64_t size) {
        if (size == 0 || c.kept.contains(chunk) || std::ranges::binary_search(c.needed, chunk)) return;
        if (more.insert(chunk).second) bytes += size;
    };
    for (const content_hash& list : chunks.lists) add(list, host_.bytes_of(list));
    for (const content::chunk_ref& chunk : chunks.data)
        add(chunk.hash, chunks.may_be_thin ? host_.old_bytes_of(chunk.hash) : host_.bytes_of(chunk.hash));
    if (bytes > c.bytes_max || c.kept.size() + more.size() > c.found.chunks_max()) return;
    c.bytes = bytes;
    c.kept.merge(more);
}

/// The least time between two collections for the sake of age.
LOCKSTEP_DECL std::int64_t retention::pause_ms() const {
    using namespace std::chrono;
    const duration wanted = limits_.age == duration::zero() ? hours(1) : limits_.age / 4;
    return floor<milliseconds>(std::clamp<duration>(wanted, seconds(10), hours(1))).count();
}

LOCKSTEP_DECL bool retention::turn(bool is_directory_full) {
    is_directory_full_ = is_directory_full;
    const std::int64_t now = records_.age_clock_ms();
    if (!looked_at_ms_) looked_at_ms_ = now;
    if (now >= spared_until_ms_) {
        spared_ = {};
        spared_until_ms_ = survey::no_expiry;
        next_expiry_ms_ = now;
    }
    const std::uint64_t recorded = records_.bytes_recorded() - recorded_;
    const bool may_expire = now - *looked_at_ms_ >= pause_ms() && (recorded != 0 || now >= next_expiry_ms_);
    const bool is_full = gives_way(), was_full = std::exchange(gave_way_, is_full);
    const bool frees_room = is_full && (!was_full || (chunk_bytes() != 0 && now - *looked_at_ms_ >= give_way_every_ms));
    if (!frees_room && !may_expire && recorded < records_between_max) return false;
    looked_at_ms_ = now;
    recorded_ = records_.bytes_recorded();
    return true;
}

}  // namespace lockstep::history
