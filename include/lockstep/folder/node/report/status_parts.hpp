// Fills the status of a node from its parts.
#pragma once

#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/member/members_report.hpp>
#include <lockstep/cluster/member/start/new_cluster.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/concepts/watcher.hpp>
#include <lockstep/folder/node/report/peer_disks.hpp>
#include <lockstep/folder/node/status.hpp>
#include <lockstep/folder/tree/locks.hpp>
#include <lockstep/raft/core.hpp>

#include <string>
#include <vector>

namespace lockstep {

template <class Member>
peer_status status_of_peer(const Member& member, const peer_address& peer, const peer_disks& disks, time_point now) {
    static_assert(detail::offers_core<Member> && detail::offers_membership<Member> && detail::offers_monitors<Member>);
    const auto& transport = member.links().transport();
    peer_status s;
    s.id = peer.node;
    s.kind = member.members().kind_of(peer.node);
    s.address = peer.address;
    s.connected = transport.is_connected(peer.node, channel::control);
    s.queued_bytes =
        transport.queued_bytes(peer.node, channel::control) + transport.queued_bytes(peer.node, channel::bulk);
    s.counts = member.members().counts(peer.node);
    s.lost_entries = member.divergence().lost_entries(peer.node);
    s.silent = member.links().silence_of(peer.node);
    s.why_unreachable = member.condition().why_unreachable(peer.node);
    s.round_trip = member.links().round_trip(peer.node);
    s.synced = disks.synced(peer.node).value_or(log_index{});
    s.behind = disks.behind(peer.node, now);
    s.unwritable = disks.unwritable(peer.node);
    s.waiting_for = disks.waiting_for(peer.node);
    s.blocked = disks.blocked(peer.node, now);
    if (const raft::progress* known = member.progress_of(peer.node)) s.match = known->match;
    return s;
}

template <class Member>
node_status status_of_member(const Member& member, const peer_disks& disks, time_point now) {
    static_assert(detail::offers_core<Member> && detail::offers_log<Member> && detail::offers_membership<Member> &&
                  detail::offers_monitors<Member>);
    node_status s;
    s.id = member.id();
    s.kind = member.kind();
    s.role = role_text(member.core());
    if (member.core()) s.term = member.core()->current_term();
    s.leader = member.leader();
    s.commit = member.log().commit_index();
    s.applied = member.log().applied_index();
    s.members = member.status_of_members();
    for (const peer_address& peer : observable_peers(member))
        s.peers.push_back(status_of_peer(member, peer, disks, now));
    const transport_counters net = member.links().transport().counters();
    s.bytes_sent = net.bytes_sent;
    s.bytes_received = net.bytes_received;
    s.malformed_frames = member.links().malformed_frames();
    s.log_bytes = member.log().bytes();
    s.log_sync_durations = member.log().sync_durations();
    return s;
}

inline void fill_status(node_status& s, const watcher_counters& watch) {
    s.overflows = watch.overflows;
    s.watches = watch.watches;
    s.polling = watch.polling;
}

template <class Tree>
void add_received_files(node_status& s, const Tree& tree) {
    constexpr std::size_t files_max = 16;
    auto paths = tree.gate().awaited_paths(files_max);
    for (const auto& fetch : tree.exchange().progress(files_max))
        s.add_transfer(transfer_kind::receiving, {.path = paths[fetch.manifest],
                                                  .bytes = fetch.bytes,
                                                  .done = fetch.arrived,
                                                  .arrived = fetch.arrived,
                                                  .content = transfer_status::content_of(fetch.manifest),
                                                  .source = fetch.source});
}

/// `Tree` is a replicated_tree.
template <class Tree>
void fill_status(node_status& s, const Tree& tree) {
    s.files = tree.shown().files();
    s.bytes = s.tree_bytes = tree.shown().bytes();
    for (const std::string& path : tree.part().tops()) s.only.push_back({path, tree.shown().resolve(path).has_value()});
    s.snapshot = tree.newest_snapshot();
    const auto counts = tree.count();
    s.compactions = counts.compactions;
    s.installs = counts.installs;
    s.collections = counts.collections;
    s.chunk_bytes = tree.chunks().status().bytes;
    const auto past = tree.history().range();
    s.warnings = tree.history().warnings();
    s.history_bytes = past.bytes;
    s.history_oldest_ms = past.oldest_time_ms;
    s.fetching = tree.exchange().bytes_missing();
    add_received_files(s, tree);
    folder::for_each_queue(tree.committed().locks(), [&s](folder::lock_requests queue) {
        const folder::lock_request& holder = queue.front();
        s.locks.push_back({holder.name, holder.id.session.node, fence_of(holder.fence, s.term), queue.size() - 1});
    });
}

}  // namespace lockstep
