// Options and limits of a host of many groups, and the defaults for its groups.
#pragma once

#include <lockstep/cluster/node/cluster_options.hpp>

#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

namespace lockstep {

struct group_host_options {
    static constexpr std::size_t hosts_max = 256;
    static constexpr std::size_t threads_max = 1024;  ///< of each kind

    node_id id{};             ///< of the host; its groups have ids of their own
    std::string directory{};  ///< holds the log and all groups; created if it is missing
    std::string listen{};     ///< "host:port"; may be empty for a host that runs alone
    /// The hosts that this one talks to. It may list itself. With tls_policies, only hosts with a key are linked,
    /// unless `certificates` is set.
    std::vector<peer_address> hosts{};
    std::size_t machine_threads = 4;   ///< so many machines work at once
    std::size_t snapshot_threads = 4;  ///< so many snapshots and checkpoints are saved or loaded at once
    std::size_t groups_max = 1024;     ///< limit on the groups that run
    std::size_t starts_max = 16;       ///< so many groups open their state at once; the others wait
    std::size_t catch_ups_max = 8;     ///< so many groups fetch a snapshot at once; the others wait
    certificate_files certificates{};  ///< as in cluster_options; they take the place of the hosts' keys
    bool insecure = false;             ///< as in cluster_options
};

struct stored_group {
    group_id group;
    node_id member;  ///< the `id` to start it with; no_node if its directory is lost or damaged
    friend bool operator==(const stored_group&, const stored_group&) = default;
};

/// Slow timers and small buffers, so that a thousand groups fit on a host. Set `id`, `founders` and `may_found`.
inline cluster_options group_options() {
    constexpr std::size_t mib = 1 << 20;
    cluster_options o;
    o.may_found = false;
    o.founding_wait = duration::zero();
    o.log_bytes_max = 4 * mib;
    o.log_tail_bytes = mib;
    o.raft.heartbeat_interval = std::chrono::milliseconds(500);
    o.raft.election_timeout_min = std::chrono::seconds(2);
    o.raft.election_timeout_max = std::chrono::seconds(4);
    o.raft.append_bytes_max = mib / 4;
    o.raft.inflight_bytes_max = mib;
    o.raft.uncommitted_bytes_max = 4 * mib;
    o.raft.window_bytes_max = mib;
    o.raft.apply_bytes_max = mib;
    o.raft.persist_bytes_max = mib;
    return o;
}

}  // namespace lockstep
