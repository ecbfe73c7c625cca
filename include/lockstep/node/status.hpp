// The status of a node, as it reports it.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/mirror/status.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace lockstep {

struct peer_status {
    node_id id;
    std::string address;
    bool connected = false;
    bool counts = true;         ///< false if the peer uses another disk than the founding record lists
    bool lost_entries = false;  ///< on a leader: the peer lacks entries that it had acknowledged
    log_index match;            ///< on a leader: index up to which the peer's log is known to be durable
    std::size_t queued_bytes = 0;
    /// The peer's disk holds everything up to this index, by its last answer to ask_peers(); 0: unknown.
    log_index synced;
    duration behind{};        ///< how long its disk has lacked committed changes; 0 if it lacks none
    duration silent{};        ///< time since this node last received something from the peer
    std::string unwritable;   ///< a path that the peer cannot write, and the reason; empty if there is none
    std::string waiting_for;  ///< what the peer waits for, such as its directory; empty if it works
};

/// A file that two nodes edited at the same time. The later edit was kept under another name.
struct conflict_copy {
    std::string path;
    node_id node;     ///< the node that made the later edit
    log_index index;  ///< log index of the later edit
    duration age{};
};

struct node_status : mirror_status {
    node_id id;
    std::string role;         ///< leader, follower, candidate
    std::string state;        ///< starting, waiting, following, ready, root_missing, disk_full, disk_failing,
                              ///< too_many_open_files, stopped
    std::string waiting_for;  ///< as text; empty if the node waits for nothing
    lockstep::term term;
    node_id leader;
    log_index commit;
    log_index applied;
    log_index synced;   ///< this node's disk holds everything up to this index
    duration behind{};  ///< how long this disk has lacked committed changes; 0 if it lacks none
    std::uint64_t files = 0;
    std::uint64_t bytes = 0;
    std::vector<peer_status> peers;

    // counters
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
    std::uint64_t compactions = 0;  ///< how often the log was cut behind a new snapshot
    std::uint64_t installs = 0;     ///< how often a snapshot of another node was installed
    std::uint64_t collections = 0;  ///< how often unneeded chunks were removed
    std::uint64_t fetching = 0;     ///< bytes of chunks to be fetched from other nodes
    std::uint64_t chunk_bytes = 0;  ///< size of the chunk store on disk
    std::uint64_t tree_bytes = 0;   ///< total size of the files in the replicated directory, once it is complete
    /// Conflict copies of the last day, the newest first, until they are renamed or removed.
    std::vector<conflict_copy> conflict_copies;

    /// Whether the node reads and writes its directory.
    bool works() const { return state == "ready" || state == "following"; }
};

}  // namespace lockstep
