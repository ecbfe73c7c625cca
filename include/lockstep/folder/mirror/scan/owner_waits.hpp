// Lets a new private path of root wait a moment for its owner. `useradd -m` makes a home as root, and then gives it to
// its user. If the node sent it in between, the cluster would not merge it with that user's home from another server.
// Does no I/O.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/scan/rename_evidence.hpp>

#include <algorithm>
#include <map>
#include <string>
#include <utility>

namespace lockstep::detail {

/// `Context` is a mirror_context. Runs on the event loop.
template <class Context>
class owner_waits {
public:
    explicit owner_waits(Context& context) : context_(context) {}

    /// Returns true, and schedules another scan, if the finding must wait. `is_hurried`: a barrier waits for it.
    bool postpones(const sync::finding& found, std::uint64_t generation, bool is_hurried) {
        if (!context_.rights.metadata.has_owners() || context_.options.is_reader || !context_.scanned_once)
            return false;
        const time_point now = context_.now();
        if (now >= forget_at_) forget_old(now);
        if (!is_hurried && waits_with_directory(found, generation)) return true;
        const time_point until = is_hurried ? now : end_of_wait(found, now);
        if (const auto earlier = waits_.find(found.path); earlier != waits_.end()) earlier->second.until = until;
        else if (until > now) waits_.emplace(found.path, wait{found.disk, until});
        if (until <= now) return false;
        sometimes(probe::path_waited_for_owner);
        scan_at(until, {.path = found.path, .removal_seen = found.removal_seen}, generation);
        return true;
    }

private:
    using kind = sync::finding::kind;

    static constexpr duration wait_max = std::chrono::seconds(1);
    /// Further paths do not wait. So many stem from a copy of a tree.
    static constexpr std::size_t paths_max = 4096;

    struct wait {
        file_status disk;
        time_point until;
    };

    time_point end_of_wait(const sync::finding& found, time_point now) {
        const bool is_removal = found.what == kind::vanished;
        if (!is_removal && !may_get_owner(found)) return now;
        if (const auto earlier = waits_.find(found.path); earlier != waits_.end()) {
            if (sync::same_inode(earlier->second.disk, found.disk)) return earlier->second.until;
            waits_.erase(earlier);
        }
        if (waits_.size() >= paths_max) return now;
        // After `cp a b; rm a`, other nodes must get b first.
        if (is_removal) return found.missing == sync::hold::none ? last_end_ : now;
        const duration age(context_.fs.clock_ns() - found.disk.ctime_ns);
        const time_point until = now + wait_max - std::clamp(age, duration{}, wait_max);
        last_end_ = std::max(last_end_, until);
        return until;
    }

    /// Whether the path is new and root's, and would not be merged with another user's. A rename has brought its owner.
    bool may_get_owner(const sync::finding& found) const {
        const bool is_new = found.what == kind::appeared || (found.what == kind::large && found.entry == root_entry);
        const auto& owner = found.metadata.seen->owner;
        if (!is_new || !owner || owner->user.number != 0 || found.disk.type == file_type::symlink) return false;
        if (found.moved_here && !context_.watcher.counters().polling) return false;
        if (local_.find_path(found.path) || local_.find_inode(found.disk, sync::parent_entry(local_, found.path)))
            return false;
        if ((found.disk.mode & 0004) == 0) return true;
        const folder::entry* const there =
            context_.committed.find(context_.committed.resolve(found.path).value_or(root_entry));
        return there && there->metadata->owner && there->metadata->owner->user.number != 0;
    }

    /// New paths in a waiting directory are found again with it. A move into it ends the wait, as it needs its parent.
    bool waits_with_directory(const sync::finding& found, std::uint64_t generation) {
        const time_point now = context_.now();
        const bool is_new = found.what == kind::appeared || found.what == kind::large;
        if (now >= last_end_ || (!is_new && found.what != kind::moved)) return false;
        for (std::string above = found.path; !above.empty();) {
            above = sync::split_path(above).parent;
            const auto directory = waits_.find(above);
            if (directory == waits_.end() || directory->second.until <= now || local_.find_path(above)) continue;
            if (!is_new) directory->second.until = now;
            scan_at(directory->second.until, {.path = above}, generation);
            if (is_new) return true;
        }
        return false;
    }

    void scan_at(time_point when, sync::scan_target target, std::uint64_t generation) {
        target.deep = target.grace_over = true;
        context_.scans.add_at(when, std::move(target), generation);
    }

    /// An ended wait is kept for a while, or a path that keeps changing would wait again.
    void forget_old(time_point now) {
        std::erase_if(waits_, [now](const auto& one) { return one.second.until + 2 * wait_max <= now; });
        forget_at_ = now + wait_max;
    }

    Context& context_;
    const sync::local_tree& local_ = context_.tracker.local();
    std::map<std::string, wait> waits_;
    time_point last_end_{};  ///< of all waits for an owner
    time_point forget_at_{};
};

}  // namespace lockstep::detail
