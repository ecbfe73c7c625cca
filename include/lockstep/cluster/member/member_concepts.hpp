// What a part may need of its `Member`. lockstep::member models all these concepts, and describes each function.
//
// A part asserts the concepts for its own calls in its constructor. A constraint on the template would be checked too
// early: a member that holds the part as a field is still an incomplete type there.
#pragma once

#include <lockstep/base/duration_histogram.hpp>
#include <lockstep/cluster/codec/envelope.hpp>
#include <lockstep/cluster/member/member_options.hpp>
#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/raft/core.hpp>

#include <concepts>
#include <cstddef>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {
class membership;
}  // namespace lockstep

namespace lockstep::detail {

/// Says which member this is, takes reports, and schedules turns. All concepts below include it.
template <class M>
concept basic_member = requires(M& m, std::string text) {
    { m.id() } -> std::same_as<node_id>;
    { m.kind() } -> std::same_as<member_kind>;
    { m.options() } -> std::convertible_to<member_options>;
    m.observe(report::level::info, text);
    m.turn_soon();
};

/// Lets a part take a step of the start, refuse the start, or stop the node. `life()` is like a member_life.
template <class M>
concept offers_life_cycle = basic_member<M> && requires(M& m, std::string text, void (*done)()) {
    m.open_log(log_position{}, done);
    m.life().refuse_start(start_result{});
    m.life().fail(text, error_code{});
    m.life().fail_with(start_result{});
    m.life().fail_writing(text, error_code{});
    m.life().fail_writing_log(storage_error{});
    { m.life().stopped() } -> std::same_as<bool>;
};

/// Shows the consensus core, and passes inputs to it.
template <class M>
concept offers_core = basic_member<M> && requires(M& m, raft::input_value input, void (*done)(bool, log_index)) {
    { m.core() } -> std::same_as<const raft::core*>;
    { m.is_leader() } -> std::same_as<bool>;
    { m.leader() } -> std::same_as<node_id>;
    { m.current_term() } -> std::same_as<term>;
    { m.progress_of(node_id{}) } -> std::same_as<const raft::progress*>;
    { m.gives_snapshot_to(node_id{}) } -> std::same_as<bool>;
    m.step(std::move(input));
    m.yield_leadership();
    m.propose(std::vector<shared_bytes>{});
    m.are_settled();
    m.read_barrier(done);
};

/// Lets a part read the log. `log()` is like a member_log.
template <class M>
concept offers_log = basic_member<M> && requires(M& m, log_index index, void (*done)(std::vector<raft::entry>)) {
    { m.log().base_index() } -> std::same_as<log_index>;
    { m.log().applied_index() } -> std::same_as<log_index>;
    { m.log().commit_index() } -> std::same_as<log_index>;
    { m.log().durable_index() } -> std::same_as<log_index>;
    { m.log().stored_index() } -> std::same_as<log_index>;
    { m.log().last_index() } -> std::same_as<log_index>;
    { m.log().had(log_position{}) } -> std::same_as<bool>;
    { m.log().bytes() } -> std::same_as<std::uint64_t>;
    { m.log().sync_durations() } -> std::same_as<duration_histogram>;
    m.log().read(index, index, std::size_t{}, done);
};

/// Knows the other members, and sends to them. `members()` is like a membership, and `links()` like a member_links.
template <class M>
concept offers_peers = basic_member<M> && requires(M& m, node_id peer, const envelope_body& message, channel on) {
    m.send(peer, message, on);
    { m.relies_on_witness() } -> std::same_as<bool>;
    { m.members().data_peers() } -> std::same_as<std::set<node_id>>;
    { m.members().peers_of(member_kind{}) } -> std::convertible_to<std::set<node_id>>;
    { m.members().is_quorum(std::set<node_id>{}) } -> std::same_as<bool>;
    { m.links().is_connected(peer) } -> std::same_as<bool>;
    { m.links().round_trip(peer) } -> std::same_as<duration>;
    { m.links().arriving_at(peer, on) } -> std::same_as<time_point>;
};

/// Also shows the whole membership, and the state of each connection.
template <class M>
concept offers_membership = offers_peers<M> && requires(M& m, node_id peer, bool beats) {
    { m.members() } -> std::same_as<const membership&>;
    { m.links().rests(peer) } -> std::same_as<bool>;
    { m.links().reachable() } -> std::same_as<std::set<node_id>>;
    { m.links().silence_of(peer) } -> std::same_as<duration>;
    { m.links().why_unreachable(peer, beats) } -> std::same_as<std::string>;
    { m.links().own_address() } -> std::same_as<std::string>;
    m.links().malformed_frames();
    m.links().transport();
};

/// Keeps this node's identity and other durable state, and knows their disk. `records()` is like a member_records.
template <class M>
concept offers_storage = basic_member<M> && requires(M& m, void (*done)(), void (*written)(error_code)) {
    m.write_identity(m.records().identity(), done);
    m.records().files();
    { m.records().is_writing_identity() } -> std::same_as<bool>;
    { m.records().waits_for_room() } -> std::same_as<bool>;
    m.verdict();
    m.write_verdict(digest_report{}, written);
    m.session_of(node_id{});
    m.log_storage();
    { m.disk().hangs() } -> std::same_as<bool>;
    { m.is_full() } -> std::same_as<bool>;
};

/// Changes the members, and what this node knows of them. `changes()` is like a member_changes.
template <class M>
concept offers_changes = basic_member<M> && requires(M& m, std::string address, readiness_query query) {
    M::can_change_members;
    M::can_have_keys;
    { M::is_address(address) } -> std::same_as<bool>;
    { m.listens() } -> std::same_as<bool>;
    { m.may_store_configurations() } -> std::same_as<bool>;
    { m.readiness(query) } -> std::same_as<readiness_report>;
    m.changes();
    m.set_address(node_id{}, address);
    m.worked();
};

/// Tells how this member and its peers are doing, through its member_condition, peer_standings and divergence_checks.
template <class M>
concept offers_monitors = basic_member<M> && requires(M& m) {
    { m.condition().waiting_for() } -> std::same_as<std::string>;
    { m.condition().without_majority() } -> std::same_as<std::string>;
    { m.condition().why_unreachable(node_id{}) } -> std::same_as<std::string>;
    m.standings().of(node_id{});
    m.divergence();
    m.status_of_members();
};

}  // namespace lockstep::detail
