// What the parts of the mirror share. folder_mirror owns the context, and each part has a reference to it. The context
// calls no part, and a part returns its results to folder_mirror, which decides what runs next.
#pragma once

#include <lockstep/concepts/file_system.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/mirror/barrier/edit_flushes.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/edits/mirror_reports.hpp>
#include <lockstep/folder/mirror/edits/proposal_log.hpp>
#include <lockstep/folder/mirror/edits/rights_log.hpp>
#include <lockstep/folder/mirror/edits/set_back.hpp>
#include <lockstep/folder/mirror/edits/unconfirmed_edits.hpp>
#include <lockstep/folder/mirror/large/recent_contents.hpp>
#include <lockstep/folder/mirror/local/callbacks.hpp>
#include <lockstep/folder/mirror/local/link_targets.hpp>
#include <lockstep/folder/mirror/local/options.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/mirror/local/staging_sweeper.hpp>
#include <lockstep/folder/mirror/scan/scan_queue.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace lockstep {

/// `Exchange` is a content_exchange. Use the context only on the event loop: a job may outlive it.
template <runtime Runtime, file_system FileSystem, class Watcher, class Journal, class Exchange>
struct mirror_context {
    using file_system_type = FileSystem;
    using exchange_type = Exchange;

    Runtime& rt;
    FileSystem& fs;
    Watcher& watcher;
    std::shared_ptr<Journal> journal;
    Exchange& exchange;
    const sync::root_location root;
    const mirror_options& options;
    const folder::tree& committed;
    folder_mirror_callbacks node;  ///< calls the node that owns the mirror

    // Only folder_mirror changes these.
    log_index committed_index{1};  ///< the log index of `committed`
    std::uint64_t generation = 1;  ///< the barrier generation of new scans (edit_flushes.hpp)
    edit_flushes flushes{};
    bool scanned_once = false;  ///< the whole directory was scanned since the start
    /// Scans up to this barrier generation find no volume that is older than its records: a clean stop has proven that.
    std::uint64_t current_until = 0;
    /// The last sequence number from before a taking. Scans wait for its decision, which changes the local tree.
    std::uint64_t proposed_before_taking = 0;
    replicated_rights rights{};  ///< changes only between two pieces of disk work

    sync::edit_tracker tracker{{.settle = options.settle,
                                .open_file_interval = options.open_file_interval,
                                .racy = options.racy,
                                .unreadable = options.unreadable,
                                .changing_scans_max = options.changing_scans_max,
                                .removals_at_once = options.proposals_max / 4 + 1},
                               &committed};
    sync::set_back set_back{tracker, committed, !options.stays_reader};  ///< see sets_back()
    sync::scan_queue scans{};  ///< any part adds scans, and folder_reader runs them
    unconfirmed_edits unconfirmed{};
    sync::link_targets link_targets{root.native_path};
    sync::recent_contents recent_contents{};  ///< of the large files that were read or built
    /// The paths to which the latest batch of writes renames files, until the watcher reports them.
    std::set<std::string> own_renames{};
    /// Files that seem damaged, until the watcher has caught up and another scan has judged them.
    std::set<entry_id> unjudged{};
    /// The directories that must be rebuilt on another volume, and whose old copy was not empty (cross_volume_steps.hpp).
    std::set<entry_id> unemptied{};
    mirror_reports reports{root.native_path, node};
    detail::rights_log rights_log{committed, options, node, detail::own_user(fs)};
    proposal_log<Runtime, FileSystem, Journal> proposals{rt, fs, root, journal, node, reports};
    detail::staging_sweeper<Runtime, FileSystem> sweeper{rt, fs, root, node.thin};

    static constexpr duration short_turns_for = std::chrono::seconds(1);
    time_point short_turns_until{};

    time_point now() const { return rt.now(); }

    /// Call when several users are at work. Each of their edits has to wait for the end of a turn.
    void shorten_turns() { short_turns_until = now() + short_turns_for; }
    std::size_t turn_size(std::size_t usual) const {
        return now() < short_turns_until ? sync::detail::short_turn(usual) : usual;
    }

    /// Whether local edits at this path are set back, as on a reader, instead of being proposed.
    bool sets_back(const std::string& path) const {
        return options.is_reader || std::ranges::any_of(options.taken_volumes, [&](entry_id id) {
                   const auto top = path_of_volume(id);
                   return top && sync::lies_in(path, *top);
               });
    }
    /// A disk that has replaced another has no record until it is scanned.
    std::optional<std::string> path_of_volume(entry_id top) const {
        auto path = tracker.local().path_of(top);
        return path ? path : committed.path_of(top);
    }

    bool may_be_thin(std::uint64_t size) const { return node.thin && node.thin->concerns(size); }

    /// Call after disk work that may have moved a file of this size within staging, or into or out of it.
    void staged(std::uint64_t size) const {
        if (node.thin && size >= root.thin_bytes_min && size != sync::local_version_size) node.thin->staging_changed();
    }

    /// The number of edits that may be proposed now.
    std::size_t room_for_proposals() const {
        const std::size_t undecided = tracker.proposals().size();
        if (undecided >= options.proposals_max || tracker.proposal_bytes() >= options.proposal_bytes_max) return 0;
        return options.proposals_max - undecided;
    }

    /// The bytes that may still be proposed, if the undecided edits take at least half of their limit.
    std::optional<std::size_t> scarce_bytes() const {
        const std::uint64_t used = std::min<std::uint64_t>(tracker.proposal_bytes(), options.proposal_bytes_max);
        if (2 * used < options.proposal_bytes_max) return std::nullopt;
        return options.proposal_bytes_max - static_cast<std::size_t>(used);
    }

    void scan_after(duration wait, sync::scan_target target, std::uint64_t scan_generation) {
        // Each written file is read again once its timestamps can be trusted. A scan costs more than a small file, so
        // these reads wait for a common time.
        constexpr duration rereads_every = std::chrono::milliseconds(50);
        time_point when = now() + wait;
        if (wait >= options.racy && wait < options.racy + rereads_every && !target.grace_over)
            when += rereads_every - when.time_since_epoch() % rereads_every;
        scans.add_at(when, std::move(target), scan_generation);
    }

    /// Queues the scans that the edit tracker has requested.
    void collect_scans() {
        for (auto& again : tracker.take_scans()) {
            if (again.after == duration{}) {
                scans.add(std::move(again.target), again.generation);
                continue;
            }
            // A missing file may have been renamed. Give a polling watcher time to report the new path first.
            if (again.target.grace_over) again.after += watcher.counters().told_within;
            scan_after(again.after, std::move(again.target), again.generation);
        }
    }
};

}  // namespace lockstep
