// The reasons for which a member's options or stored state refuse its start. No I/O.
#pragma once

#include <lockstep/cluster/member/member_options.hpp>
#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/cluster/member/roster.hpp>
#include <lockstep/cluster/member/start/membership.hpp>
#include <lockstep/cluster/member/start/new_cluster.hpp>
#include <lockstep/cluster/member/start/outdated_state.hpp>
#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/concepts/transport.hpp>

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep {

/// Whether a member can have this address. `Streams` may know more, in an optional static can_dial().
template <class Streams>
bool is_member_address(std::string_view address) {
    const auto is_visible = [](char c) { return c > ' ' && c <= '~'; };
    if (address.empty() || address.size() > raft::address_bytes_max || !std::ranges::all_of(address, is_visible))
        return false;
    if constexpr (requires { Streams::can_dial(address); }) return Streams::can_dial(address);
    else return true;
}

/// The text does not repeat the address, which may have any length and any bytes.
inline std::string bad_address_text(node_id node) {
    return "the address of " + node_text(node) + " is not a HOST:PORT that other nodes can reach";
}

/// Why no cluster can have these founders.
template <class Streams>
start_result check_founders(const std::vector<peer_address>& founders) {
    const auto wrong = [](const std::string& why) {
        return start_result{errc::invalid_argument, "the list of founders is wrong: " + why, start_option::peers};
    };
    if (founders.size() > raft::voters_max) return wrong("it has more than " + std::to_string(raft::voters_max));
    std::set<node_id> ids;
    std::set<std::string> addresses;
    for (const peer_address& founder : founders) {
        if (founder.node == no_node) return wrong("0 is no node id");
        if (!is_member_address<Streams>(founder.address)) return wrong(bad_address_text(founder.node));
        if (!ids.insert(founder.node).second) return wrong(node_text(founder.node) + " is listed twice");
        if (!addresses.insert(founder.address).second) return wrong(founder.address + " is listed twice");
    }
    return {};
}

inline start_result no_cluster_failure(const std::string& state) {
    return {errc::invalid_argument, state + " belongs to no cluster, so it cannot found one anew",
            start_option::found_anew};
}

/// Why a node with these options cannot start on a state that belongs to no cluster.
template <class Streams>
start_result check_new_state(const member_options& options) {
    if (options.found_anew.empty()) return check_founders<Streams>(options.founders);
    return no_cluster_failure(options.directory);
}

/// A name acts once, so another index beside it would be ignored.
inline start_result check_used_name(const member_options& options, const founding_record& record) {
    if (options.found_anew_at == log_index{}) return {};
    const std::optional<log_index> used = index_used_with(record, options.found_anew);
    if (!used || *used == options.found_anew_at) return {};
    const std::string value = std::to_string(used->value);
    return {errc::invalid_argument,
            "found_anew_at: the name in found_anew has already acted, with found_anew_at = " + value +
                ". Set that value again to go on. Another rewind needs a new name, and for an index before the "
                "node's snapshot, a backup or the directory of a former member"};
}

/// Why a node with these options cannot start with this identity. `listed` are the node and its configured peers.
template <class Streams>
start_result check_identity(const member_options& options, const std::set<node_id>& listed,
                            const node_identity& stored) {
    if (!stored.founding) return check_new_state<Streams>(options);
    if (start_result why = check_used_name(options, *stored.founding); why.code) return why;
    if (stored.configured || !options.founders.empty() || !options.found_anew.empty()) return {};
    std::string wrong = wrong_members_text(listed, *stored.founding, options.directory);
    if (wrong.empty()) return {};
    return {errc::wrong_cluster, std::move(wrong), start_option::peers};
}

/// Whether the cluster may count on the log of the disk that this node has now.
inline bool may_have_vote(const node_identity& identity) {
    if (!identity.founding) return false;
    if (identity.configured) return true;  // a node that joined later may have become a voter
    const auto& listed = identity.founding->members;
    return std::ranges::contains(listed, std::pair(identity.node, identity.disk));
}

inline start_result removed_failure(node_id self) {
    return needs_new_state(errc::removed,
                           node_text(self) + " was removed from the cluster: it stops, and keeps its files");
}

inline start_result succeeded_failure(node_id self, node_id told_by) {
    return needs_new_state(errc::wrong_cluster, "this cluster has a successor, which was founded anew from its state "
                                                "and answers at the address of " +
                                                    node_text(told_by) + ". So " + node_text(self) +
                                                    " stops, and keeps its files");
}

inline start_result rolled_back_failure(const member_options& options, node_id witness) {
    return {.code = errc::rolled_back,
            .text = "the state of " + node_text(options.id) +
                    " was rolled back, or a copy of it has run: " + node_text(witness) +
                    " knows a newer one. From its next start on, this node catches up and does not vote any more" +
                    detail::promotion_advice(options.names),
            .kind = report_kind::lost_vote};
}

inline start_result lost_commits_failure(node_id leader) {
    return {.code = errc::wrong_cluster,
            .text =
                "the cluster has lost commits that this node has, because a voter was rolled back or restored, and " +
                node_text(leader) +
                " leads without them. This node stops, and keeps all its data. It can only return as a new member",
            .kind = report_kind::lost_commits};
}

inline std::string outvoted_text(log_index at) {
    return "this node's state differs from that of the majority of nodes at log index " + std::to_string(at.value);
}

inline std::string verdict_path(const member_options& options) {
    return options.directory + "/" + std::string(verdict_file_name);
}

/// For a node that still has the state that a majority has contradicted. `remedy` is that of kept_verdict.
inline start_result diverged_failure(const member_options& options, log_index at, const std::string& remedy) {
    const std::string why = outvoted_text(at) + ", as " + verdict_path(options) + " records";
    return remedy.empty() ? needs_new_state(errc::corrupt, why) : start_result{errc::corrupt, why + ". " + remedy};
}

inline start_result already_running_failure(node_id self, node_id witness) {
    const std::string why = node_text(self) + " is already running: " + node_text(witness) +
                            " is connected to another process with this id. This one stops, and keeps its files";
    return needs_new_state(errc::wrong_node, why);
}

inline start_result keyless_failure(node_id self) {
    return needs_new_state(errc::wrong_cluster, "the cluster has got keys, but " + node_text(self) +
                                                    " has lost its key: it stops, and keeps its files");
}

inline start_result no_reader_failure(const std::string& state) {
    return {errc::invalid_argument,
            state + " is not the state of a reader. Only a new node becomes one, with an invitation for a reader",
            start_option::reader};
}

/// What a node brings to its cluster.
struct member_means {
    bool listens = false;
    bool has_key = false;
    bool can_have_keys = false;
    bool can_change_members = false;
};

/// Why a node cannot be the member that the roster describes. `state` names its state directory.
inline start_result check_roster(const roster& known, const member_means& means, const std::string& state) {
    if (known.is_removed()) return removed_failure(known.own().node);
    if ((known.is_keyed() || means.has_key) && !means.can_have_keys)
        return {errc::unsupported, state + " belongs to a cluster with keys, which needs secure streams"};
    if (known.is_keyed() && !means.has_key) return detail::lost_key_failure(errc::corrupt, state + "/key is missing");
    if (known.waits_to_be_added() && !means.can_change_members)
        return {errc::unsupported, "the founders omit this node, and its transport has fixed peers",
                start_option::peers};
    if (known.own_kind() == member_kind::reader || lists_learner(known.newest(), known.own().node)) return {};
    if (!means.listens && (!known.peers().empty() || known.waits_to_be_added()))
        return {errc::address_invalid, "a node with peers needs an address to listen on", start_option::listen};
    return {};
}

/// Returns an error if the node belongs to a cluster but its Raft log is gone. The log stored the node's votes and
/// acknowledged entries. Without the log, the node could vote twice in a term, and committed entries could be lost.
/// A node that has given up its vote needs no log.
/// Needs the storage's optional exists(); without it, the start finds a blank log and gives up the vote. Blocking.
template <class LogStorage, class FileSystem>
start_result check_log(FileSystem& fs, const std::string& directory, const node_identity& identity) {
    if constexpr (requires { LogStorage::exists(fs, directory); })
        if (identity.founding && identity.copied_from.empty() && !LogStorage::exists(fs, directory))
            return detail::unreadable_state(errc::corrupt, "the Raft log in " + directory + " is missing");
    return {};
}

}  // namespace lockstep
