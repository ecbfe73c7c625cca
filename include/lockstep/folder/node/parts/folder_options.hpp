// Translates the options of a node into those of its parts.
#pragma once

#include <lockstep/cluster/member/member_options.hpp>
#include <lockstep/folder/mirror/local/options.hpp>
#include <lockstep/folder/node/options.hpp>
#include <lockstep/folder/rendezvous/settings.hpp>
#include <lockstep/folder/snapshot/replicated_tree.hpp>

#include <string>

namespace lockstep {

inline member_options member_options_of(const node_options& o) {
    member_options m;
    m.id = o.id;
    m.directory = state_path(o);
    m.listen = o.listen;
    m.has_names = !o.cluster.empty();
    m.advertise = m.has_names ? rendezvous::full_name(o.advertise, o.listen) : o.advertise;
    m.peers = o.peers;
    m.founders = o.founders;
    m.addresses = o.addresses;
    m.found_anew = o.found_anew;
    m.group = group_id{1};
    m.raft = o.raft;
    m.preferred_leader = o.preferred_leader;
    m.turn_interval = o.formation_interval;
    m.digest_interval = o.digest_interval;
    m.names = o.names;
    m.takes_all_kinds = true;
    m.reader = o.reader || !o.only.empty();  // any other kind would propose the missing files as removals
    m.take = o.take && o.cluster.empty();    // with names, the rendezvous makes the key
    m.rest_after = o.rest_after;
    m.upload_limit = o.upload_limit;
    m.disk_lanes.insert(m.disk_lanes.end(), {lane::scan, lane::large});
    return m;
}

inline replicated_tree_options tree_options_of(const node_options& o) {
    replicated_tree_options t;
    t.directory = state_path(o);
    t.store.pack_bytes = o.pack_bytes;
    t.store.group_bytes_max = o.store_group_bytes_max;
    t.store.reserve_bytes = o.reserve_bytes;
    t.cuts = o.cuts;
    t.piece_bytes = o.piece_bytes;
    t.cache_bytes = o.content_cache_bytes;
    t.pulls = o.pulls;
    t.history = o.history;
    t.root = o.directory;
    t.part = folder::tree_part(o.only);
    t.spares = {o.spares, o.spare_max, o.cuts, o.piece_bytes};
    t.compaction = {o.log_bytes_max, o.log_tail_bytes, o.retry_after, o.hurry_pause};
    t.collection = {o.collect_after_bytes, o.piece_bytes, o.collect_again_after, o.hurry_pause, o.collect_first_after};
    t.collection.unused_bytes_max = o.unused_bytes_max;
    return t;
}

inline mirror_options mirror_options_of(const node_options& o) {
    mirror_options m;
    m.settle = o.settle;
    m.racy = o.racy;
    m.unreadable = o.unreadable;
    m.rescan_interval = o.rescan_interval;
    m.barriers_search = o.barriers_search;
    m.open_file_interval = o.open_file_interval;
    m.open_file_rate = o.open_file_rate;
    m.changing_scans_max = o.unsettled_looks_max;
    m.kept_bytes_max = o.kept_bytes_max;
    m.kept_bytes_max_name = o.names.kept_bytes_max;
    m.kept_for = o.kept_for;
    m.inline_max = o.inline_max;
    m.proposals_max = o.proposals_max;
    m.proposal_bytes_max = o.proposal_bytes_max;
    m.cuts = o.cuts;
    m.piece_bytes = o.piece_bytes;
    m.large_files_at_once = o.large_files_at_once;
    m.batch_actions_max = o.batch_actions_max;
    m.batch_bytes_max = o.batch_bytes_max;
    m.retry_after = o.retry_after;
    if (o.owners == owner_matching::off) m.owners_name = o.names.owners;
    return m;
}

}  // namespace lockstep
