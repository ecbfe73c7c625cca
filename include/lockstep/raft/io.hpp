// The inputs and outputs of a core, as plain values.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/raft/configuration.hpp>
#include <lockstep/raft/entry.hpp>
#include <lockstep/raft/message.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

namespace lockstep::raft {

enum class role : std::uint8_t { follower, pre_candidate, candidate, leader };

/// Consecutive entries with the same term, from `first` up to the next run.
struct term_run {
    log_index first;
    lockstep::term term;
    friend bool operator==(const term_run&, const term_run&) = default;
};

/// The state that a core starts from. The log can lack the snapshot's position if the process crashed after installing
/// a snapshot and before updating the log. The first output then clears the log and starts it after the snapshot.
///
/// With `configuration`, the members can change, and `voters` and `votes` are ignored. Without it they are fixed.
struct initial_state {
    node_id self;
    std::set<node_id> voters;
    bool votes = true;  ///< false: a follower that never votes, because its disk is not in the founding record
    hard_state hard;
    log_position base;           ///< the position before the first entry of the log
    std::vector<term_run> runs;  ///< terms of the durable entries after `base`, in ascending order
    log_index last_index;        ///< last index of the durable log; equals the base's index if there are no entries
    log_position snapshot;       ///< position of the snapshot that the applied state starts from; never before `base`
    std::uint64_t seed = 0;      ///< for random election timeouts

