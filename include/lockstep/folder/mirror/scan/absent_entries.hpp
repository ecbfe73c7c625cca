// Looks at the whole tree before an entry counts as gone. Without an event, a scan cannot tell a removed entry from one
// that has moved to a place which no scan has reached yet. So these findings wait for a tree_search:
//
//   a missing name, a file in place of a directory, or a link in place of a file
//       then waits until scans have found all that has moved away
//   another directory in place of a directory
//       is new if the known one has moved, and otherwise that one
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/scan/ignore_keeper.hpp>
#include <lockstep/folder/mirror/scan/tree_search.hpp>

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace lockstep::detail {

/// `Context` is a mirror_context. Runs on the event loop.
template <class Context>
class absent_entries {
    using search_type = sync::tree_search<typename Context::file_system_type>;

public:
    /// `searched` is called whenever a search has ended.
    absent_entries(Context& context, ignore_keeper& ignore, unique_function<void()> searched)
        : context_(context), ignore_(ignore), searched_(std::move(searched)) {}

    /// Call when the watcher has lost events. The others then prove no removal, until the scans have caught up.
    void events_lost() noexcept { has_all_events_ = false; }

    /// Returns true if the finding must wait. Its path is scanned again later. May make it that of a new directory.
    bool postpones(sync::finding& found, std::uint64_t generation) {
        if (context_.sets_back(found.path)) return false;
        if (waiter* const above = replaced_directory_at(sync::split_path(found.path).parent)) {
            hurry(*above, generation);
            return true;
        }
        const sync::known_record known = local_.find(found.entry);
        if (!known || !has_left(found, *known)) return false;
        if (found.removal_seen && has_all_events_) tracker_.located(known->id, sync::whereabouts::gone);
        const sync::whereabouts last = tracker_.whereabouts_of(known->id);
        const bool is_directory = found.what != kind::vanished && found.disk.type == file_type::directory;
        if (last == sync::whereabouts::gone || (found.what == kind::vanished && !found.grace_over)) return false;
        if (last == sync::whereabouts::elsewhere && is_directory) return postpones_arrival(found, generation);
        wait(*known, {found.path, known->where, generation, is_directory});
        return true;
    }

    /// Call between two scans.
    void turn() {
        if (context_.scanned_once && context_.scans.idle()) has_all_events_ = !context_.watcher.counters().polling;
        if (search_ && !is_stepping_) end_search();
        while (!moved_.empty() && !is_on_its_way(moved_.front())) moved_.pop_front();
        if (moved_.empty())
            for (const entry_id id : std::exchange(following_, {})) release(id, sync::whereabouts::gone);
        if (!search_ && !unsought_.empty()) begin_search();
    }

    bool idle() const noexcept { return waiters_.empty(); }
    std::optional<std::uint64_t> oldest_generation() const {
        return generations_.empty() ? std::nullopt : std::optional(*generations_.begin());
    }

private:
    using kind = sync::finding::kind;
    static constexpr std::size_t names_at_once = 2048;

    struct waiter {
        std::string path;
        folder::placement where;
        std::uint64_t generation = 0;
        bool has_other_directory = false;  ///< no scan enters that one meanwhile
    };

    /// Whether the finding says that the entry's inode is no longer at its path, and that a user may have moved it.
    static bool has_left(const sync::finding& found, const sync::local_record& known) {
        if (found.missing != sync::hold::none || known.disk.inode == 0) return false;
        if (found.what == kind::vanished) return true;
        const bool was_compared =
            found.what == kind::changed || found.what == kind::refreshed || found.what == kind::large;
        const bool has_mount = found.disk.mount == mount_point::yes || known.disk.mount == mount_point::yes;
        // A program that moves a file often leaves a link behind. Anything else in place of a file replaces it.
        const bool may_have_moved = known.type == folder::entry_type::directory ||
                                    (known.type == folder::entry_type::file && found.disk.type == file_type::symlink);
        return was_compared && may_have_moved && !has_mount && !sync::same_inode(known.disk, found.disk);
    }

    /// The new directory takes the name as one that was renamed into place does. That also works if the old one has
    /// moved into it. Inside a directory whose own move is delayed, it must wait.
    bool postpones_arrival(sync::finding& found, std::uint64_t generation) {
        if (tracker_.delays_move_at(found.path)) {
            context_.scan_after(context_.options.settle, {.path = found.path, .deep = true}, generation);
            return true;
        }
        found.what = kind::appeared;
        found.entry = root_entry;
        found.moved_here = true;
        return false;
    }

    void wait(const sync::local_record& known, waiter next) {
        if (const auto earlier = waiters_.find(known.id); earlier != waiters_.end())
            return hurry(earlier->second, next.generation);
        if (next.has_other_directory) replaced_[next.path] = known.id;
        generations_.insert(next.generation);
        waiters_.emplace(known.id, std::move(next));
        unsought_.insert(known.id);
        tracker_.located(known.id, tracker_.whereabouts_of(known.id));  // so that it counts as missing
    }

    void hurry(waiter& one, std::uint64_t generation) {
        if (generation >= one.generation) return;
        generations_.erase(generations_.find(std::exchange(one.generation, generation)));
        generations_.insert(generation);
    }

    /// The waiter that has another directory at or above `path`, or null.
    waiter* replaced_directory_at(std::string path) {
        for (; !replaced_.empty() && !path.empty(); path = sync::split_path(path).parent)
            if (const auto at = replaced_.find(path); at != replaced_.end()) return &waiters_.at(at->second);
        return nullptr;
    }

    /// A search serves only the entries that were missed before it began. A later move could cross its way.
    void begin_search() {
        sometimes(probe::whole_tree_searched);
        sought_ = std::exchange(unsought_, {});
        search_ = std::make_shared<search_type>(context_.fs, context_.root, local_, ignore_.view(), sought_);
        search_on();
    }

    void search_on() {
        is_stepping_ = true;
        offload(
            context_.rt, lane::scan, [search = search_] { return search->step(names_at_once); },
            alive_.guard([this](const result<>& step) {
                if (!step) {
                    const time_point again = context_.now() + context_.options.retry_after;
                    context_.rt.schedule(again, alive_.guard([this] { search_on(); }));
                } else if (!search_->is_done()) {
                    search_on();
                } else {
                    is_stepping_ = false;
                    searched_();
                }
            }));
    }

    void end_search() {
        std::set<entry_id> elsewhere, with_moved;
        for (sync::moved_inode& found : std::exchange(search_, nullptr)->take_moved()) {
            std::uint64_t generation = context_.generation;
            for (const entry_id id : found.sought) generation = std::min(generation, waiters_.at(id).generation);
            scan_down_to(found.path, generation);
            elsewhere.insert(found.entry);
            with_moved.insert(found.sought.begin(), found.sought.end());
            moved_.push_back(std::move(found));
        }
        for (const entry_id id : std::exchange(sought_, {})) {
            if (with_moved.contains(id) && !waiters_.at(id).has_other_directory) following_.insert(id);
            else release(id, elsewhere.contains(id) ? sync::whereabouts::elsewhere : sync::whereabouts::gone);
        }
    }

    void scan_down_to(const std::string& path, std::uint64_t generation) {
        if (const std::string parent = sync::split_path(path).parent; !parent.empty()) scan_down_to(parent, generation);
        context_.scans.add({.path = path}, generation);
    }

    /// Whether a scan that is still to come may give the inode its new path in the local tree.
    bool is_on_its_way(const sync::moved_inode& found) {
        const sync::known_record there = local_.find_path(found.path);
        if (there && sync::same_inode(there->disk, found.disk)) return false;
        // After `mv a b` over a file that is saved all the time, a scan of b is always queued.
        if (there && found.disk.type != file_type::directory && there->disk.inode != found.replaced_inode) return false;
        for (std::string path = found.path; !path.empty(); path = sync::split_path(path).parent)
            if (context_.scans.awaits(path) && !tracker_.skipped().contains(path)) return true;
        return tracker_.waits_to_scan_above(found.path) || replaced_directory_at(found.path) != nullptr;
    }

    void release(entry_id id, sync::whereabouts result) {
        const waiter one = std::move(waiters_.extract(id).mapped());
        generations_.erase(generations_.find(one.generation));
        if (const auto at = replaced_.find(one.path); at != replaced_.end() && at->second == id) replaced_.erase(at);
        context_.scans.add({.path = one.path, .deep = true, .grace_over = true}, one.generation);
        const sync::known_record record = local_.find(id);
        if (!record || record->where != one.where) return;
        tracker_.located(id, result);
        if (auto path = local_.path_of(id); path && *path != one.path)  // its directory has moved
            context_.scans.add({.path = std::move(*path), .deep = true, .grace_over = true}, one.generation);
    }

    Context& context_;
    ignore_keeper& ignore_;
    unique_function<void()> searched_;
    sync::edit_tracker& tracker_ = context_.tracker;
    const sync::local_tree& local_ = tracker_.local();

    std::map<entry_id, waiter> waiters_;
    // Each waiter passes through these sets.
    std::set<entry_id> unsought_;
    std::set<entry_id> sought_;                 ///< by `search_`
    std::set<entry_id> following_;              ///< wait for `moved_`
    std::multiset<std::uint64_t> generations_;  ///< of the waiters
    std::map<std::string, entry_id> replaced_;  ///< the waiters that have another directory, by path
    std::deque<sync::moved_inode> moved_;       ///< found by searches, and not yet by scans
    std::shared_ptr<search_type> search_;
    bool is_stepping_ = false;
    bool has_all_events_ = false;
    lifetime alive_;
};

}  // namespace lockstep::detail
