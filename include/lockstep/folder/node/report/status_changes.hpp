// Compares successive node statuses, and returns a message when a problem begins or ends. Brief problems are ignored.
// Does no I/O: the caller passes in the node status about once a second, and logs the messages.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/cluster/member/lasting_problems.hpp>
#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/folder/mirror/local/rights_fit.hpp>
#include <lockstep/folder/node/report/conflict_copies.hpp>
#include <lockstep/folder/node/status.hpp>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// Omits what the node reports itself: disk errors, files that are missing without evidence of a removal, and the
/// beginning of unwritable files and conflict copies.
class status_changes {
public:
    /// A node that is silent for longer, and four round trips, counts as unreachable in any case.
    static constexpr duration silence_max = std::chrono::seconds(5);

    std::vector<report> update(const node_status& status, time_point now) {
        see_peers(status, now);
        see_paths(status, now);
        see_conflicts(status, now);
        if (status.barrier && status.barrier->age >= detail::lasting_problems::begins_after)
            problems_.see("barrier", now,
                          {report::level::info, "a barrier is still waiting: " + status.barrier->missing},
                          "the waiting barrier has ended");
        std::vector<report> reports;
        for (detail::problem_news& news : problems_.take_news(now)) reports.push_back(std::move(news.what));
        return reports;
    }

    static bool is_reachable(const peer_status& peer) {
        return peer.connected && peer.why_unreachable.empty() && peer.silent <= silence_max + 4 * peer.round_trip;
    }

private:
    /// False during its first copy.
    static bool is_learner(const peer_status& peer, const node_status& status) {
        const auto member = std::ranges::find(status.members.list, peer.id, &member_status::id);
        const bool is_listed = member != status.members.list.end();
        return is_listed && peer.kind == member_kind::data && !member->voter && !member->joining;
    }

    void see_peers(const node_status& status, time_point now) {
        for (const peer_status& peer : status.peers) {
            if (is_reachable(peer) || peer.kind == member_kind::reader) continue;
            const std::string name = node_text(peer.id);
            problems_.see_unreachable(name, peer.address, peer.why_unreachable, now);
            if (!is_learner(peer, status)) continue;
            // For a learner that is normal, so calmer texts replace the warning.
            const std::string why = peer.why_unreachable.empty() ? "" : ": " + peer.why_unreachable;
            problems_.see(name, now, {report::level::info, name + " is away" + why}, name + " is back");
        }
        problems_.forget_removed_peers([&status](const std::string& name) {
            return std::ranges::any_of(status.peers, [&](const peer_status& p) { return node_text(p.id) == name; });
        });
    }

    /// A file that cannot be replicated briefly disappears from the node status during a rescan. That gap must not
    /// count as the end of the problem: see lasting_problems::ends_after.
    void see_paths(const node_status& status, time_point now) {
        for (const auto& [path, why] : status.skipped.first) {
            if (std::ranges::contains(status.held.first, path, &skipped_path::path)) continue;
            const char* const trouble = why.starts_with(sync::stand_in_reason) ? ": " : " is not replicated: ";
            problems_.see("skipped " + path, now, {report::level::warning, path + trouble + why},
                          path + " is no longer skipped: it can be replicated, or was removed");
        }
        // The node itself reports when a path becomes unwritable, so only the end of that problem is reported here.
        if (!status.works()) return;
        for (const skipped_path& waiting : status.unwritable.first)
            problems_.see("unwritable " + waiting.path, now, {},
                          waiting.path + " is no longer unwritable: it was written or removed");
    }

    void see_conflicts(const node_status& status, time_point now) {
        // Copies also leave the status when they get old, or when the list is full. That is not the end of a conflict.
        const bool is_full = status.conflict_copies.size() >= conflict_copies::kept_max;
        for (const conflict_copy& copy : status.conflict_copies) {
            // The key has no directory, since the conflict stays when its directory is moved.
            const std::string key = "conflict " + copy.path.substr(copy.path.rfind('/') + 1);
            if (is_full || copy.age > conflict_copies::kept_for - std::chrono::minutes(1)) problems_.forget(key);
            else problems_.see(key, now, {}, "the conflict copy " + copy.path + " was renamed or removed");
        }
    }

    detail::lasting_problems problems_;
};

}  // namespace lockstep
