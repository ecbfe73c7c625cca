// Options and limits of a member that replicates a state machine.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/raft/options.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace lockstep {

struct replicated_options {
    /// `no_node` takes the id from `directory`. A new one founds a cluster with keys, or joins one by `join`.
    node_id id;
    std::string directory;            ///< holds the Raft log and identity file; one per member; must exist
    std::string listen;               ///< "host:port"
    std::vector<peer_address> peers;  ///< the other members, at most 8
    group_id group{2};                ///< tags messages; the same on all members; 1 is reserved for folder_node
    raft::options raft;

    duration resend_after = std::chrono::milliseconds(1500);  ///< time before uncommitted commands are resent
    /// Interval of periodic work: querying peers while the cluster forms, and retrying read barriers.
    duration formation_interval = std::chrono::milliseconds(200);
    std::size_t command_bytes_max = 16 << 20;   ///< maximum size of one command
    std::size_t proposals_max = 4096;           ///< limit on commands proposed but not yet applied
    std::size_t proposal_bytes_max = 32 << 20;  ///< limit on bytes not yet applied; a lone command may exceed it
    std::size_t reads_max = 4096;               ///< limit on pending read barriers
    std::uint64_t digest_interval = 1024;       ///< log entries between checks that the members' states agree
    /// Declares that a moved or restored `directory` is up to date, so that the member keeps its vote. Set it only
    /// if no other member has newer state. It does nothing if the last start had it too.
    bool state_moved = false;

    // For a cluster with keys. There, an empty `listen` runs a cluster of one member without a port.
    std::string advertise{};  ///< the address at which the other members reach this one; if empty: `listen`
    std::string join{};       ///< an invitation from replicated::invite(); may stay set at later starts
    duration invitation_lifetime = std::chrono::hours(1);

    /// In place of `peers`: all founders, the same list on every node. It counts only for an empty `directory`. A node
    /// that it omits waits to be added.
    std::vector<peer_address> founders{};
    /// A name for a new cluster, which this node founds alone with everything that `directory` holds. For backups, and
    /// after a lost majority. It may stay set: it does nothing in the cluster that was founded under this name.
    std::string found_anew{};
};

}  // namespace lockstep
