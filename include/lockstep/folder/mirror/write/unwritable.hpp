// Lists committed files and directories that cannot be written, and tracks whether the whole disk is the cause. Does no
// I/O: returns each message for the operator once, and computes the back-off between attempts.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/concepts/observer.hpp>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace lockstep {

/// Whether the error affects all paths: the disk is full, failing or read-only, or this process has reached its limit
/// of open files.
inline bool is_disk_trouble(error_code why) {
    return why == errc::no_space || why == errc::io_error || why == errc::read_only || why == errc::too_many_open_files;
}

class unwritable_paths {
public:
    struct item {
        std::string path;
        error_code why;
        bool by_disk = false;   ///< the error affects the root's whole file system, not only this path
        std::string account{};  ///< the user or group that the error is about, if any

        std::string reason() const { return why.message() + (account.empty() ? "" : " (" + account + ")"); }
    };
    /// While more paths than this are unwritable, further ones get no error message.
    static constexpr std::size_t named_max = 100;
    /// The longest wait between two attempts, as a multiple of the first wait.
    static constexpr int pause_max = 4;

    /// Call when an entry could not be written. Returns a message for the operator if the problem is new. `on_own_disk`
    /// is false on a file system that is mounted below the root; there, even a full disk is reported for each path.
    std::optional<report> add(entry_id entry, const std::string& path, error_code why, bool on_own_disk = true,
                              const std::string& account = {}) {
        const bool fresh = !items_.contains(entry);
        const bool by_disk = on_own_disk && is_disk_trouble(why);
        items_[entry] = {path, why, by_disk, account};
        if (by_disk) {
            if (disk_ == why) return std::nullopt;
            disk_ = why;
            return report{report::level::error, "the disk accepts no writes (" + why.message() + ", while writing " +
                                                    path + "): this node keeps retrying"};
        }
        if (!fresh || items_.size() > named_max) return std::nullopt;
        return report{report::level::error, path + ": cannot be written: " + items_[entry].reason()};
    }
    bool waits_for_account(entry_id entry) const { return items_.contains(entry) && !items_.at(entry).account.empty(); }

    /// Call when an entry was written or is no longer wanted. Returns whether it was listed.
    bool erase(entry_id entry) { return items_.erase(entry) != 0; }

    /// Call after a batch of work. Returns a message if the disk accepts writes again.
    std::optional<report> batch_ended() {
        if (items_.empty()) pause_ = 1;
        if (!disk_ || std::ranges::any_of(items_, [](const auto& i) { return i.second.by_disk; })) return std::nullopt;
        disk_ = {};
        return report{report::level::info, "the disk accepts writes again"};
    }

    /// How long to wait before the next attempt, as a multiple of the first wait. Doubles up to pause_max.
    int next_pause() { return std::exchange(pause_, std::min(pause_ * 2, pause_max)); }

    /// Why the disk itself accepts no writes. Empty if it does.
    error_code disk() const noexcept { return disk_; }
    const std::map<entry_id, item>& items() const noexcept { return items_; }

private:
    std::map<entry_id, item> items_;
    error_code disk_;
    int pause_ = 1;
};

}  // namespace lockstep
