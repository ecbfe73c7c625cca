// Schedules the checks of kept files: replaced files that stay in staging because a program may have them open. Also
// tracks which checks barriers wait for, and the files' disk space. Does no I/O; check_kept.hpp does the checks.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/mirror/local/disk_types.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// A file to be checked.
struct kept_request {
    displaced_item item;
    bool closed = false;    ///< the file counts as closed by all programs: delete it if it is unchanged
    bool thorough = false;  ///< a barrier is waiting: read the file if its timestamps are not trusted yet
};

/// The result of a check.
struct kept_check {
    enum class state : std::uint8_t {
        unchanged,
        changed,  ///< the file may contain an edit, and examine_displaced() must look at it
        gone,     ///< the file was missing, or the check deleted it as unchanged and closed
        later,    ///< not checked, because the job reached its limit of bytes to read
        away,     ///< the file's volume is not mounted, so no program can write to the file
    };
    state what = state::unchanged;
    displaced_item item;      ///< the checked file, with its updated file status
    bool closed = false;      ///< the file counts as closed by all programs
    std::uint64_t bytes = 0;  ///< disk space that the file takes
    std::int64_t age_ns = 0;  ///< time since the file last changed
};

class kept_files {
public:
    /// A file counts as closed once it has not changed for `kept_for`.
    explicit kept_files(duration kept_for) : kept_for_(kept_for) {}

    /// If `waited_for` is set, barriers of that generation and later ones wait for the first check of the file.
    void add(displaced_item item, std::optional<std::uint64_t> waited_for, time_point now) {
        const std::string name = item.staged;
        erase(name);
        file& f = files_[name];
        f.bytes = item.expected.disk.size / std::max<std::uint64_t>(1, item.expected.disk.links);
        f.item = std::move(item);
        f.unchanged_since = now;
        bytes_ += f.bytes;
        wait_for(f, waited_for);
        schedule(f, name, waited_for ? now : now + pause_min);
    }

    /// Call when a barrier begins. Makes a check of every file due now, and lets the barrier wait for these checks.
    void ask(std::uint64_t generation, time_point now) {
        asked_last_ = generation;
        for (auto& [name, f] : files_) {
            if (!f.waited_for) wait_for(f, generation);
            if (f.check_at > now) schedule(f, name, now);
        }
    }

    /// Up to `count_max` files whose check is due.
    std::vector<kept_request> due(time_point now, std::size_t count_max) const {
        std::vector<kept_request> requests;
        for (auto at = due_.begin(); at != due_.end() && at->first <= now && requests.size() < count_max; ++at) {
            const file& f = files_.at(at->second);
            const bool closed = f.item.expected.doubted || now - f.unchanged_since >= kept_for_;
            requests.push_back({f.item, closed, f.waited_for.has_value()});
        }
        return requests;
    }
    time_point next_due() const { return due_.empty() ? never : due_.begin()->first; }

    /// Takes the result of a check. `began` is the barrier generation at the start of the check. A changed file is
    /// removed from this list; the caller must pass it to examine_displaced().
    void checked(kept_check check, std::uint64_t began, time_point now) {
        const auto at = files_.find(check.item.staged);
        if (at == files_.end() || check.what == kept_check::state::later) return;
        file& f = at->second;
        if (check.what == kept_check::state::unchanged) update(f, std::move(check), now);
        else if (check.what != kept_check::state::away) return erase(std::string(at->first));
        if (f.waited_for && *f.waited_for < began) {
            // This check may have missed a write made just before a newer barrier. That barrier needs a new check.
            const bool asked_again = asked_last_ && *asked_last_ >= began;
            wait_for(f, asked_again ? std::optional(began) : std::nullopt);
        }
        schedule(f, at->first, f.waited_for ? now : now + pause(now - f.unchanged_since));
    }

    /// The oldest barrier generation that still waits for a check.
    std::optional<std::uint64_t> oldest_generation() const {
        return waited_for_.empty() ? std::nullopt : std::optional(waited_for_.begin()->first);
    }
    std::size_t size() const noexcept { return files_.size(); }
    std::uint64_t bytes() const noexcept { return bytes_; }

private:
    struct file {
        displaced_item item;
        std::uint64_t bytes = 0;
        time_point unchanged_since;
        time_point check_at;
        std::optional<std::uint64_t> waited_for;
        bool checked_once = false;
    };

    static constexpr duration pause_min = std::chrono::seconds(1);
    static constexpr duration pause_max = std::chrono::seconds(30);

    /// The time until the next check. A file that was written recently will probably be written again, so it is checked
    /// more often.
    static duration pause(duration unchanged) { return std::clamp(unchanged / 4, pause_min, pause_max); }

    void update(file& f, kept_check check, time_point now) {
        const bool written = f.item.expected.disk.ctime_ns != check.item.expected.disk.ctime_ns;
        if (written || !f.checked_once)
            f.unchanged_since =
                now - std::min<duration>(kept_for_, std::chrono::nanoseconds(std::max<std::int64_t>(0, check.age_ns)));
        f.checked_once = true;
        f.item = std::move(check.item);
        bytes_ += check.bytes - f.bytes;
        f.bytes = check.bytes;
    }

    void wait_for(file& f, std::optional<std::uint64_t> generation) {
        if (f.waited_for)
            if (const auto count = waited_for_.find(*f.waited_for); --count->second == 0) waited_for_.erase(count);
        f.waited_for = generation;
        if (generation) ++waited_for_[*generation];
    }

    void schedule(file& f, const std::string& name, time_point when) {
        due_.erase({f.check_at, name});
        f.check_at = when;
        due_.emplace(when, name);
    }

    void erase(const std::string& name) {
        const auto at = files_.find(name);
        if (at == files_.end()) return;
        wait_for(at->second, std::nullopt);
        due_.erase({at->second.check_at, name});
        bytes_ -= at->second.bytes;
        files_.erase(at);
    }

    duration kept_for_;
    std::map<std::string, file> files_;  ///< by name in staging
    std::set<std::pair<time_point, std::string>> due_;
    /// For each barrier generation, the number of files with that `waited_for`.
    std::map<std::uint64_t, std::size_t> waited_for_;
    std::optional<std::uint64_t> asked_last_;
    std::uint64_t bytes_ = 0;
};

}  // namespace lockstep::sync
