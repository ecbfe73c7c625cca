// What a host of groups counts and measures, and the same as text for Prometheus. The names in that text are a stable
// interface: docs/groups.md.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/metrics_writer.hpp>
#include <lockstep/cluster/node/cluster_metrics.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace lockstep {

/// All values are of one moment. Counters begin at 0 with each start.
struct host_metrics {
    std::uint64_t log_bytes = 0;       ///< disk use of the log that the groups share
    std::uint64_t log_live_bytes = 0;  ///< the records in it that a group still needs, whether it runs or not
    std::uint64_t bytes_sent = 0;      ///< to other hosts
    std::uint64_t bytes_received = 0;
    std::uint64_t starts_waiting = 0;                          ///< groups that wait because of `starts_max`
    std::uint64_t catch_ups_waiting = 0;                       ///< groups that wait because of `catch_ups_max`
    std::map<node_id, bool> connected{};                       ///< for each other listed host
    std::map<group_id, bool> running{};                        ///< for each group that is in the log, starts or runs
    std::vector<cluster_metrics> groups{};                     ///< of those that run, in ascending order
    std::optional<std::chrono::seconds> certificate_expiry{};  ///< as in cluster_metrics
};

/// Serve it as `text/plain; version=0.0.4`.
inline std::string metrics_text(const host_metrics& m) {
    detail::metrics_writer out;
    detail::write_library_version(out);
    out.gauge("host_log_bytes", "Disk use of the log that the groups share.", m.log_bytes);
    out.gauge("host_log_live_bytes", "Size of the records in that log that a group still needs.", m.log_live_bytes);
    out.counter("host_sent_bytes_total", "Bytes sent to other hosts.", m.bytes_sent);
    out.counter("host_received_bytes_total", "Bytes received from other hosts.", m.bytes_received);
    out.gauge("host_starts_waiting", "Groups that wait for their turn to start.", m.starts_waiting);
    out.gauge("host_catch_ups_waiting", "Groups that wait for their turn to fetch a snapshot.", m.catch_ups_waiting);
    detail::write_certificate_expiry(out, m.certificate_expiry);
    out.begin("gauge", "host_connected", "Whether this host has a connection to the other host.");
    for (const auto& [host, is_connected] : m.connected) out.sample("host", std::to_string(host.value), is_connected);
    out.begin("gauge", "group_running", "Whether the group runs on this host.");
    for (const auto& [group, runs] : m.running) out.sample("group", std::to_string(group.value), runs);
    for (const cluster_metrics& group : m.groups) detail::write_member(out, group);
    return out.take();
}

}  // namespace lockstep
