// Limits how often a file is sent that a program saves and closes all the time. The first saves in a row are sent at
// once. Each further one waits for a pause after the previous one, or until the file stays unchanged. A save that waits
// is only on this disk, like one whose event is late. Does no I/O; the caller passes in the time.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace lockstep::sync {

struct save_pace_options {
    duration pause_min{};      ///< shortest pause between two paced saves of a file; positive
    std::uint64_t rate = 0;    ///< bytes a second, which lengthen the pause for a large file; positive
    duration temporary_for{};  ///< how long a new file may be the temporary one of a save
};

class save_pace {
public:
    /// Saves in a row that are sent at once. Each pause without a save gives one back.
    static constexpr unsigned quick_saves = 8;
    /// A file of up to `tiny_bytes` costs hardly more than its command, and gets more quick saves.
    static constexpr std::uint64_t tiny_bytes = 2 << 10;
    static constexpr unsigned quick_tiny_saves = 4096;
    /// A save is sent once the file has not changed for this long, since it is probably the last one.
    static constexpr duration last_save_after = std::chrono::milliseconds(500);
    /// The most files that are remembered. Further ones are not paced.
    static constexpr std::size_t files_max = 8192;

    explicit save_pace(const save_pace_options& options) : options_(options) {}

    /// When to scan the closed file of `found` again, or `now` if it may be sent. `known` is the local record of its
    /// path, if any. After a later time, the save counts as waiting until scanned() or release().
    time_point due(const finding& found, const known_record& known, time_point now) {
        forget_old(now);
        if (!known) add_if_temporary(found.path, now);
        const auto at = files_.find(found.path);
        if (at == files_.end()) return now;
        file& f = at->second;
        if (!same_state(f.seen, found.disk)) f.seen_since = now;
        f.seen = found.disk;
        const time_point when = std::min(f.allowed_at, f.seen_since + last_save_after);
        if (when <= now) return now;
        waiting_[found.path] = {found.disk, found.hash};
        paced_at_ = now;
        if (known && !same_inode(known->disk, found.disk)) replaced_at_[split_path(found.path).parent] = now;
        return when;
    }

    /// Call after `bytes` of a closed file were read for sending. `is_new`: the local tree lacks the path.
    void sent(const std::string& path, std::uint64_t bytes, bool is_new, time_point now) {
        forget_old(now);
        if (!files_.contains(path) && (is_new || files_.size() >= files_max)) return;
        file& f = files_[path];
        const unsigned quick = bytes <= tiny_bytes ? quick_tiny_saves : quick_saves;
        const duration pause = pause_for(bytes);
        // Each save is paid off after one pause, and a file owes at most `quick` of them.
        f.paid_at = std::min(std::max(f.paid_at, now) + pause, now + quick * pause);
        f.allowed_at = f.paid_at - (quick - 1) * pause;
    }

    /// Call when a scan has looked at `path`, before due().
    void scanned(const std::string& path) { waiting_.erase(path); }

    /// Ends the wait of each save for which `is_needed(path, stat result, hash)` is true, and returns their paths. The
    /// hash is empty for a large file.
    template <class F>
    std::vector<std::string> release(F is_needed) {
        std::vector<std::string> paths;
        for (const auto& [path, save] : waiting_)
            if (is_needed(path, save.disk, save.hash)) paths.push_back(path);
        for (const std::string& path : paths) {
            waiting_.erase(path);
            files_.at(path).allowed_at = {};
        }
        return paths;
    }

    bool any_waits() const noexcept { return !waiting_.empty(); }
    /// Whether a save below `directory` waits.
    bool any_waits_in(const std::string& directory) const {
        const auto at = waiting_.lower_bound(directory.empty() ? directory : directory + "/");
        return at != waiting_.end() && lies_in(at->first, directory);
    }
    /// Whether a save waits, or the next one probably will.
    bool is_pacing(time_point now) const { return any_waits() || (paced_at_ != never && is_recent(paced_at_, now)); }
    std::size_t size() const noexcept { return files_.size(); }

private:
    struct file {
        time_point paid_at{};     ///< from then on, the file has all its quick saves again
        time_point allowed_at{};  ///< from then on, its next save is sent at once
        file_status seen;         ///< the latest stat result
        time_point seen_since{};
    };
    struct waiting_save {
        file_status disk;
        content_hash hash;
    };

    /// A program that saves by rename may use another temporary name each time. So beside a paced file that is replaced,
    /// a new file waits a moment, in which a temporary one disappears.
    void add_if_temporary(const std::string& path, time_point now) {
        if (replaced_at_.empty() || files_.size() >= files_max || files_.contains(path)) return;
        const auto at = replaced_at_.find(split_path(path).parent);
        if (at == replaced_at_.end() || !is_recent(at->second, now)) return;
        file& f = files_[path];
        f.allowed_at = now + options_.temporary_for;
        f.paid_at = now + options_.pause_min;
    }

    void forget_old(time_point now) {
        if (now < forget_at_) return;
        forget_at_ = now + last_save_after;
        std::erase_if(files_, [&](const auto& f) { return f.second.paid_at <= now && !waiting_.contains(f.first); });
        std::erase_if(replaced_at_, [&](const auto& directory) { return !is_recent(directory.second, now); });
    }

    static bool is_recent(time_point then, time_point now) { return now - then <= 2 * last_save_after; }

    duration pause_for(std::uint64_t bytes) const {
        constexpr double pause_max_s = 24 * 3600;  // keeps the sum of all quick saves from overflowing
        const std::chrono::duration<double> for_size(static_cast<double>(bytes) / static_cast<double>(options_.rate));
        const auto pause = std::max<std::chrono::duration<double>>(for_size, options_.pause_min);
        return std::chrono::duration_cast<duration>(std::min(pause, std::chrono::duration<double>(pause_max_s)));
    }

    save_pace_options options_;
    std::map<std::string, file> files_;
    std::map<std::string, waiting_save> waiting_;    ///< a subset of files_
    std::map<std::string, time_point> replaced_at_;  ///< by directory: when a replaced file in it last had to wait
    time_point paced_at_ = never;
    time_point forget_at_{};
};

}  // namespace lockstep::sync
