#pragma once

#include <lockstep/cluster/member/changes/grant.hpp>

#include <lockstep/cluster/member/changes/impl/answering_voters.hpp>
#include <lockstep/cluster/member/changes/impl/succession.hpp>
#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/concepts/transport.hpp>

#include <algorithm>
#include <utility>
#include <vector>

namespace lockstep {

namespace detail {

inline granted_request refuse_request(std::string why) { return {std::nullopt, std::move(why)}; }
inline granted_request delay_request(std::string waits_for) { return {std::nullopt, {}, std::move(waits_for)}; }

inline bool answers(node_id node, const progress_map& progress) {
    return progress.contains(node) && progress.at(node).answers;
}

inline raft::configuration raised(raft::configuration c) {
    c.log_format = std::max(c.log_format, shapes_log_format);
    return c;
}

/// A replacement has the kind of the old member. It stays a learner like that member even if that is removed first.
inline raft::member_record record_for(const raft::configuration& c, node_id replaces, const change_request& request) {
    raft::member_record added{request.address, c.keyed ? request.key : public_key{}, /*joining=*/true, replaces};
    const raft::member_record* const old = replaces == no_node ? nullptr : &c.members.at(replaces);
    added.kind = old ? old->kind : kind_for(request.role);
    const bool is_learner = request.role == newcomer_role::learner || (old && old->goal == raft::member_goal::learner);
    if (is_learner || added.kind == member_kind::reader) added.goal = raft::member_goal::learner;
    if (added.kind == member_kind::reader) added.address.clear();
    return added;
}

inline granted_request admit_reader(raft::configuration c, node_id id, const raft::member_record& added,
                                    const progress_map& progress) {
    if (c.count(member_kind::reader, c.members) >= raft::readers_max) {
        std::pair longest(reader_silence_max, no_node);
        for (const auto& [node, p] : progress)
            if (c.is_of_kind(node, member_kind::reader)) longest = std::max(longest, std::pair(p.silent_for, node));
        if (c.members.erase(added.replaces == no_node ? longest.second : added.replaces) == 0)
            return refuse_request("a cluster has at most " + std::to_string(raft::readers_max) + " readers");
    }
    c.members[id] = added;
    c.highest = id;
    return {std::move(c), {}};
}

/// Adds a learner that is `joining`.
inline granted_request admit(raft::configuration c, node_id id, node_id replaces, const change_request& request,
                             const progress_map& progress) {
    const raft::member_record added = record_for(c, replaces, request);
    if (added.kind == member_kind::reader) return admit_reader(std::move(c), id, added, progress);
    if (request.role == newcomer_role::reader) return refuse_request(node_text(replaces) + " is no reader");
    if (auto why = why_no_witness(c, replaces); added.kind == member_kind::witness && !why.empty())
        return refuse_request(std::move(why));
    if (c.members.size() - c.count(member_kind::reader, c.members) >= raft::members_max)
        return refuse_request("a cluster has at most " + std::to_string(raft::members_max) + " members");
    // The address of a member that does not answer may be reused: its machine was probably set up again. Without keys,
    // the request must name that member, since it would look like a mistake to all others when it came back.
    for (const auto& [node, member] : c.members) {
        const bool is_there = answers(node, progress);
        if (request.address.empty() || member.address != request.address) continue;
        if (!is_there && (c.keyed || node == replaces)) continue;
        // A member that has just died counts as answering for an election timeout.
        if (node == replaces) return delay_request(node_text(node) + " to stop using " + request.address);
        return refuse_request(request.address + " is the address of " + node_text(node));
    }
    c.members[id] = added;
    c.highest = id;
    return {std::move(c), {}};
}

inline bool has_address(const change_request& request) {
    return !request.address.empty() && request.address.size() <= raft::address_bytes_max;
}

inline granted_request admit_successor(const raft::configuration& c, node_id id, const change_request& request,
                                       const progress_map& progress) {
    succession place = succession_for(c, request, progress);
    if (!place.refusal.empty()) return refuse_request(std::move(place.refusal));
    if (!place.waits_for.empty()) return delay_request(std::move(place.waits_for));
    return admit(raised(std::move(place.cleared)), id, place.replaces, request, progress);
}

inline granted_request grant_add(const raft::configuration& c, const change_request& request,
                                 const progress_map& progress) {
    if (!c.keyed) return refuse_request("this cluster has no keys");
    if (owner_of(c, request.key) != no_node || request.seen != c.highest) return {};
    const bool needs_no_address = request.role == newcomer_role::reader ||
                                  (request.role == newcomer_role::learner && request.address.empty() && !request.force);
    if (request.key.empty() || (!has_address(request) && !needs_no_address))
        return refuse_request(addressless_newcomer_text);
    node_id id = c.highest;
    if (request.force) return admit_successor(c, ++id, request, progress);
    return admit(request.raises_format() ? raised(c) : c, ++id,
                 c.members.contains(request.node) ? request.node : no_node, request, progress);
}

/// A request for a newcomer that is listed already. Usually it is a repetition.
inline granted_request grant_add_again(const raft::configuration& c, const change_request& request) {
    const raft::member_record& listed = c.members.at(request.node);
    const std::string already = node_text(request.node) + " is already a member";
    if (listed.address != request.address)
        return refuse_request(already + (listed.address.empty() ? "" : ", at " + listed.address));
    const node_id old = request.replaces;
    if (old == no_node || old == listed.replaces || c.has_removed(old)) return {};
    if (c.members.contains(old) && c.members.at(old).goal == raft::member_goal::gone) return {};
    return refuse_request(already + ", and does not replace " + node_text(old));
}

inline granted_request grant_add_named(const raft::configuration& c, const change_request& request,
                                       const progress_map& progress) {
    if (c.keyed) return refuse_request("this cluster has keys: a new node joins it with an invitation");
    if (request.node == no_node) return refuse_request("0 is no node id");
    if (!has_address(request)) return refuse_request("the new node has no valid address");
    if (c.members.contains(request.node)) return grant_add_again(c, request);
    if (request.node <= c.highest)
        return refuse_request(node_text(request.node) + " cannot be added: a new member needs an id above " +
                              std::to_string(c.highest.value) + ", the highest that this cluster has used");
    if (request.replaces != no_node && !c.members.contains(request.replaces))
        return refuse_request(node_text(request.replaces) + " is not a member");
    return admit(c, request.node, request.replaces, request, progress);
}

/// Whether a member votes once all goals are reached.
inline bool will_vote(const raft::configuration& c, node_id node) {
    const raft::member_goal goal = c.members.at(node).goal;
    return goal == raft::member_goal::voter || (goal == raft::member_goal::automatic && c.voters.contains(node));
}

/// Writes a goal under which `node` does not vote. One that could only wait is refused: it is probably the wrong id.
inline granted_request take_vote(raft::configuration c, node_id node, raft::member_goal goal,
                                 const progress_map& progress) {
    if (std::exchange(c.members.at(node).goal, goal) == goal) return {};
    if (!c.voters.contains(node)) return {std::move(c), {}};
    raft::voter_set staying = c.voters;
    std::erase_if(staying, [&](const auto& voter) { return !will_vote(c, voter.first); });
    drop_idle_witness(c, staying);
    if (staying.empty())
        return refuse_request(node_text(node) + " is the last voter" + (c.has_voting_witness() ? " with data" : ""));
    if (!has_majority(c.voters, progress)) return delay_request("a majority of the voters");
    if (!has_majority(staying, progress))
        return refuse_request("without " + node_text(node) + ", the voters would need " +
                              nodes_text(absent(staying, progress)) + " to answer and vote");
    return {std::move(c), {}};
}

inline granted_request grant_remove(raft::configuration c, const change_request& request,
                                    const progress_map& progress) {
    if (!c.members.contains(request.node)) {
        if (is_fulfilled(c, request)) return {};
        return refuse_request(node_text(request.node) + " is not a member");
    }
    const bool may_hold_data = !request.force && !c.is_of_kind(request.node, member_kind::reader);
    if (may_hold_data || c.is_voter(request.node))
        return take_vote(std::move(c), request.node, raft::member_goal::gone, progress);
    c.members.erase(request.node);
    return {std::move(c), {}};
}

inline granted_request give_vote(raft::configuration c, node_id node, const progress_map& progress) {
    if (c.members.at(node).goal == raft::member_goal::voter) return {};
    if (will_vote(c, node)) {
        if (!answers(node, progress)) return delay_request(node_text(node) + " to answer");
        if (c.is_voter(node, progress.at(node).disk)) return {};
    }
    c.members.at(node).goal = raft::member_goal::voter;
    const auto voters =
        std::ranges::count_if(c.members, [&](const auto& member) { return will_vote(c, member.first); });
    if (static_cast<std::size_t>(voters) > raft::voters_max)
        return refuse_request("a cluster has at most " + std::to_string(raft::voters_max) + " voters");
    return {std::move(c), {}};
}

inline granted_request grant_role(const raft::configuration& c, const change_request& request,
                                  const progress_map& progress) {
    const std::string who = node_text(request.node);
    if (!c.members.contains(request.node)) return refuse_request(who + " is not a member");
    const raft::member_record& member = c.members.at(request.node);
    if (member.kind == member_kind::reader) return refuse_request(who + " is a reader");
    if (member.kind == member_kind::witness && request.kind == change_request::what::promote &&
        c.count(member_kind::data, c.voters) < 2)
        return refuse_request(who + " is a witness, and votes only beside two voters with data");
    if (member.goal == raft::member_goal::gone) return refuse_request(who + " is being removed");
    if (member.replaces != no_node) return refuse_request(who + " is still replacing " + node_text(member.replaces));
    if (request.kind != change_request::what::promote)
        return take_vote(c, request.node, raft::member_goal::learner, progress);
    if (c.keyed && member.goal == raft::member_goal::learner && member.address.empty())
        return refuse_request(who + " has no address, which a voter needs: first start it with one");
    return give_vote(c, request.node, progress);
}

/// Every member must answer with its key, since it could never connect again without one.
inline granted_request grant_keys(raft::configuration c, const progress_map& progress) {
    std::vector<node_id> silent;
    std::vector<node_id> keyless;
    for (auto& [node, member] : c.members) {
        if (!answers(node, progress)) silent.push_back(node);
        else if (progress.at(node).report.key.empty()) keyless.push_back(node);
        else member.key = progress.at(node).report.key;
    }
    if (!silent.empty()) return delay_request(nodes_text(silent) + " to answer");
    if (!keyless.empty()) return delay_request(nodes_text(keyless) + " to store a key");
    c.keyed = true;
    return {std::move(c), {}};
}

/// A member that is away is not waited for. It has its key, and switches when it is back.
inline granted_request await_encryption(const progress_map& progress) {
    std::vector<node_id> open;
    for (const auto& [node, member] : progress)
        if (member.answers && !member.report.encrypts) open.push_back(node);
    return open.empty() ? granted_request{} : delay_request(nodes_text(open) + " to switch to encrypted links");
}

}  // namespace detail

LOCKSTEP_DECL granted_request grant(const raft::configuration& present, const change_request& request,
                                    const progress_map& progress) {
    switch (request.kind) {
        case change_request::what::add: return detail::grant_add(present, request, progress);
        case change_request::what::add_named: return detail::grant_add_named(present, request, progress);
        case change_request::what::remove: return detail::grant_remove(present, request, progress);
        case change_request::what::promote:
        case change_request::what::demote: return detail::grant_role(present, request, progress);
        case change_request::what::secure:
            return present.keyed ? detail::await_encryption(progress) : detail::grant_keys(present, progress);
        case change_request::what::raise_format:
            return is_fulfilled(present, request) ? granted_request{} : granted_request{detail::raised(present), {}};
        case change_request::what::transfer: break;
    }
    return {};
}

LOCKSTEP_DECL bool is_fulfilled(const raft::configuration& committed, const change_request& request) {
    if (request.kind == change_request::what::secure) return committed.keyed;
    if (request.kind == change_request::what::raise_format) return committed.log_format >= shapes_log_format;
    if (request.kind == change_request::what::add) return owner_of(committed, request.key) != no_node;
    if (request.kind == change_request::what::remove)
        return request.node != no_node && committed.has_removed(request.node);
    if (!committed.members.contains(request.node)) return false;
    const raft::member_record& member = committed.members.at(request.node);
    if (request.kind == change_request::what::add_named)
        return !committed.keyed && member.address == request.address && !member.joining &&
               (request.replaces == no_node || committed.has_removed(request.replaces));
    if (request.kind == change_request::what::promote)
        return member.goal == raft::member_goal::automatic && committed.voters.contains(request.node) &&
               !committed.is_joint();
    return member.kind != member_kind::reader && member.goal == raft::member_goal::learner &&
           !committed.is_voter(request.node);
}

LOCKSTEP_DECL std::string why_no_witness(const raft::configuration& c, node_id replaced) {
    for (const auto& [node, member] : c.members)
        if (member.kind == member_kind::witness && node != replaced && member.goal != raft::member_goal::gone)
            return "a cluster has at most one witness, and " + node_text(node) + " is one";
    return {};
}

LOCKSTEP_DECL node_id owner_of(const raft::configuration& c, const public_key& key) {
    for (const auto& [node, member] : c.members)
        if (!key.empty() && member.key == key) return node;
    return no_node;
}

}  // namespace lockstep
