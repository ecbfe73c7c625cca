// What a node that replicates a user's machine counts and measures, and the same as text for Prometheus. The names in
// that text are a stable interface: see metrics_text().
#pragma once

#include <lockstep/base/duration_histogram.hpp>
#include <lockstep/base/metrics_writer.hpp>
#include <lockstep/cluster/node/cluster_status.hpp>
#include <lockstep/version.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace lockstep {

/// Counters begin at 0 with each start. The calls are this node's commands and reads, without its waits.
struct cluster_metrics {
    std::uint64_t commands_applied = 0;  ///< calls of apply(), including those that a start replays
    std::uint64_t calls_failed = 0;      ///< ended with an error other than errc::outcome_unknown
    std::uint64_t calls_unknown = 0;     ///< ended with errc::outcome_unknown
    std::uint64_t calls_pending = 0;
    std::uint64_t leader_changes = 0;    ///< times that this node learned of a leader
    std::uint64_t log_bytes = 0;         ///< disk use of the log
    std::uint64_t snapshot_bytes = 0;    ///< size of the newest snapshot
    duration_histogram commit_time{};    ///< from the call of a command on this node to its answer
    duration_histogram apply_time{};     ///< of each batch of log entries
    duration_histogram log_sync_time{};  ///< until a write to the log is durable
    cluster_status status{};
    std::optional<group_id> group{};  ///< set on a group_host; the text has it as a label
    std::uint64_t waits_pending = 0;  ///< calls of async_wait() and async_follow()
    /// With the option `certificates`: the time until the certificate in use, or an issuer, ends. Then it is negative.
    std::optional<std::chrono::seconds> certificate_expiry{};
};

namespace detail {

inline void write_status(metrics_writer& out, const cluster_status& s) {
    out.gauge("has_leader", "Whether this node knows a leader.", s.leader != no_node);
    out.gauge("is_leader", "Whether this node leads.", s.leader != no_node && s.leader == s.id);
    out.gauge("term", "The Raft term.", s.term.value);
    out.gauge("commit_index", "The last log index known to be committed.", s.commit.value);
    out.gauge("applied_index", "The last log index that this node has applied.", s.applied.value);
    out.gauge("diverged", "Whether the state of another member has differed.", s.diverged != log_index{});
    out.counter("snapshots_installed_total", "Snapshots taken from another node.", s.installs);
    out.begin("gauge", "peer_connected", "Whether this node has a connection to the peer.");
    for (const member_info& m : s.members)
        if (m.id != s.id) out.sample("peer", std::to_string(m.id.value), m.reachable);
    out.begin("gauge", "peer_lag_entries", "On the leader: log entries that the peer has not acknowledged.");
    for (const member_info& m : s.members)
        if (m.id != s.id && s.leader == s.id) out.sample("peer", std::to_string(m.id.value), m.lag);
}

inline void write_library_version(metrics_writer& out) {
    out.begin("gauge", "build_info", "Always 1. The label has the version of the library.");
    out.sample("version", library_version, 1u);
}

inline void write_certificate_expiry(metrics_writer& out, const std::optional<std::chrono::seconds>& left) {
    if (left) out.gauge("certificate_expiry_seconds", "Time until the certificate or one of its issuers ends.", *left);
}

inline void write_member(metrics_writer& out, const cluster_metrics& m) {
    if (m.group) out.label_all("group", std::to_string(m.group->value));
    write_status(out, m.status);
    out.counter("commands_total", "Applied commands.", m.commands_applied);
    out.counter("calls_failed_total", "Commands and reads that failed without an effect.", m.calls_failed);
    out.counter("calls_unknown_total", "Commands whose outcome is unknown.", m.calls_unknown);
    out.gauge("calls_pending", "Commands and reads that have not ended.", m.calls_pending);
    out.gauge("waits_pending", "Calls of async_wait and async_follow that have not ended.", m.waits_pending);
    out.counter("leader_changes_total", "Times that this node learned of a leader.", m.leader_changes);
    out.gauge("log_bytes", "Disk use of the Raft log.", m.log_bytes);
    out.gauge("snapshot_bytes", "Size of the newest snapshot.", m.snapshot_bytes);
    out.histogram("commit_duration_seconds", "Time from the call of a command to its answer.", m.commit_time);
    out.histogram("apply_duration_seconds", "Time to apply one batch of log entries.", m.apply_time);
    out.histogram("log_sync_duration_seconds", "Time until a write to the Raft log is durable.", m.log_sync_time);
}

}  // namespace detail

/// The metrics as text for Prometheus. Serve it as `text/plain; version=0.0.4`. Each name begins with `lockstep_`.
///
/// The counters are `commands_total`, `calls_failed_total`, `calls_unknown_total`, `leader_changes_total` and
/// `snapshots_installed_total`. The histograms are `commit_duration_seconds`, `apply_duration_seconds` and
/// `log_sync_duration_seconds`. The gauges are `calls_pending`, `waits_pending`, `log_bytes`, `snapshot_bytes`, `has_leader`,
/// `is_leader`, `term`, `commit_index`, `applied_index`, `diverged`, `peer_connected`, `peer_lag_entries` and
/// `build_info`. A node with certificates also has `certificate_expiry_seconds`.
inline std::string metrics_text(const cluster_metrics& m) {
    detail::metrics_writer out;
    detail::write_library_version(out);
    detail::write_member(out, m);
    detail::write_certificate_expiry(out, m.certificate_expiry);
    return out.take();
}

}  // namespace lockstep
