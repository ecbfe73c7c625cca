// Compares successive node statuses, and returns a message when a problem begins or ends. Brief problems are ignored.
// Does no I/O: the caller passes in the node status about once a second, and logs the messages.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/folder/node/report/conflict_copies.hpp>
#include <lockstep/folder/node/status.hpp>

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// Omits what the node reports itself: disk errors, files that are missing without evidence of a removal, and the
/// beginning of unwritable files and conflict copies.
class status_changes {
public:
    static constexpr duration begins_after = std::chrono::seconds(2);  ///< shorter problems are not reported
    /// A problem is over once it has been absent for this long. A file that cannot be replicated briefly disappears
    /// from the node status during a rescan. That gap must not count as the end of the problem.
    static constexpr duration ends_after = std::chrono::seconds(3);
    /// A node that is silent for longer, and four round trips, counts as unreachable in any case.
    static constexpr duration silence_max = std::chrono::seconds(5);

    std::vector<report> update(const node_status& status, time_point now) {
        for (const peer_status& peer : status.peers) see_peer(peer, now);
        forget_removed(status);
        see_paths(status, now);
        see_conflicts(status, now);
        if (status.barrier && status.barrier->age >= begins_after)
            see("barrier", now, {report::level::info, "a barrier is still waiting: " + status.barrier->missing},
                "the waiting barrier has ended");
        return take_news(now);
    }

    static bool is_reachable(const peer_status& peer) {
        return peer.connected && peer.why_unreachable.empty() && peer.silent <= silence_max + 4 * peer.round_trip;
    }

private:
    struct problem {
        time_point first_seen;
        time_point last_seen;
        report begin;
        std::string end;
        bool told = false;
    };

    void see_peer(const peer_status& peer, time_point now) {
        if (is_reachable(peer) || peer.kind == member_kind::reader) return;
        const std::string name = "node " + std::to_string(peer.id.value);
        const std::string why = peer.why_unreachable.empty() ? "" : ": " + peer.why_unreachable;
        const std::string where = peer.address.empty() ? "" : " (" + peer.address + ")";
        see(name, now, {report::level::warning, name + where + " is unreachable" + why}, name + " is reachable again");
    }

    /// A member that was removed while it was unreachable is not reachable again.
    void forget_removed(const node_status& status) {
        std::set<node_id> present;
        for (const peer_status& peer : status.peers) present.insert(peer.id);
        for (const node_id peer : std::exchange(peers_, present))
            if (!present.contains(peer)) problems_.erase("node " + std::to_string(peer.value));
    }

    void see_paths(const node_status& status, time_point now) {
        for (const skipped_path& skipped : status.skipped.first)
            if (!is_held(status, skipped.path))
                see("skipped " + skipped.path, now,
                    {report::level::warning, skipped.path + " is not replicated: " + skipped.why},
                    skipped.path + " is no longer skipped: it can be replicated, or was removed");
        // The node itself reports when a path becomes unwritable, so only the end of that problem is reported here.
        if (!status.works()) return;
        for (const skipped_path& waiting : status.unwritable.first)
            see("unwritable " + waiting.path, now, {},
                waiting.path + " is no longer unwritable: it was written or removed");
    }

    void see_conflicts(const node_status& status, time_point now) {
        // Copies also leave the status when they get old, or when the list is full. That is not the end of a conflict.
        const bool is_full = status.conflict_copies.size() >= conflict_copies::kept_max;
        for (const conflict_copy& copy : status.conflict_copies) {
            // The key has no directory, since the conflict stays when its directory is moved.
            const std::string key = "conflict " + copy.path.substr(copy.path.rfind('/') + 1);
            if (is_full || copy.age > conflict_copies::kept_for - std::chrono::minutes(1)) problems_.erase(key);
            else see(key, now, {}, "the conflict copy " + copy.path + " was renamed or removed");
        }
    }

    static bool is_held(const node_status& status, const std::string& path) {
        for (const skipped_path& held : status.held.first)
            if (held.path == path) return true;
        return false;
    }

    void see(const std::string& key, time_point now, report begin, std::string end) {
        auto& known = problems_.try_emplace(key, problem{now, now, std::move(begin), std::move(end)}).first->second;
        known.last_seen = now;
        if (known.begin.text.empty()) known.told = true;  // the node itself has reported the start of this problem
    }

    std::vector<report> take_news(time_point now) {
        std::vector<report> news;
        for (auto at = problems_.begin(); at != problems_.end();) {
            problem& known = at->second;
            if (!known.told && known.last_seen - known.first_seen >= begins_after) {
                known.told = true;
                news.push_back(known.begin);
            }
            const bool is_over = now - known.last_seen >= ends_after;
            if (is_over && known.told) news.push_back({report::level::info, known.end});
            at = is_over ? problems_.erase(at) : std::next(at);
        }
        return news;
    }

    std::set<node_id> peers_;
    std::map<std::string, problem> problems_;  ///< current problems, by a key such as "node 2" or "skipped a/b"
};

}  // namespace lockstep
