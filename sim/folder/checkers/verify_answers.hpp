// Checks the answers of `verify` against the disk, in both directions:
// - It counts each committed file below its path. A file passes, or is repaired, only if the disk has had its bytes.
// - It reports damage only if bytes have changed without a trace, or the disk has failed, since the last verification
//   that found all files intact. The same holds for the damage that the node finds by itself.
// - In a cluster at rest, it names no intact file, and repairs each other one.
// Source: docs/operating/disks.md, "Verify the files".
#pragma once

#include <sim/disk/file_version.hpp>
#include <sim/folder/checkers/disk_checker.hpp>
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
#include <vector>

namespace lockstep::sim {

/// Watches one verification at a time.
class verify_answers final : public disk_checker {
public:
    verify_answers(world& w, sim_disk& disk, node_id node, std::string root)
        : disk_checker(w, disk, node, std::move(root)), shown_(disk) {}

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
        note_power_failures();
        has_new_cause_ = false;
        for_each_asked([this](const folder::entry& file, const std::string& path) {
            if (is_intact(file, path)) intact_.insert(path);
        });
    }
    /// Call whenever the node has met a read error, or has had damaged bytes to build a file from.
    void disk_failed() noexcept { causes_.may_be_damaged = has_new_cause_ = true; }
    /// Call once the node has restarted or polls, or its watcher has lost events.
    void events_lost() noexcept { causes_.may_miss_events = true; }

    void answered(const verify_progress& progress, const folder::tree& committed) {
        for (const verify_finding& finding : progress.findings) findings_.emplace(finding.path, finding);
        if (!progress.is_last) return;
        std::uint64_t files = 0;
        for_each_asked([&](const folder::entry& file, const std::string& path) {
            ++files;
            if (has_stayed(file, committed)) judge(file, path, committed);
        });
        if (progress.files_total != files || progress.files_done != files)
            misjudged("miscounts the files", asked_.path);
        const bool covers_all = asked_.path.empty() && tree_.digest() == committed.digest();
        if (covers_all && intact_.size() == files && findings_.empty() && !has_new_cause_) causes_ = {};
    }

    /// Takes node_status::damages_found, also before the last answer of a verification.
    void counted(std::uint64_t damages, const folder::tree& committed) {
        if (damages <= std::exchange(damages_, damages) || may_find_damage(committed)) return;
        wrong("finds damage on a sound disk");
    }

private:
    using kind = verify_finding::kind;

    /// The reasons for which the node may find damage.
    struct causes {
        bool may_be_damaged = false;
        bool may_miss_events = false;
        std::vector<file_version> overwritten;  ///< by users
        std::vector<file_version> dated;        ///< a user has set their mtime, as `cp -p` and a restore do
    };

    void judge(const folder::entry& file, const std::string& path, const folder::tree& committed) {
        world_.judged(checker_id::verify_answers);
        const bool is_named = findings_.contains(path);
        const auto is = [&](kind what) { return is_named && findings_.at(path).what == what; };
        const bool passes = !is_named || is(kind::repaired);
        if (passes && !(asked_.is_at_rest ? is_intact(file, path) : shown_.contains(file.hash)))
            misjudged("misses a difference", path);
        const bool was_sound = intact_.contains(path) && !asked_.has_known_damage;
        if ((is(kind::repaired) || is(kind::damaged)) && (asked_.is_at_rest ? was_sound : !may_find_damage(committed)))
            misjudged("reports damage where there is none", path);
        if (asked_.is_at_rest && !passes) misjudged("gives up on a file at rest", path + ": " + findings_.at(path).why);
    }

    bool may_find_damage(const folder::tree& committed) {
        note_power_failures();
        if (causes_.may_be_damaged || !causes_.may_miss_events) return causes_.may_be_damaged;
        std::vector<file_version> known = causes_.overwritten;
        committed.for_each(
            [&](const folder::entry& e) { known.push_back({e.size, disk_.root()->pool->stored(e.mtime_ns), e.hash}); });
        // Excuse: "An edit that keeps a file's size and mtime looks like damage if the node misses it"
        return std::ranges::any_of(causes_.dated, [&](const file_version& edited) {
            return std::ranges::any_of(known, [&](const file_version& old) { return left_no_trace(old, edited); });
        });
    }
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

    void altering(const disk_inode& file, alteration how) override {
        if (disk_.actor() != sim_disk::user || how == alteration::unlink) return;
        before_ = file_version::of(file.content, file.mtime_ns);
        causes_.overwritten.push_back(*before_);
        has_new_cause_ = true;
    }
    void inode_changed(const disk_inode& file, inode_change how) override {
        const auto old = std::exchange(before_, {});
        // A flipped bit and a write through a mapping have neither an event nor a new ctime.
        if (old && file.ctime_ns != disk_.clock_ns() &&
            left_no_trace(*old, file_version::of(file.content, file.mtime_ns)))
            disk_failed();
        if (how != inode_change::mtime || disk_.actor() != sim_disk::user || file.type != file_type::regular) return;
        causes_.dated.push_back(file_version::of(file.content, file.mtime_ns));
        has_new_cause_ = true;
        // Only the top directory is sure to have a watch. A new directory or hard link gets one from the next scan.
        const inode_ptr top = disk_.find(root_);
        const auto is_file = [&](const auto& entry) { return entry.second.get() == &file; };
        if (file.links != 1 || !top || std::ranges::none_of(top->entries, is_file)) events_lost();
    }
    void note_power_failures() {
        // Excuse: "A power failure can change a file's bytes without changing its timestamps."
        if (std::exchange(power_losses_, disk_.power_losses()) != disk_.power_losses()) disk_failed();
    }

    void misjudged(const std::string& what, const std::string& where) {
        world_.fail(exit_class::correctness, "verify on " + node_name(node_) + " " + what + ": " + where,
                    "verify " + what);
    }

    shown_contents shown_;

    request asked_;
    folder::tree tree_;  ///< when the verification began, like `intact_`
    std::set<std::string> intact_;
    std::map<std::string, verify_finding> findings_;

    causes causes_;
    bool has_new_cause_ = false;          ///< since the verification began
    std::optional<file_version> before_;  ///< during a user's write
    std::uint64_t power_losses_ = 0;
    std::uint64_t damages_ = 0;
};

}  // namespace lockstep::sim
