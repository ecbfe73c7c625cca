// Delays the proposal of a new or changed symlink until the new files at its target are proposed. The symlink then
// follows these files in the Raft log, so no node gets a dangling link. Does no I/O.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/mirror/local/link_targets.hpp>
#include <lockstep/mirror/local/scan_types.hpp>
#include <lockstep/mirror/local/staging.hpp>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

class waiting_links {
public:
    /// The pause before a waiting link is scanned again.
    static constexpr duration pause = std::chrono::milliseconds(5);

    static constexpr duration wait_max = std::chrono::seconds(2);
    /// The longest wait of a link while large files at its target are being read. A limit is needed because in some
    /// directories a large file is always being written.
    static constexpr duration large_wait_max = std::chrono::seconds(60);

    /// Lifetime: both arguments must outlive this object.
    waiting_links(sync::link_targets& targets, const sync::local_tree& local) : targets_(targets), local_(local) {}

    /// Whether the link must wait. `all` are the findings of the same scan, in order. `reads(path)` returns whether
    /// large files below the path are being read, and `has_changes(path)` whether changes below it will be scanned.
    template <class Reads, class Changes>
    bool has_to_wait(const sync::finding& link, const std::vector<sync::finding>& all, time_point now, Reads reads,
                     Changes has_changes) {
        forget_old(now);
        sync::link_way way = way_of(link);
        const auto is_later = [&](const sync::finding& other) {
            const auto passes_it = [&](const std::string& goal) { return sync::lies_in(goal, other.path); };
            const bool is_link = other.disk.type == file_type::symlink;
            return &other > &link &&
                   (sync::leads_to(way, other.path) || (is_link && std::ranges::any_of(way, passes_it)));
        };
        const bool waits_for_large = std::ranges::any_of(way, reads);
        if (waits_for_large || std::ranges::any_of(all, is_later) || std::ranges::any_of(way, has_changes)) {
            waiting_link& known = waiting_.try_emplace(link.path, waiting_link{now}).first->second;
            known.seen = now;
            known.way = std::move(way);
            const sync::known_record old = local_.find(link.entry);
            if (old && old->type == folder::entry_type::symlink)
                known.old_way = targets_.way(local_, link.path, old->hash);
            if (now - known.since < (waits_for_large ? large_wait_max : wait_max)) return true;
        }
        waiting_.erase(link.path);
        return false;
    }

    /// Whether the removal of `path` must wait for a delayed symlink. After `ln -sfn v2 current; rm -r v1`, the other
    /// nodes' `current` still points to v1, so v1 must stay until the symlink is proposed.
    bool is_old_target(const std::string& path, time_point now) {
        forget_old(now);
        return std::ranges::any_of(waiting_, [&](const auto& link) {
            return link.first != path && sync::leads_to(link.second.old_way, path) &&
                   !sync::leads_to(link.second.way, path);
        });
    }

private:
    /// way_of() does not follow a waiting symlink that resolves through this many paths or more.
    static constexpr std::size_t way_max = 8;

    struct waiting_link {
        time_point since;
        time_point seen{};
        sync::link_way way{};
        sync::link_way old_way{};
    };

    /// The paths that the link's new target resolves through. Empty if the finding has no new target.
    sync::link_way way_of(const sync::finding& link) {
        if (link.content.empty()) return {};
        targets_.remember(as_text(link.content.view()));
        sync::link_way way = targets_.way(local_, link.path, link.hash);
        // The target may lead through other waiting symlinks. The local tree lacks their new targets, so add them here.
        std::set<std::string> all(way.begin(), way.end());
        for (std::string path : way)
            for (; !path.empty(); path = sync::split_path(path).parent)
                if (const auto other = waiting_.find(path);
                    other != waiting_.end() && other->second.way.size() < way_max)
                    all.insert(other->second.way.begin(), other->second.way.end());
        return {all.begin(), all.end()};
    }

    /// Forgets links that no scan has found for `wait_max`. If such a link is found again, its wait starts anew.
    void forget_old(time_point now) {
        std::erase_if(waiting_, [now](const auto& known) { return now - known.second.seen > wait_max; });
    }

    sync::link_targets& targets_;
    const sync::local_tree& local_;
    std::map<std::string, waiting_link> waiting_;  ///< by path
};

}  // namespace lockstep
