// Queues a reader's local versions on their way from staging to `.lockstep/aside`, and reports them. A node
// that takes the cluster's files (../taking.hpp) does the same, but never deletes one.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/mirror/displaced/aside_list.hpp>
#include <lockstep/folder/mirror/displaced/move_aside.hpp>
#include <lockstep/folder/mirror/local/options.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// `Context` is a mirror_context. Runs on the event loop. Each job takes the whole queue, and has its turn after each
/// batch of writes. So the queue holds one batch, and the files that could not be moved.
template <class Context>
class aside_files {
public:
    explicit aside_files(Context& context) : context_(context) {}

    /// The disk counts as behind from log index `index` on, until the first attempt to move the file has ended.
    void add(sync::displaced_item item, log_index index) {
        queue_.push_back(std::move(item));
        behind_ = std::min(behind_.value_or(index), index);
        move_at_ = context_.now();
    }

    /// Starts a job if one is due, and later calls `done` with the error of the root, if any. If a failed fsync stops
    /// the node, `done` is never called. Do not call add() in between.
    template <class Done>
    bool work(Done done) {
        if (next_due() == never || next_due() > context_.now()) return false;
        if (survey_at_ <= context_.now()) survey(done);
        else move(done);
        return true;
    }

    time_point next_due() const { return std::min(move_at_, survey_at_); }
    std::optional<log_index> first_behind() const noexcept { return behind_; }
    std::size_t size() const noexcept { return queue_.size(); }

    void fill(mirror_status& status) const {
        for (const sync::aside_file& file : list_.named) status.aside.add(file.path, kept_text(file.kept_as));
        status.aside.count = list_.count;
    }

    /// The volumes that are mounted.
    std::vector<std::string> volumes() const {
        std::vector<std::string> tops{""};
        context_.tracker.local().for_each_mount_or_held([&](const sync::local_record& record, const std::string& top) {
            if (record.held == sync::hold::none) tops.push_back(top);
        });
        return tops;
    }

    /// Call when a full disk has refused the entry.
    void refused(entry_id entry) {
        if (list_.count != 0) refused_.insert(entry);
    }
    /// The sizes of the entries that were refused since the last call, by volume.
    std::map<std::string, std::vector<std::uint64_t>> take_refused() {
        std::map<std::string, std::vector<std::uint64_t>> sizes;
        for (const entry_id id : std::exchange(refused_, {})) {
            const folder::entry* const wanted = context_.committed.find(id);
            const sync::local_tree& local = context_.tracker.local();
            const auto path = wanted ? context_.committed.path_of(id) : local.path_of(id);
            if (path) sizes[sync::volume_of(local, *path)].push_back(wanted ? wanted->size : 0);
        }
        return sizes;
    }
    /// Call when files that were aside have been deleted. Earlier refusals no longer count.
    void room_made() {
        refused_.clear();
        survey_at_ = context_.now();
    }

private:
    /// The pause between surveys grows with their cost.
    static constexpr duration survey_pause_min = std::chrono::seconds(10);
    static constexpr duration survey_pause_per_file = std::chrono::milliseconds(1);

    static std::string kept_text(const std::string& kept_as) { return "the local version is kept as " + kept_as; }

    sync::aside_rules rules() const {
        const mirror_options& o = context_.options;
        return {.top = o.is_taking && o.stays_reader ? sync::taken_name : sync::aside_name,
                .deletes_oldest = o.is_reader && !o.is_taking};
    }

    template <class Done>
    void move(Done done) {
        for (sync::displaced_item& item : queue_)
            item.volume = sync::present_volume(context_.tracker.local(), item.volume, item.volume_number);
        offload(
            context_.rt, lane::files,
            [&fs = context_.fs, journal = context_.journal, root = context_.root, items = queue_,
             how = rules()]() mutable { return sync::aside_mover(fs, *journal, how).run(root, std::move(items)); },
            alive_.guard([this, done](sync::aside_moves result) {
                if (result.fatal == errc::halted) return;
                if (result.fatal) return context_.reports.write_failed(".lockstep/aside", result.fatal);
                if (!result.root_error) moved(result);
                done(result.root_error);
            }));
    }

    void moved(const sync::aside_moves& result) {
        LOCKSTEP_ASSERT(result.moves.size() == queue_.size());
        queue_.clear();
        behind_.reset();
        for (const sync::aside_move& one : result.moves) {
            if (one.error) retry(one);
            else arrived(one);
        }
        for (const std::string& path : result.deleted) list_.deleted(path);
        move_at_ = queue_.empty() ? never : context_.now() + context_.options.retry_after;
        survey_at_ = std::min(survey_at_, next_survey());
    }

    void arrived(const sync::aside_move& one) {
        told_.erase(one.item.staged);
        if (one.kept_as.empty()) return;
        list_.add({one.item.path, one.kept_as});
        const std::string why = context_.options.is_taking ? "takes the cluster's files" : "is a reader";
        context_.node.observe({report::level::warning,
                               one.item.path + ": set back, because this node " + why + "; " + kept_text(one.kept_as)});
    }

    void retry(const sync::aside_move& one) {
        const sync::displaced_item& item = queue_.emplace_back(one.item);
        if (one.error == errc::halted || !told_.insert(item.staged).second) return;
        context_.node.observe(
            {report::level::error, item.path + ": " +
                                       kept_text(folder::join(item.volume, ".lockstep/staging/" + item.staged)) +
                                       " until it can be moved aside (" + one.error.message() + ")"});
    }

    template <class Done>
    void survey(Done done) {
        offload(
            context_.rt, lane::files,
            [&fs = context_.fs, root = context_.root, tops = volumes(), list = list_] {
                return sync::survey_aside(fs, root, tops, list);
            },
            alive_.guard([this, done](sync::aside_list list) {
                list_ = std::move(list);
                survey_at_ = next_survey();
                done(error_code{});
            }));
    }

    time_point next_survey() const {
        if (list_.count == 0) return never;
        return context_.now() + survey_pause_min + survey_pause_per_file * static_cast<std::int64_t>(list_.count);
    }

    Context& context_;
    std::vector<sync::displaced_item> queue_;  ///< the oldest version comes first
    std::set<std::string> told_;               ///< the names in staging whose errors are in the log
    std::set<entry_id> refused_;
    std::optional<log_index> behind_;
    sync::aside_list list_;
    time_point move_at_ = never;
    time_point survey_at_ = context_.options.is_reader || context_.options.may_have_taken ? time_point{} : never;
    lifetime alive_;
};

}  // namespace lockstep
