// Delays the proposal of a new or changed symlink until the new files at its target are proposed. The symlink then
// follows these files in the Raft log, so no node gets a dangling link. Does no I/O.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/folder/mirror/edits/publication_wait.hpp>
#include <lockstep/folder/mirror/local/link_targets.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>
#include <lockstep/folder/mirror/scan/scan_queue.hpp>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

class waiting_links {
public:
    /// The pause before a waiting link is scanned again.
    static constexpr duration pause = std::chrono::milliseconds(5);

    /// Lifetime: both arguments must outlive this object.
    waiting_links(sync::link_targets& targets, const sync::local_tree& local) : targets_(targets), local_(local) {}

    /// If `path` is a known symlink, keeps its old target from now on. In a long queue, the scan of the link can fall
    /// behind the scans of later removals.
    void expect_change(const std::string& path) {
        const sync::known_record old = local_.find_path(path);
        if (old && old->type == folder::entry_type::symlink)
            waiting_[path].old_way = targets_.way(local_, path, old->hash);
    }

    /// Whether the link must wait. `all` are the findings of the same scan, in order. `unread_in(path)` returns
    /// how much is still to be read at or below the path.
    template <class F>
    bool has_to_wait(const sync::finding& link, const std::vector<sync::finding>& all, time_point now, F unread_in) {
        sync::link_way way = way_of(link);
        const auto is_later = [&](const sync::finding& other) {
            const auto passes_it = [&](const std::string& goal) { return sync::lies_in(goal, other.path); };
            const bool is_link = other.disk.type == file_type::symlink;
            return &other > &link &&
                   (sync::leads_to(way, other.path) || (is_link && std::ranges::any_of(way, passes_it)));
        };
        sync::unread amount = std::ranges::any_of(all, is_later) ? sync::unread::little : sync::unread::nothing;
        for (const std::string& path : way) amount = std::max(amount, unread_in(path));
        if (amount != sync::unread::nothing) {
            expect_change(link.path);
            waiting_link& known = waiting_[link.path];
            known.way = std::move(way);
            if (!known.wait) known.wait.emplace(now);
            if (now < known.wait->update(amount, now)) return true;
        }
        waiting_.erase(link.path);
        return false;
    }

    bool contains(const std::string& path) const { return waiting_.contains(path); }

    /// Whether the removal of `path` must wait for a delayed symlink. After `ln -sfn v2 current; rm -r v1`, the other
    /// nodes' `current` still points to v1, so v1 must stay until the symlink is proposed.
    bool is_old_target(const std::string& path) const {
        return std::ranges::any_of(waiting_, [&](const auto& link) {
            return link.first != path && sync::leads_to(link.second.old_way, path) &&
                   !sync::leads_to(link.second.way, path);
        });
    }

    /// Call with the findings of each scan, before has_to_wait().
    void forget_replaced(const std::vector<sync::finding>& all) {
        for (const sync::finding& found : all)
            if (found.disk.type != file_type::symlink) waiting_.erase(found.path);
    }
    /// Call after each scan. A link that still waits has another scan in the queue.
    void forget_unqueued(const sync::scan_queue& queue) {
        std::erase_if(waiting_, [&](const auto& link) { return !queue.contains(link.first); });
    }

private:
    /// way_of() does not follow a waiting symlink that resolves through this many paths or more.
    static constexpr std::size_t way_max = 8;

    struct waiting_link {
        std::optional<sync::publication_wait> wait{};
        sync::link_way way{};
        sync::link_way old_way{};
    };

    /// The paths that the link's new target resolves through. Empty if the finding has no new target.
    sync::link_way way_of(const sync::finding& link) {
        if (link.content.empty()) return {};
        targets_.remember(as_text(link.content.view()));
        if (link.what == sync::finding::kind::refreshed) return {};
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

    sync::link_targets& targets_;
    const sync::local_tree& local_;
    std::map<std::string, waiting_link> waiting_;  ///< by path
};

}  // namespace lockstep