    disk_id disk{};  ///< this node's disk; the node is a voter only of configurations that list it
    /// The configuration in force at `snapshot`. It need not list this node, which may have joined later.
    std::optional<configuration_at> configuration{};
    /// The configuration entries of the log after `snapshot`, in ascending order.
    std::vector<configuration_at> later_configurations{};
    /// An entry that is known to be committed. If the log holds it, the core hands out all up to it without a leader.
    log_position committed{};
};

/// A snapshot to fetch, from `from` or from any other node that has it.
struct install_request {
    log_position at;
    node_id from;
    std::optional<configuration_at> configuration{};  ///< the one in force at `at`; empty if that is the founding one
    friend bool operator==(const install_request&, const install_request&) = default;
};

namespace input {
/// Commands to replicate. A follower forwards them to the leader.
struct propose {
    std::vector<shared_bytes> commands;
};
/// Requests a read index. The answer appears exactly once in output::reads.
struct read_barrier {
    std::uint64_t id = 0;
};
/// The persist_request with this ticket is durable.
struct persisted {
    std::uint64_t ticket = 0;
};
/// All entries up to `index` are applied.
struct applied {
    log_index index;
};
/// The answer to output::fetch; empty if the entries could not be read.
struct fetched {
    std::vector<entry> entries;
};
/// The connection to the peer broke, and messages to it may be lost.
struct peer_unreachable {
    node_id peer;
};
/// The peer's process has probably ended. If it was the leader, this node asks for pre-votes at once, and grants them.
/// A false report is harmless: an election needs a majority that has lost the leader. Ignored with leases.
struct peer_gone {
    node_id peer;
};
/// Decides whether the peer counts in quorums. A peer that does not count still receives entries. `another_disk` means
/// that the peer has a new state directory, so its earlier acknowledgements are void.
///
/// If the members can change, step this before the messages of each connection, also for a node that is no member yet.
struct peer_standing {
    node_id peer;
    bool counts = true;  ///< used only if the members are fixed
    bool another_disk = false;
    disk_id disk{};  ///< used only if they can change: the peer counts while the configuration lists this disk
};
/// A snapshot of the applied state at `index` is durable. Entries up to `keep_from`, which is at most `index`, can be
/// deleted; later ones are kept for slow followers.
struct snapshot_saved {
    log_index index;
    log_index keep_from;
};
/// A fetched snapshot has replaced the applied state, durably and atomically. Precondition: it was requested by an
/// output::install, and the caller had not applied any entry after it.
struct snapshot_installed {
    log_position at;
    std::optional<configuration_at> configuration{};  ///< from the install_request
};
/// The snapshot could not be fetched. The core requests it again when the leader offers it again.
struct install_failed {
    install_request what;
};
/// Steps down from leadership, and waits longer than the other nodes before the next candidacy.
struct yield_leadership {};
/// Starts a change to `next`, which is not joint. If the voters differ, the core writes the joint configuration, and
/// later the one that ends it. Ignored unless core::may_change_configuration() holds and begin_change() allows the
/// step. A joint configuration cannot be taken back, so new voters should have caught up with the log.
struct change_configuration {
    configuration next;
};
/// Hands leadership to the voter `to`. Ignored on other nodes than the leader, and during another transfer. The leader
/// holds proposals back, and appends them if it still leads after the shortest election time-out. It has no lease for the rest
/// of its term.
struct transfer_leadership {
    node_id to;
};
/// The longest round trip to a voter. The time-outs of elections, reads and transfers grow with it.
struct round_trip {
    duration longest{};
};
/// A part of a long message from this node has arrived. So the node is alive, though its next heartbeat or answer may
/// be late.
struct arriving {
    node_id from;
};
/// Whether the leader sends uncommitted entries to the witness, which then takes the place of a data voter. Each term
/// begins without that: a witness that is ahead of a data voter refuses to elect it. Both values are safe at any time.
struct rely_on_witness {
    bool relies = false;
};
/// The time returned by core::deadline() has been reached.
struct wake {};
}  // namespace input

using input_value = std::variant<message, input::propose, input::read_barrier, input::persisted, input::applied,
                                 input::fetched, input::peer_unreachable, input::peer_standing, input::snapshot_saved,
                                 input::snapshot_installed, input::install_failed, input::yield_leadership, input::wake,
                                 input::change_configuration, input::transfer_leadership, input::round_trip,
                                 input::arriving, input::rely_on_witness, input::peer_gone>;

/// One atomic durable write of hard state and entries. `entries` replace all entries from entries.front().index on. If
/// `begin_anew` is set, the whole log is cleared first and then starts after that position. Clearing the log and
/// writing the hard state is atomic; the entries may become durable later.
struct persist_request {
    std::uint64_t ticket = 0;
    hard_state hard;
    std::optional<log_position> begin_anew;
    std::vector<entry> entries;
    std::vector<message> send_durable;  ///< messages to send once the write is durable, before stepping `persisted`
};

struct read_result {
    std::uint64_t id = 0;
    bool ok = false;
    log_index index;  ///< the read may be answered once this index is applied
};

struct fetch_request {
    log_index from;
    log_index to;               ///< inclusive
    std::size_t bytes_max = 0;  ///< return a prefix of about this size, with at least one entry
};

struct role_changed {
    raft::role role;
    lockstep::term term;
};
/// `leader` is no_node if the leader is unknown.
struct leader_changed {
    node_id leader;
    lockstep::term term;
};
struct proposal_dropped {
    std::size_t commands = 0;
    std::string why;
};
using event = std::variant<role_changed, leader_changed, proposal_dropped>;

/// When a leader sends commit notices: the messages that only tell a follower of a new commit index.
enum class commit_notices : std::uint8_t {
    at_once,
    /// Not in an output that has entries to apply. Applying them may cause proposals, whose appends tell the index too.
    after_applying,
    later,  ///< not in this output, since a proposal is expected
};

/// Everything that the caller must do before the next step. Each item is returned once.
struct output {
    std::vector<message> send;               ///< send now
    std::optional<persist_request> persist;  ///< at most one is outstanding
    std::vector<entry> commit;  ///< entries to apply, in order, each once; all of them are durable on this node
    std::vector<read_result> reads;
    std::optional<fetch_request> fetch;  ///< at most one is outstanding
    /// Fetch and install this snapshot, then report the result. It replaces an earlier request. The core drops the
    /// request without notice if the log catches up with the snapshot first.
    std::optional<install_request> install;
    /// Entries up to this position are no longer needed. They are durable, and not part of a write in progress.
    std::optional<log_position> drop;
    std::vector<event> events;
    /// The newest or the committed configuration changed. `send` may have messages for new members.
    bool reconfigured = false;
    /// Commit notices were held back. Take another output soon, with commit_notices::at_once.
    bool notices_held = false;
};

}  // namespace lockstep::raft
