#include "machine_text.hpp"

#include "../printable.hpp"

namespace program {
namespace {

using namespace view;

/// Only the leader knows a peer's lag.
std::string machine_peer_text(const cluster& all, const object& peer, wall_time now) {
    if (standing_of(peer) == standing::unreachable || has(peer, "lag", boost::json::kind::null))
        return line_of(all, peer, now);
    const std::uint64_t lag = number_of(peer, "lag");
    return lag == 0 ? "up to date" : "lacks " + counted(lag, "entry", "entries");
}

}  // namespace

bool replicates_machine(const object& status) { return reason_of(status, "replicates") == "state_machine"; }

std::string machine_summary(const cluster& all) {
    const std::string waits = name_of(all.status) + " waits for " + text_of(all.status, "waiting_for");
    const std::size_t reachable = all.reachable();
    const std::string reach = std::to_string(reachable) + " of " + counted(all.size(), "member", "members") +
                              (reachable == 1 ? " is" : " are") + " reachable";
    if (all.works())
        return "Working: node " + text_of(all.status, "leader") + " leads, and " + reach + lost_votes_text(all);
    if (all.is(lockstep::node_state::starting)) return "Starting: " + waits;
    if (!all.has_leader() && all.distant_leader() != 0)
        return "Not working: " + name_of(all.status) + " does not reach the leader, node " +
               std::to_string(all.distant_leader());
    return "Not working: " + waits + (all.members.empty() || reachable == all.size() ? "" : ", and only " + reach);
}

std::map<std::uint64_t, node_line> lines_of_nodes(const cluster& all, wall_time now) {
    if (!replicates_machine(all.status)) return progress_of_nodes(all, now);
    const node_line own = reason_of(all.status, "waiting_for").empty()
                              ? node_line{standing::in_step, "up to date"}
                              : node_line{standing::waiting, waits_text(all.status, now)};
    std::map<std::uint64_t, node_line> lines{{number_of(all.status, "id"), own}};
    for (const auto* peer : all.peers)
        lines[number_of(*peer, "id")] = {standing_of(*peer), machine_peer_text(all, *peer, now)};
    return lines;
}

std::string machine_log_text(const object& status) {
    const object& end = group_of(status, "log_end");
    return "This is " + name_of(status) + ". Its log ends at entry " + text_of(end, "index") + " of term " +
           text_of(end, "term") + ", and is applied up to entry " + text_of(status, "applied") + ".\n";
}

}  // namespace program
