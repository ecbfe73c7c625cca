// The node status that folder_node::status() returns.
#pragma once

#include <lockstep/base/duration_histogram.hpp>
#include <lockstep/base/file_metadata.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/cluster/member/member_change.hpp>
#include <lockstep/folder/mirror/local/status.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace lockstep {

struct peer_status {
    node_id id;
    std::string address;
    bool connected = false;
    bool counts = true;         ///< whether the peer votes; false if its state directory was wiped or restored
    bool lost_entries = false;  ///< on a leader: the peer lacks log entries that it had acknowledged
    log_index match;            ///< on a leader: index up to which the peer's log is known to be durable
    std::size_t queued_bytes = 0;
    /// The log index up to which the peer has written all edits to its directory; 0: unknown. Updated by ask_peers().
    log_index synced;
    duration behind{};            ///< how long the peer's directory has lacked committed edits; 0 if up to date
    duration silent{};            ///< time since this node last received something from the peer
    std::string unwritable;       ///< a path that the peer cannot write, and the reason; empty if there is none
    std::string waiting_for;      ///< what keeps the peer from replicating, such as a missing directory; or empty
    duration blocked{};           ///< how long `waiting_for` has been set
    std::string why_unreachable;  ///< empty if the peer is reachable, and so barriers wait for it
    duration round_trip{};        ///< 0: unknown
    std::string machine{};        ///< its node_options::machine_name; empty until it has told that
    member_kind kind = member_kind::data;
};

/// A file that two nodes edited at the same time. The later edit was kept under another name.
struct conflict_copy {
    std::string path;
    node_id node;     ///< the node that made the later edit
    log_index index;  ///< log index of the later edit
    duration age{};
};

struct lock_status {
    std::string name;
    node_id node;  ///< of the holder
    std::uint64_t fence = 0;
    std::size_t waiters = 0;
};

/// One path of node_options::only.
struct part_status {
    std::string path;
    bool exists = false;  ///< in the cluster
};

/// `scanning` is the reading of new files that need not travel, or not yet.
enum class work_kind : std::uint8_t { receiving, sending, scanning };

inline const char* to_string(work_kind kind) {
    constexpr const char* names[] = {"receiving", "sending", "scanning"};
    return names[static_cast<std::size_t>(kind)];
}

/// Long work on all files together, such as a first copy.
struct work_status {
    work_kind kind = work_kind::receiving;
    std::optional<std::uint64_t> bytes{};  ///< the whole size; empty while the leader does not answer
    std::uint64_t done = 0;
    std::uint64_t rate = 0;  ///< in bytes a second; 0 if it is unknown or nothing moves
    std::optional<std::uint64_t> left_ms{};
};

enum class node_state : std::uint8_t {
    starting,
    waiting,
    following,
    ready,
    root_missing,
    disk_full,
    disk_failing,
    too_many_open_files,
    stopped
};

inline const char* to_string(node_state state) {
    constexpr const char* names[] = {"starting",  "waiting",      "following",           "ready",  "root_missing",
                                     "disk_full", "disk_failing", "too_many_open_files", "stopped"};
    return names[static_cast<std::size_t>(state)];
}

struct node_status : mirror_status {
    node_id id;
    std::string role;         ///< leader, follower, candidate
    std::string state;        ///< to_string(state_kind)
    std::string waiting_for;  ///< what keeps the node from replicating, such as "a leader"; or empty
    lockstep::term term;
    node_id leader;
    log_index commit;
    log_index applied;
    log_index synced;   ///< log index up to which all edits are written to this node's directory
    duration behind{};  ///< how long this node's directory has lacked committed edits; 0 if up to date
    std::uint64_t files = 0;
    std::uint64_t bytes = 0;
    std::vector<peer_status> peers;

    duration_histogram commit_durations{};    ///< of this node's edits, from proposed to applied
    duration_histogram log_sync_durations{};  ///< of appends to the Raft log, until they were durable

    // counters
    std::uint64_t leader_changes = 0;  ///< how often this node learned of a leader
    std::uint64_t bytes_sent = 0;
    std::uint64_t bytes_received = 0;
    std::uint64_t malformed_frames = 0;  ///< frames received that could not be decoded
    std::uint64_t commands = 0;          ///< applied commands
    std::uint64_t conflicts = 0;         ///< applied commands that created a conflict copy
    std::uint64_t overflows = 0;
    std::uint64_t watches = 0;
    bool polling = false;
    std::uint64_t log_bytes = 0;
    log_index snapshot;             ///< index of the newest snapshot; the log continues from there
    std::uint64_t compactions = 0;  ///< how often the Raft log was compacted
    std::uint64_t installs = 0;     ///< how often a snapshot of another node was installed
    std::uint64_t collections = 0;  ///< how often unneeded chunks were removed
    std::uint64_t fetching = 0;     ///< bytes of chunks to be fetched from other nodes
    std::uint64_t chunk_bytes = 0;  ///< size of the chunk store on disk
    std::uint64_t tree_bytes = 0;   ///< total size of all committed files, even if not yet written on this node
    /// Conflict copies of the last 24 hours that no user has renamed or removed, newest first.
    std::vector<conflict_copy> conflict_copies;
    /// How long the node has been waiting, or has had files that it cannot read or that are held. See ask_peers().
    duration blocked{};
    members_status members{};
    /// Records, and chunks that only the history keeps, as of the last collection.
    std::uint64_t history_bytes = 0;
    std::int64_t history_oldest_ms = 0;  ///< when the history begins, since the Unix epoch
    std::string machine{};               ///< node_options::machine_name
    node_state state_kind = node_state::starting;
    member_kind kind = member_kind::data;
    /// With two data voters and a witness: one of the two may lack committed edits, or takes no new ones.
    bool on_one_disk = false;
    std::vector<lock_status> locks{};          ///< of the whole cluster, in order of name
    std::uint64_t spare_bytes = 0;             ///< of the spares that count against the budget
    std::optional<std::uint64_t> spare_max{};  ///< the budget in force; empty if each file keeps its spare
    std::uint64_t thin_files = 0;              ///< files that this node stores once
    std::uint64_t thin_bytes = 0;
    named_paths damaged{};            ///< files that this disk has damaged, and that are not repaired yet
    std::uint64_t damages_found = 0;  ///< damaged files that were found since the start
    /// What a node that works() still needs before it can stand in for another, such as "its vote"; or empty.
    /// Updated by ask_peers().
    std::string stand_in_waits_for{};
    owner_matching owners = owner_matching::off;  ///< as in node_options, like the next
    bool xattrs = false;
    std::uint64_t unverified_bytes = 0;  ///< what the check after a boot has still to read
    std::uint64_t proposed_bytes = 0;    ///< size of the files of `proposals`
    bool stays_learner = false;          ///< an operator has chosen that this node never votes
    /// The edits on this disk that wait while there is no leader. Updated by ask_peers(), like the next.
    named_paths unsent{};
    std::vector<work_status> progress{};
    bool hide_conflicts = false;  ///< as in node_options
    /// Empty unless this is a reader with a part. `files`, `bytes` and `tree_bytes` then count only that part.
    std::vector<part_status> only{};

    void set_state(node_state to) {
        state_kind = to;
        state = to_string(to);
    }
    /// Whether the node reads and writes its directory.
    /// Reads the word, because a program that fills in a status for its admin_hooks may set only that.
    bool works() const { return state == to_string(node_state::ready) || state == to_string(node_state::following); }
    /// The answer of `/readyz`.
    bool can_stand_in() const { return works() && stand_in_waits_for.empty(); }
};

}  // namespace lockstep
