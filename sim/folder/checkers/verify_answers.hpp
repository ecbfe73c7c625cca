// Checks the answers of `verify` against the disk, in both directions:
// - It counts each committed file below its path. A file passes, or is repaired, only if the disk has had its bytes.
// - It reports damage only where bytes have changed without a new ctime, or where the disk has failed. The same holds
//   for the damage that the node finds by itself. A write that keeps the mtime may count too, unless it was watched.
// - In a cluster at rest, it names no intact file, and repairs each other one.
// Source: docs/operating/disks.md, "Verify the files".
#pragma once

#include <sim/folder/checkers/shown_contents.hpp>

#include <lockstep/folder/spares/verification.hpp>
#include <lockstep/folder/tree/path.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sim {

/// Watches one machine, and one verification at a time. Must live until the disk's last change.
class verify_answers final : public disk_observer {
public:
    verify_answers(world& w, sim_disk& disk, node_id node, std::string root)
        : world_(w), disk_(disk), node_(node), root_(std::move(root)), shown_(disk) {
        disk.add_observer(*this);
    }

    struct request {
        std::string path{};  ///< empty for all files
        bool is_at_rest = false;
        bool has_known_damage = false;  ///< the node's status lists some, maybe of an older version
    };
    void began(request asked, const folder::tree& committed) {
        asked_ = std::move(asked);
        tree_ = committed;
        findings_.clear();
        intact_.clear();
        shown_.begin();
        for_each_asked([this](const folder::entry& file, const std::string& path) {
            if (is_intact(file, path)) intact_.insert(path);
        });
    }
    /// Call once the node has met a read error, or has had damaged bytes to build a file from.
    void disk_failed() noexcept { has_failed_ = true; }

    /// Call once the node has restarted or polls, or its watcher has lost events.
    void events_lost() noexcept { has_lost_events_ = true; }

    void answered(const verify_progress& progress, const folder::tree& committed) {
        for (const verify_finding& finding : progress.findings) findings_.emplace(finding.path, finding);
        if (!progress.is_last) return;
        std::uint64_t files = 0;
        for_each_asked([&](const folder::entry& file, const std::string& path) {
            ++files;
            if (has_stayed(file, committed)) judge(file, path);
        });
        if (progress.files_total != files || progress.files_done != files) wrong("miscounts the files", asked_.path);
    }

    /// Takes node_status::damages_found.
    void counted(std::uint64_t damages) {
        if (damages == 0 || has_failed_ || has_silent_change_ || disk_.power_losses() != 0) return;
        if (may_have_missed_write()) return;
        world_.fail(exit_class::correctness, "node " + std::to_string(node_.value) + " finds damage on a sound disk");
    }

private:
    using kind = verify_finding::kind;

    void judge(const folder::entry& file, const std::string& path) {
        world_.judged(checker_id::verify_answers);
        const bool is_named = findings_.contains(path);
        const auto is = [&](kind what) { return is_named && findings_.at(path).what == what; };
        const bool passes = !is_named || is(kind::repaired);
        if (passes && !(asked_.is_at_rest ? is_intact(file, path) : shown_.contains(file.hash)))
            wrong("misses a difference", path);
        if ((is(kind::repaired) || is(kind::damaged)) && !may_be_damaged(file, path))
            wrong("reports damage where there is none", path);
        if (asked_.is_at_rest && !passes) wrong("gives up on a file at rest", path + ": " + findings_.at(path).why);
    }

