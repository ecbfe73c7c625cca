// Delays the proposal of a new link until new files at its target are proposed. The link then follows them in the log,
// so no node has a link to missing files. Does no I/O.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/sync/link_goal.hpp>
#include <lockstep/sync/scan_types.hpp>
#include <lockstep/sync/staging.hpp>

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

class waiting_links {
public:
    /// The pause before a waiting link is scanned again.
    static constexpr duration pause = std::chrono::milliseconds(5);

    static constexpr duration wait_max = std::chrono::seconds(2);
    /// The same if large files are being read. In some directories, a large file is always being written.
    static constexpr duration large_wait_max = std::chrono::seconds(60);

    /// `root` is the native path of the replicated directory.
    explicit waiting_links(std::string root) : root_(std::move(root)) {}

    /// Whether the link must wait. `all` are the findings of the same scan, in order. `reads(path)` returns whether
    /// large files below the path are being read, and `has_changes(path)` whether changes below it will be scanned.
    template <class Reads, class News>
    bool has_to_wait(const sync::finding& link, const std::vector<sync::finding>& all, time_point now, Reads reads,
                     News has_changes) {
        const bool is_change = link.what == sync::finding::kind::appeared || link.what == sync::finding::kind::changed;
        const auto goal = is_change
                              ? sync::link_goal(sync::split_path(link.path).parent, as_text(link.content.view()), root_)
                              : std::nullopt;
        const auto is_later = [&](const sync::finding& other) {
            return &other > &link && sync::lies_in(other.path, *goal);
        };
        const bool waits_for_large = goal && reads(*goal);
        const bool waits = waits_for_large || (goal && (std::ranges::any_of(all, is_later) || has_changes(*goal)));
        // A link that was not found for this long counts as a new one.
        std::erase_if(waiting_, [now](const auto& known) { return now - known.second.seen > wait_max; });
        if (waits) {
            waiting_link& known = waiting_.try_emplace(link.path, waiting_link{now, now}).first->second;
            known.seen = now;
            if (now - known.since < (waits_for_large ? large_wait_max : wait_max)) return true;
        }
        waiting_.erase(link.path);
        return false;
    }

private:
    struct waiting_link {
        time_point since;
        time_point seen;
    };

    std::string root_;
    std::map<std::string, waiting_link> waiting_;  ///< by path
};

}  // namespace lockstep
