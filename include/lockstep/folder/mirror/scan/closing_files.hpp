// Schedules quick looks at files that a scan found open, since their writers may be closing them (closing_pauses.hpp).
// A file gets one series of looks when it is first found open, because its close may precede the watch of its
// directory. It gets another after each reported close. Does no I/O; the caller passes in the time.
//
// The looks do not wait in scan_queue. They would merge there with the scans that count towards `changing_scans_max`,
// and a file that stays open would be sent half written.
#pragma once

#include <lockstep/folder/mirror/local/closing_pauses.hpp>
#include <lockstep/folder/mirror/local/local_tree.hpp>

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync::detail {

class closing_files {
public:
    /// The most files that are remembered. Further ones get no quick looks.
    static constexpr std::size_t files_max = 4096;
    /// A file is forgotten if no scan has found it open for this long.
    static constexpr duration forgotten_after = std::chrono::seconds(10);

    /// Call when a scan has left the file unread, and found a writer.
    void found_open(const std::string& path, time_point now) {
        forget_old(now);
        if (files_.size() == files_max && !files_.contains(path)) return;
        file& f = files_[path];
        f.found_at = now;
        if (f.look_at != never) return;
        if (const auto pause = f.pauses.next()) {
            f.look_at = now + *pause;
            looks_.emplace(f.look_at, path);
        }
    }

    /// Call when the watcher reports a close.
    void closed(const std::string& path) {
        if (const auto known = files_.extract(path)) looks_.erase({known.mapped().look_at, path});
    }

    /// Removes the looks that are due at `now`, and returns their paths. `never` takes all.
    std::vector<std::string> take_due(time_point now) {
        std::vector<std::string> paths;
        while (!looks_.empty() && looks_.begin()->first <= now) {
            paths.push_back(std::move(looks_.extract(looks_.begin()).value().second));
            files_.at(paths.back()).look_at = never;
        }
        return paths;
    }
    time_point next_due() const { return looks_.empty() ? never : looks_.begin()->first; }
    /// Whether a look at or below `path` is still to come.
    bool any_waits_in(const std::string& path) const {
        return std::ranges::any_of(looks_, [&](const auto& look) { return lies_in(look.second, path); });
    }

private:
    struct file {
        closing_pauses pauses;
        time_point found_at{};
        time_point look_at = never;
    };

    void forget_old(time_point now) {
        if (now < forget_at_) return;
        forget_at_ = now + forgotten_after;
        std::erase_if(files_, [now](const auto& f) {
            return f.second.look_at == never && f.second.found_at + forgotten_after <= now;
        });
    }

    std::map<std::string, file> files_;
    std::set<std::pair<time_point, std::string>> looks_;
    time_point forget_at_{};
};

}  // namespace lockstep::sync::detail