    bool may_be_damaged(const folder::entry& file, const std::string& path) {
        const bool was_sound = intact_.contains(path) && !asked_.has_known_damage;
        if (asked_.is_at_rest) return !was_sound;
        note_power_failures();
        if (may_have_missed_write()) return true;
        return has_failed_ || (was_sound ? unstamped_.contains(edit_history::key(file.hash)) : !unstamped_.empty());
    }
    bool may_have_missed_write() const { return has_unwatched_write_ || (has_hidden_write_ && has_lost_events_); }
    bool is_intact(const folder::entry& file, const std::string& path) const {
        const inode_ptr inode = disk_.find(root_ + "/" + path);
        return inode && inode->type == file_type::regular && inode->altered.empty() && inode->unreadable.empty() &&
               edit_history::key(inode->content) == edit_history::key(file.hash);
    }
    /// A finding has the path of its own moment, so it cannot be matched with a file that has moved.
    bool has_stayed(const folder::entry& e, const folder::tree& now) const {
        const folder::entry* const above = tree_.find(e.where.parent);
        return now.find(e.id) && *now.find(e.id) == e && (!above || has_stayed(*above, now));
    }
    template <class F>
    void for_each_asked(F f) const {
        tree_.for_each([&](const folder::entry& e) {
            const std::string path = tree_.path_of(e.id).value();
            const bool is_asked = asked_.path.empty() || folder::is_within(path, asked_.path);
            if (is_asked && e.type == folder::entry_type::file) f(e, path);
        });
    }

    void changed(const disk_inode&, event_kind, bool, std::uint32_t, std::string_view) override {}
    void altering(const disk_inode& file, alteration how) override {
        if (disk_.actor() != sim_disk::user || how == alteration::unlink) return;
        note_power_failures();
        before_ = {edit_history::key(file.content), file.ctime_ns};
        last_write_ = {file.serial, file.mtime_ns};
    }
    void inode_changed(const disk_inode& file, inode_change how) override {
        if (how == inode_change::torn && file.before_loss) unstamped_.insert(edit_history::key(*file.before_loss));
        if (how == inode_change::mtime && last_write_ == std::pair(file.serial, file.mtime_ns)) note_hidden_write(file);
        const auto old = std::exchange(before_, {});
        if (!old) return;
        (old->second == file.ctime_ns ? unstamped_ : overwritten_).insert(old->first);
        if (old->second == file.ctime_ns && file.ctime_ns != disk_.clock_ns()) has_silent_change_ = true;
    }
    /// Only the top directory is sure to have a watch. A new directory or hard link gets one from the next scan.
    void note_hidden_write(const disk_inode& file) {
        has_hidden_write_ = true;
        const inode_ptr top = disk_.find(root_);
        const auto is_file = [&](const auto& entry) { return entry.second.get() == &file; };
        if (file.links != 1 || !top || std::ranges::none_of(top->entries, is_file)) has_unwatched_write_ = true;
    }
    /// A power failure may take back the ctime of a write.
    void note_power_failures() {
        if (std::exchange(power_losses_, disk_.power_losses()) != disk_.power_losses()) unstamped_.merge(overwritten_);
    }

    void wrong(const std::string& what, const std::string& where) {
        world_.fail(exit_class::correctness,
                    "verify on node " + std::to_string(node_.value) + " " + what + ": " + where, "verify " + what);
    }

    world& world_;
    const sim_disk& disk_;
    node_id node_;
    std::string root_;
    shown_contents shown_;

    request asked_;
    folder::tree tree_;  ///< when the verification began, like `intact_`
    std::set<std::string> intact_;
    std::map<std::string, verify_finding> findings_;

    std::optional<std::pair<std::uint64_t, std::int64_t>> before_;  ///< content and ctime, during a user's write
    std::set<std::uint64_t> overwritten_;                           ///< the contents that a stamped write has ended
    std::set<std::uint64_t> unstamped_;                             ///< those that have ended without a new ctime
    std::pair<std::uint64_t, std::int64_t> last_write_;  ///< the serial of its inode, and the mtime before it
    std::uint64_t power_losses_ = 0;
    bool has_hidden_write_ = false;  ///< a user has written to a file, and has restored its mtime
    bool has_unwatched_write_ = false;
    bool has_lost_events_ = false;
    bool has_failed_ = false;
    bool has_silent_change_ = false;  ///< bytes have changed after the clock tick of a ctime that stayed
};

}  // namespace lockstep::sim
