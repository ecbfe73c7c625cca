// The status of a node in the text format of Prometheus. The names are a stable interface: docs/operating/monitoring.md.
#pragma once

#include <lockstep/base/metrics_writer.hpp>
#include <lockstep/folder/node/status.hpp>
#include <lockstep/version.hpp>

#include <algorithm>
#include <chrono>
#include <string>
#include <string_view>

namespace lockstep {
namespace detail {

inline void write_progress(metrics_writer& out, const node_status& s) {
    out.begin("gauge", "build_info", "Always 1. The label has the version of the program.");
    out.sample("version", library_version, 1u);
    out.begin("gauge", "state", "1 for the state that the node is in.");
    for (const char* state : {"starting", "waiting", "following", "ready", "root_missing", "disk_full", "disk_failing",
                              "too_many_open_files", "stopped"})
        out.sample("state", state, s.state == state);
    out.gauge("has_leader", "Whether this node knows a leader.", s.leader != no_node);
    out.gauge("is_leader", "Whether this node leads.", s.role == "leader");
    out.gauge("term", "The Raft term.", s.term.value);
    out.gauge("commit_index", "The last log index known to be committed.", s.commit.value);
    out.gauge("applied_index", "The last log index that this node has applied.", s.applied.value);
    out.gauge("synced_index", "The log index up to which all edits are in this node's directory.", s.synced.value);
    out.gauge("behind_seconds", "How long this node's directory has lacked a committed edit.", s.behind);
}

inline void write_roles(metrics_writer& out, const node_status& s) {
    const auto role_of = [](const member_status& m) -> std::string_view {
        if (m.kind != member_kind::data) return to_string(m.kind);
        return m.voter ? "voter" : "learner";
    };
    const std::string roles[] = {"voter", "learner", "reader", "witness"};
    const auto& all = s.members.list;
    const auto self = std::ranges::find(all, s.id, &member_status::id);
    out.begin("gauge", "role", "1 for the role of this node.");
    for (const auto& role : roles) out.sample("role", role, self != all.end() && role_of(*self) == role);
    out.begin("gauge", "members", "Members of the cluster.");
    for (const auto& role : roles)
        out.sample("role", role, static_cast<std::uint64_t>(std::ranges::count(all, role, role_of)));
    out.gauge("on_one_disk", "Whether edits are on one disk only, because the witness stands in.", s.on_one_disk);
}

inline void write_peers(metrics_writer& out, const node_status& s) {
    const auto for_peers = [&](std::string_view name, std::string_view help, auto value_of) {
        out.begin("gauge", name, help);
        for (const peer_status& peer : s.peers) out.sample("peer", std::to_string(peer.id.value), value_of(peer));
    };
    for_peers("peer_connected", "Whether this node has a connection to the peer.",
              [](const peer_status& peer) { return peer.connected; });
    for_peers("peer_reachable", "Whether the peer is connected and answers.",
              [](const peer_status& peer) { return peer.connected && peer.why_unreachable.empty(); });
    for_peers("peer_behind_seconds", "How long the peer's directory has lacked a committed edit.",
              [](const peer_status& peer) { return peer.behind; });
}

inline void write_files(metrics_writer& out, const node_status& s) {
    out.gauge("files", "Regular files in the committed tree.", s.files);
    out.gauge("tree_bytes", "Size of the files in the committed tree.", s.tree_bytes);
    out.gauge("log_bytes", "Disk use of the Raft log.", s.log_bytes);
    out.gauge("chunk_bytes", "Disk use of the chunk store.", s.chunk_bytes);
    out.gauge("spare_bytes", "Size of the spare copies that count against the budget.", s.spare_bytes);
    if (s.spare_max) out.gauge("spare_max", "The budget for spare copies, in bytes.", *s.spare_max);
    out.gauge("thin_files", "Files that this node stores once.", s.thin_files);
    out.gauge("thin_bytes", "Size of the files that this node stores once.", s.thin_bytes);
    out.gauge("kept_bytes", "Disk use of replaced files that programs may have open.", s.kept_bytes);
    out.gauge("history_bytes", "Disk use of the history.", s.history_bytes);
    out.gauge("history_oldest_timestamp_seconds", "Unix time at which the history begins.",
              std::chrono::milliseconds(s.history_oldest_ms));
    out.gauge("conflict_copies", "Conflict copies of the last day that still exist.", s.conflict_copies.size());
    out.gauge("aside_files", "Local versions that this node keeps in .lockstep/aside.", s.aside.count);
    out.gauge("unverified_bytes", "Bytes that the check after a boot has still to read.", s.unverified_bytes);
    out.gauge("damaged_files", "Damaged files on this node that are not repaired yet.", s.damaged.count);
    out.begin("gauge", "problem_paths", "Paths on this node that need a person.");
    out.sample("kind", "held", s.held.count);
    out.sample("kind", "ignore_error", !s.ignore_error.empty());
    out.sample("kind", "left_over", s.left_over.count);
    out.sample("kind", "skipped", s.skipped.count);
    out.sample("kind", "unreadable", s.unreadable);
    out.sample("kind", "unwritable", s.unwritable.count);
}

inline void write_locks(metrics_writer& out, const node_status& s) {
    std::size_t waiters = 0;
    for (const lock_status& lock : s.locks) waiters += lock.waiters;
    out.gauge("locks_held", "Locks that are held in the cluster.", s.locks.size());
    out.gauge("lock_waiters", "Requests in the cluster that wait for a lock.", waiters);
}

inline void write_totals(metrics_writer& out, const node_status& s) {
    out.counter("commands_total", "Applied commands.", s.commands);
    out.counter("conflicts_total", "Applied commands that made a conflict copy.", s.conflicts);
    out.counter("damages_found_total", "Damaged files that were found on this node.", s.damages_found);
    out.counter("leader_changes_total", "Times that this node learned of a leader.", s.leader_changes);
    out.counter("snapshots_installed_total", "Snapshots taken from another node.", s.installs);
    out.counter("rescans_total", "Scans of the whole directory.", s.rescans);
    out.counter("sent_bytes_total", "Bytes sent to other nodes.", s.bytes_sent);
    out.counter("received_bytes_total", "Bytes received from other nodes.", s.bytes_received);
    out.histogram("commit_duration_seconds", "Time from proposing an edit of this node to applying it.",
                  s.commit_durations);
    out.histogram("log_sync_duration_seconds", "Time until a write to the Raft log is durable.", s.log_sync_durations);
}

}  // namespace detail

/// Serve it as `text/plain; version=0.0.4`. It names no file.
inline std::string metrics_text(const node_status& status) {
    detail::metrics_writer out;
    detail::write_progress(out, status);
    detail::write_roles(out, status);
    detail::write_peers(out, status);
    detail::write_files(out, status);
    detail::write_locks(out, status);
    detail::write_totals(out, status);
    return out.take();
}

}  // namespace lockstep
