// The status of a node that replicates a state machine, as JSON. The keys are a stable interface: docs/http_api.md.
// A key that the status of a directory has too means the same there, so that scripts and `lockstep` can read both.
#pragma once

#include <lockstep/cluster/http/members_json.hpp>
#include <lockstep/cluster/node/cluster_metrics.hpp>
#include <lockstep/cluster/node/cluster_overview.hpp>

#include <algorithm>
#include <string>
#include <utility>

namespace lockstep::detail {

/// What the node lacks to be healthy, as the end of the sentence "this node waits for …". Empty if nothing.
inline std::string health_waits_for(const cluster_status& s) {
    return s.waiting_for.empty() && s.leader == no_node ? "a leader" : s.waiting_for;
}

/// The same for being ready, which means that another member may be stopped next.
inline std::string readiness_waits_for(const cluster_status& s, const cluster_overview& all) {
    if (std::string awaited = health_waits_for(s); !awaited.empty()) return awaited;
    return s.caught_up ? all.awaited_role : "the entries that it has missed";
}

inline const char* state_text(const cluster_status& s, const cluster_overview& all) {
    if (!health_waits_for(s).empty()) return "waiting";
    if (!s.caught_up) return "starting";
    return all.awaited_role.empty() ? "ready" : "following";
}

inline boost::json::array peers_json(const cluster_status& s, const cluster_overview& all) {
    boost::json::array peers;
    for (const peer_link& peer : all.peers) {
        boost::json::object fields{{"id", peer.id.value},
                                   {"address", json_text(peer.address)},
                                   {"connected", peer.connected},
                                   {"reachable", peer.connected && peer.why_unreachable.empty()},
                                   {"why_unreachable", json_text(peer.why_unreachable)},
                                   {"silent_ms", milliseconds(peer.silent)},
                                   {"lag", nullptr}};
        const auto member = std::ranges::find(s.members, peer.id, &member_info::id);
        if (s.leader == s.id && member != s.members.end()) fields["lag"] = member->lag;
        peers.emplace_back(std::move(fields));
    }
    return peers;
}

inline std::string machine_status_json(const cluster_metrics& m, const cluster_overview& all) {
    const cluster_status& s = m.status;
    boost::json::object out{
        {"id", s.id.value},
        {"replicates", "state_machine"},
        {"role", all.role},
        {"state", state_text(s, all)},
        {"waiting_for", json_text(readiness_waits_for(s, all))},
        {"term", s.term.value},
        {"leader", s.leader.value},
        {"preferred_leader", s.preferred_leader.value},
        {"commit", s.commit.value},
        {"applied", s.applied.value},
        {"snapshot", s.snapshot.value},
        {"log_end", boost::json::object{{"index", s.log_end.index.value}, {"term", s.log_end.term.value}}},
        {"log_bytes", m.log_bytes},
        {"version", s.version},
        {"diverged", s.diverged.value},
        {"peers", peers_json(s, all)},
        {"members", to_json_array(all.members.list)},
        {"encrypted", all.members.encrypted},
        {"may_fail", all.members.may_fail},
    };
    if (m.group) out["group"] = m.group->value;
    return boost::json::serialize(out);
}

}  // namespace lockstep::detail
