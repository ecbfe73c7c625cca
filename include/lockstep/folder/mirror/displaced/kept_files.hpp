// Schedules the checks of kept files: replaced files that stay in staging because a program may have them open. Also
// tracks which checks barriers wait for, and limits the files' disk space. Does no I/O; check_kept.hpp does the checks.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/folder/mirror/displaced/giving_way.hpp>
#include <lockstep/folder/mirror/local/disk_types.hpp>

#include <algorithm>
#include <cstdint>
#include <limits>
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
    bool closed = false;     ///< the file counts as closed by all programs: delete it if it is unchanged
    bool thorough = false;   ///< a barrier is waiting: read the file if its timestamps are not trusted yet
    bool gives_way = false;  ///< `closed` is set only because the file's disk space is needed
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
    bool gave_way = false;    ///< with `gone`: the check deleted the file for its disk space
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
        f.item = std::move(item);
        f.unchanged_since = now;
        set_bytes(f, f.item.expected.disk.size / std::max<std::uint64_t>(1, f.item.expected.disk.links));
        may_be_full_ = true;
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
            requests.push_back({f.item, closed || f.gives_way, f.waited_for.has_value(), f.gives_way && !closed});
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
        may_be_full_ = true;
        f.estimated = false;
        f.stays = f.gives_way;
        set_gives_way(f, false);
        if (check.what == kept_check::state::unchanged) update(f, std::move(check), now);
        else if (check.what != kept_check::state::away) return erase(std::string(at->first));
        if (f.waited_for && *f.waited_for < began) {
            // This check may have missed a write made just before a newer barrier. That barrier needs a new check.
            const bool asked_again = asked_last_ && *asked_last_ >= began;
            wait_for(f, asked_again ? std::optional(began) : std::nullopt);
        }
        schedule(f, at->first, f.waited_for ? now : now + pause(now - f.unchanged_since));
    }

    /// Call after checked(), with the free bytes of a volume that has kept files.
    void measured(const std::string& volume, std::uint64_t available) {
        if (const auto at = volumes_.find(volume); at != volumes_.end())
            at->second.bytes_max = (available + at->second.bytes) / volume_part;
    }

    /// If the files take more than `bytes_max`, or too much of a volume, makes the checks due that delete some of them.
    /// `is_removed(item)` says whether the cluster no longer has the file.
    template <class IsRemoved>
    void make_room(std::uint64_t bytes_max, IsRemoved is_removed, time_point now) {
        if (giving_way_ != 0 || !std::exchange(may_be_full_, false)) return;
        for (const auto& [volume, space] : volumes_)
            if (space.bytes > space.bytes_max && choose(&volume, std::min(space.bytes_max, bytes_max), is_removed, now))
                return;
        if (bytes_ > bytes_max) choose(nullptr, bytes_max, is_removed, now);
    }

    /// The oldest barrier generation that still waits for a check.
    std::optional<std::uint64_t> oldest_generation() const {
        return waited_for_.empty() ? std::nullopt : std::optional(waited_for_.begin()->first);
    }
    template <class F>
    void for_each(F f) const {
        for (const auto& [name, kept] : files_) f(kept.item);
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
        bool estimated = true;   ///< `bytes` is the file's size, which is too much if it has holes
        bool gives_way = false;  ///< the next check deletes the file if it can
        bool stays = false;  ///< the last check could not delete the file; it is not chosen again before the next one
    };
    struct volume_space {
        std::uint64_t bytes = 0;
        std::uint64_t bytes_max = std::numeric_limits<std::uint64_t>::max();
    };

    /// Kept files may use at most 1/volume_part of the space that would be free on their volume without them.
    static constexpr std::uint64_t volume_part = 4;
    /// A choice visits all files. So it frees 1/spare_part of the limit more than necessary, and is made less often.
    static constexpr std::uint64_t spare_part = 32;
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
        if (check.item.volume != f.item.volume) set_bytes(f, 0);  // the mount point was moved
        f.item = std::move(check.item);
        set_bytes(f, check.bytes);
    }

    /// Chooses among the files on `volume`, or among all if it is null. Returns whether it has made a check due.
    template <class IsRemoved>
    bool choose(const std::string* volume, std::uint64_t bytes_max, IsRemoved& is_removed, time_point now) {
        if (measure_first(now)) return true;
        std::vector<old_version> versions;
        for (const auto& [name, f] : files_) {
            const local_record& old = f.item.expected;
            if (!volume || *volume == f.item.volume)
                versions.push_back({name, f.item.path, old.content_version.value, old.disk.mtime_ns, f.bytes,
                                    is_removed(f.item), f.stays});
        }
        for (const std::string_view chosen :
             giving_way::choose(std::move(versions), bytes_max, bytes_max / spare_part)) {
            auto& [name, f] = *files_.find(std::string(chosen));
            set_gives_way(f, true);
            schedule(f, name, std::min(f.check_at, now));
        }
        return giving_way_ != 0;
    }

    /// Makes a check due for each file whose disk space is only estimated. Returns whether there is such a file.
    bool measure_first(time_point now) {
        bool any = false;
        for (auto& [name, f] : files_) {
            if (f.estimated && f.check_at > now) schedule(f, name, now);
            any = any || f.estimated;
        }
        return any;
    }

    void set_bytes(file& f, std::uint64_t bytes) {
        volume_space& space = volumes_[f.item.volume];
        space.bytes += bytes - f.bytes;
        bytes_ += bytes - f.bytes;
        f.bytes = bytes;
        if (space.bytes == 0) volumes_.erase(f.item.volume);
    }

    void set_gives_way(file& f, bool gives_way) {
        if (f.gives_way) --giving_way_;
        if (gives_way) ++giving_way_;
        f.gives_way = gives_way;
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
        set_gives_way(at->second, false);
        set_bytes(at->second, 0);
        files_.erase(at);
    }

    duration kept_for_;
    std::map<std::string, file> files_;  ///< by name in staging
    std::set<std::pair<time_point, std::string>> due_;
    /// For each barrier generation, the number of files with that `waited_for`.
    std::map<std::uint64_t, std::size_t> waited_for_;
    std::optional<std::uint64_t> asked_last_;
    std::uint64_t bytes_ = 0;
    std::map<std::string, volume_space> volumes_;  ///< those on which kept files take space
    std::size_t giving_way_ = 0;                   ///< the number of files with `gives_way`
    bool may_be_full_ = false;                     ///< a file was added or checked since the last make_room()
};

}  // namespace lockstep::sync
