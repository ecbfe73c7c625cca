// Reports when a machine_node has been unable to reach a peer or to do its work for some seconds, and when that ends.
#pragma once

#include <lockstep/cluster/member/lasting_problems.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/cluster/node/report/machine_members.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/transport.hpp>

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// The runtime of a group. Its host reports the hosts that are down, and merges the news of its groups.
template <class Runtime>
concept reports_through_host = requires(Runtime& rt, const std::string& address, problem_news news) {
    { rt.is_host_down(address) } -> std::same_as<bool>;
    rt.tell_host(std::move(news));
};

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member, runtime Runtime>
class outage_watch {
public:
    static constexpr duration look_interval = std::chrono::seconds(1);
    static constexpr duration slow_job_from = std::chrono::seconds(3);

    /// What the member does not know of its node.
    struct machine_condition {
        bool needs_snapshot = false;
        duration busy_time{};
    };

    outage_watch(Member& member, Runtime& rt) : member_(member), rt_(rt) {
        static_assert(offers_core<Member> && offers_membership<Member> && offers_monitors<Member>);
    }

    /// Call in each turn. Returns whether look() is due.
    bool turn(time_point now) {
        if (member_.leader() != no_node) leaderless_since_ = never;
        else if (leaderless_since_ == never) leaderless_since_ = now;
        return now >= next_look_;
    }
    /// Whether the node has known no leader for longer than an ordinary election takes.
    bool has_lost_leader(time_point now) const {
        return leaderless_since_ != never && now - leaderless_since_ >= member_.options().raft.election_timeout_min;
    }

    void look(time_point now, const machine_condition& machine) {
        next_look_ = next_multiple(now, look_interval);
        const std::vector<node_id> unreachable = see_peers(now);
        if (!member_.core()) see_no_cluster(now);
        else if (has_lost_leader(now)) see_no_leader(now, unreachable);
        see_own_state(now, machine);
        for (problem_news& news : problems_.take_news(now)) {
            if constexpr (reports_through_host<Runtime>) rt_.tell_host(std::move(news));
            else member_.observe(news.what.severity, std::move(news.what.text));
        }
    }

private:
    /// Returns the unreachable ones.
    std::vector<node_id> see_peers(time_point now) {
        std::vector<node_id> unreachable;
        const std::vector<peer_address> peers = member_.members().known().peers();
        for (const peer_address& peer : peers) {
            const std::string why = why_peer_is_unreachable(member_, peer.node);
            if (why.empty()) continue;
            unreachable.push_back(peer.node);
            if (is_reported_elsewhere(peer)) problems_.prolong(node_text(peer.node), now);
            else problems_.see_unreachable(node_text(peer.node), peer.address, why, now);
        }
        const auto name_of = [](const peer_address& peer) { return node_text(peer.node); };
        problems_.forget_removed_peers(
            [&](const std::string& name) { return std::ranges::contains(peers, name, name_of); });
        return unreachable;
    }
    bool is_reported_elsewhere(const peer_address& peer) const {
        if constexpr (reports_through_host<Runtime>) return rt_.is_host_down(peer.address);
        else return member_.links().has_explained(peer.node);
    }

    void see_no_cluster(time_point now) {
        if (member_.members().is_about_to_found()) return;
        warn("cluster", now,
             "this node cannot take part in a cluster yet: it waits for " + member_.condition().waiting_for(),
             "this node takes part in the cluster now");
    }

    void see_no_leader(time_point now, const std::vector<node_id>& unreachable) {
        std::string text = "this node has no leader, so commands and reads wait";
        if (!unreachable.empty()) text += ": it cannot reach " + nodes_text(unreachable);
        if (!member_.condition().without_majority().empty()) text.clear();  // the member has reported that
        warn("leader", now, std::move(text), "this node has a leader again");
    }

    void see_own_state(time_point now, const machine_condition& machine) {
        if (machine.needs_snapshot)
            warn("snapshot", now, "this node waits for the snapshot of another node, and so do its commands and reads",
                 "this node no longer waits for a snapshot");
        if (machine.busy_time >= slow_job_from)
            warn("machine", now,
                 "the state machine has been busy for several seconds, as in a slow apply() or read, so this node's "
                 "commands and reads wait",
                 "the state machine responds again");
        // The member reports the beginning.
        if (member_.records().waits_for_room()) warn("room", now, {}, "this node no longer waits for free space");
    }

    void warn(const char* key, time_point now, std::string begin, const char* end) {
        problems_.see(key, now, {report::level::warning, std::move(begin)}, end);
    }

    Member& member_;
    Runtime& rt_;
    lasting_problems problems_;
    time_point next_look_ = time_point::min();
    time_point leaderless_since_ = never;
};

}  // namespace lockstep::detail
