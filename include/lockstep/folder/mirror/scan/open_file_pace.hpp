// Limits how often a large file is read while a program keeps it open for writing. Each read costs every node time in
// proportion to the file's size, however little was written. So the pause between two reads grows with the size. A
// closed file is read at once. The caller passes in the time.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

namespace lockstep::sync {

class open_file_pace {
public:
    /// `rate` is in bytes per second, and must not be 0.
    explicit open_file_pace(std::uint64_t rate) : rate_(rate) {}

    /// The earliest time at which the file may be read. The first read of an open file is due at once if the file was
    /// not written recently. Otherwise that read waits too: the file is probably a copy in progress, and will close
    /// soon.
    time_point due(const finding& found, time_point now) {
        if (!found.has_writer) {
            files_.erase(found.path);
            return now;
        }
        if (const auto known = files_.find(found.path); known != files_.end()) return known->second;
        return found.still ? now : rest(found.path, found.disk.size, now);
    }

    /// Call after a read of `found.size` bytes, even if the read failed.
    void was_read(const finding& found, time_point now) {
        if (found.has_writer) rest(found.path, found.size, now);
    }

private:
    time_point rest(const std::string& path, std::uint64_t bytes, time_point now) {
        std::erase_if(files_, [&](const auto& file) { return file.second + forgotten_after < now; });
        return files_[path] = now + time_for(bytes);
    }
    duration time_for(std::uint64_t bytes) const {
        constexpr std::uint64_t whole_max = 1 << 30;  // seconds (34 years); keeps the duration from overflowing
        return std::chrono::seconds(std::min(bytes / rate_, whole_max)) +
               std::chrono::milliseconds(bytes % rate_ * 1000 / rate_);
    }

    // A path that is overdue by this long is dropped from files_: the file was probably closed or removed.
    static constexpr duration forgotten_after = std::chrono::hours(1);
    std::uint64_t rate_;
    std::map<std::string, time_point> files_;  ///< time of the next permitted read, by path
};

}  // namespace lockstep::sync
