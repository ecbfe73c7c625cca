// Options and limits of a node that replicates a user's machine.
#pragma once

#include <lockstep/base/certificate_files.hpp>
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

struct cluster_options {
    /// Not 0, except in a cluster with keys. There, leave it 0: the id comes from `directory`, or from the inviter.
    node_id id{};
    std::string
        directory{};       ///< holds the log, the snapshot and a machine on disk; one for each node; created if missing
    std::string listen{};  ///< "host:port"; may be empty for a node that runs alone
    /// The first members, at most 9; the same list on every node. Its ids count until the node has joined its cluster.
    /// A node that it omits waits to be added. If the list is empty, this node founds a cluster alone.
    std::vector<peer_address> founders{};
    duration timeout = std::chrono::seconds(10);  ///< of a call that omits its `within`; duration::max() is none
    /// The size of the log at which a snapshot is saved. It waits until the log is as large as the last snapshot.
    std::uint64_t log_bytes_max = 64 << 20;
    /// The bytes of log that a snapshot leaves for slow followers; at most half of `log_bytes_max` counts.
    std::uint64_t log_tail_bytes = 16 << 20;
    std::size_t sessions_max = 4096;            ///< one more session ends the one that was unused for longest
    std::size_t command_bytes_max = 16 << 20;   ///< the size of one serialized command; at most 32 MiB
    std::size_t proposals_max = 4096;           ///< limit on pending commands of this node
    std::size_t proposal_bytes_max = 32 << 20;  ///< limit on their bytes; a lone command may exceed it
    std::size_t reads_max = 4096;               ///< limit on pending reads; see also `waits_max`
    /// Declares that a moved or restored `directory` is up to date, so that the node keeps its vote. Set it only
    /// if no other node has newer state. It does nothing if the last start had it too.
    bool state_moved = false;
    raft::options raft{};
    /// Makes this node the only member of a new cluster, with all that `directory` holds. The value is any name. Each
    /// name acts once, so the option may stay set. The start is refused if a majority of the former members answers,
    /// or if another one founds anew too. Former members that reach the new cluster stop.
    std::string found_anew{};

    // For a cluster with keys, which needs tls_policies.
    std::string advertise{};  ///< the address at which the other nodes reach this one; if empty: `listen`
    std::string join{};       ///< an invitation from async_invite(); may stay set at later starts
    duration invitation_lifetime = std::chrono::hours(1);  ///< how long this node's invitations are valid

    /// New addresses of members. Each is dialled in turn with the stored one, as a changed address in `founders` is.
    std::vector<peer_address> addresses{};
    /// With false, a founder refuses to start with an empty directory. Set it false once the cluster exists.
    bool may_found = true;
    /// A node first listens for this long before it founds a cluster, and founds none if a member dials it.
    duration founding_wait = std::chrono::seconds(3);
    /// How long async_stop() waits for the answers to commands that have left the node. It waits only while a leader or
    /// a majority is in reach. Unanswered commands end with errc::outcome_unknown.
    duration stop_timeout = std::chrono::seconds(5);
    /// The voter that should lead; the same on every node. Another leader hands over once that voter has kept up for
    /// 5 to 15 s. An id that names no voter has no effect.
    node_id preferred_leader{};
    /// With `found_anew`: the new cluster has the state at this index, and no client sessions. 0 keeps the whole log.
    /// The later entries move to a file in `directory`. Not for a machine on disk, or a group.
    log_index found_anew_at{};
    /// The limit on pending calls of async_wait() and async_follow(). With 0, it has the same value as `reads_max`.
    std::size_t waits_max = 0;
    /// Encrypts all links, and admits a peer only if its certificate names the host of its address. Needs tls_policies
    /// and an `id`. The files may be renewed while the node runs: see docs/certificates.md.
    certificate_files certificates{};
    /// Allows addresses other than loopback for links without certificates or keys. Whoever reaches the port can then
    /// pose as a member. A group ignores it, since its host has the links.
    bool insecure = false;
};

}  // namespace lockstep
