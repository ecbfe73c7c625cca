// Tracks displaced files: replaced or removed files that stay in staging because they may contain a user's edit. Knows
// when each is checked next, and which ones barriers wait for. Does no I/O; examine_displaced.hpp does the checks.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/folder/mirror/local/closing_pauses.hpp>
#include <lockstep/folder/mirror/local/disk_types.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

struct displaced_file {
    displaced_item item;
    std::uint64_t generation = 0;  ///< barriers of this generation and later ones wait for the file
    time_point check_at;           ///< time of the next check; never: an administrator must handle the file
    bool proposed = false;         ///< its edit was proposed and is not decided yet
    /// Barriers do not wait for the file, because a program can still write to it or it cannot be replicated.
    bool open = false;
    bool safe = false;                        ///< its content is committed: delete the file
    bool told = false;                        ///< the error that the file cannot be replicated was already reported
    bool closed = false;                      ///< no program can have it open any more, whatever the kernel reports
    bool maybe_open = false;                  ///< the kernel could not say whether the file was open when it was read
    bool unreadable = false;                  ///< its last check could not read it, so barriers fail
    unsigned changing = 0;                    ///< number of checks in a row that found it freshly written
    detail::closing_pauses closing{};         ///< between its first checks, since no event reports a close in staging
    std::optional<local_record> returning{};  ///< while the file is moved back out of staging: its new local record
};

class displaced_files {
public:
    displaced_file& add(displaced_item item, std::uint64_t generation, time_point now) {
        return files_.emplace_back(displaced_file{.item = std::move(item), .generation = generation, .check_at = now});
    }

    displaced_file* find(const std::string& staged) {
        const auto at = std::ranges::find_if(files_, [&](const displaced_file& f) { return f.item.staged == staged; });
        return at == files_.end() ? nullptr : &*at;
    }

    void erase(const std::string& staged) {
        std::erase_if(files_, [&](const displaced_file& f) { return f.item.staged == staged; });
    }

    /// The first file whose check is due, or nullptr.
    const displaced_file* due(time_point now) const {
        const auto at =
            std::ranges::find_if(files_, [&](const displaced_file& f) { return waits(f) && f.check_at <= now; });
        return at == files_.end() ? nullptr : &*at;
    }

    time_point next_due() const {
        time_point next = never;
        for (const auto& file : files_)
            if (waits(file)) next = std::min(next, file.check_at);
        return next;
    }

    /// The content of the file is committed: delete the file at the next check.
    void release(const std::string& staged, time_point now) {
        if (displaced_file* file = find(staged)) {
            file->safe = true;
            file->proposed = false;
            file->check_at = now;
        }
    }

    /// Call when the file cannot be replicated: it stays in staging, and no barrier waits for it. Returns true on the
    /// first call for a file; the caller must then report the error.
    bool keep(const std::string& staged, time_point check_at) {
        displaced_file* file = find(staged);
        if (!file) return false;
        file->open = true;
        file->proposed = false;
        file->check_at = check_at;
        return !std::exchange(file->told, true);
    }

    /// Call when a barrier begins. Programs may have closed files since the last check, so all files that were open are
    /// checked again.
    void check_open_ones(time_point now) {
        for (auto& file : files_) {
            if (!file.open || file.check_at == never) continue;
            file.open = false;
            file.check_at = now;
        }
    }

    /// The oldest barrier generation among the files that barriers wait for.
    std::optional<std::uint64_t> oldest_generation() const {
        std::optional<std::uint64_t> oldest;
        for (const auto& file : files_)
            if (!file.open) oldest = std::min(oldest.value_or(file.generation), file.generation);
        return oldest;
    }

    /// Whether a file is being moved back out of staging to become `entry`.
    bool is_returning(entry_id entry) const {
        return std::ranges::any_of(files_,
                                   [&](const displaced_file& f) { return f.returning && f.returning->id == entry; });
    }

    const std::vector<displaced_file>& all() const noexcept { return files_; }
    std::size_t size() const noexcept { return files_.size(); }

private:
    static bool waits(const displaced_file& f) { return !f.proposed && f.check_at != never; }

    std::vector<displaced_file> files_;
};

}  // namespace lockstep::sync
