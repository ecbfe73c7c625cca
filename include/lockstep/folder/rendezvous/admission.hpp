// A member's answer to a probe. A newcomer that proves a secret is admitted like one that shows an invitation.
#pragma once

#include <lockstep/cluster/member/changes/member_changes.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/folder/rendezvous/proofs.hpp>

#include <string>
#include <utility>

namespace lockstep::rendezvous {

/// A reader gets no address, so the readers' secret can never displace a member.
inline change_request addition_for(const public_key& key, const probe_query& query) {
    change_request add{.kind = change_request::what::add, .key = key};
    add.role = query.role;
    if (query.role == newcomer_role::reader) return add;
    add.address = query.address;
    add.force = true;
    add.replaces = query.highest;
    return add;
}

/// `Member` is a lockstep::member that has started. `key` has been proven. Calls `send` at most once, perhaps later.
template <class Member>
void answer_probe(Member& member, const settings& own, const public_key& key, const shared_bytes& bytes,
                  unique_function<void(shared_bytes)> send) {
    static_assert(lockstep::detail::offers_core<Member> && lockstep::detail::offers_membership<Member> &&
                  lockstep::detail::offers_changes<Member>);
    const roster& known = member.members().known();
    const probe_query query = decode_query(bytes.view()).value_or(probe_query{});
    const standing is = member.kind() == member_kind::data ? standing::member : standing::closed;
    probe_answer answer = answer_to(query, {key, known.own().key}, own, is);
    if (answer.is != standing::member) return send(encode(answer));
    answer.highest = known.committed().value.highest;
    if (!query.joins) return send(encode(answer));

    auto tell = [answer, group = member.options().group, send = std::move(send)](const join_answer& outcome) {
        probe_answer whole = answer;
        whole.outcome = as_text(encode_member_message(group, outcome).view());
        send(encode(whole));
    };
    if (query.role != newcomer_role::reader && !Member::is_address(query.address))
        return tell({join_verdict::refused, "the new node has no valid address"});
    // The first configuration must tell the newcomer where the founder is.
    if (known.address_of(member.id()).empty())
        return tell({join_verdict::waiting, node_text(member.id()) + " to know its own address"});
    if (member.leader() == no_node) return tell({join_verdict::waiting, "a leader"});
    member.changes().invitations().admit(addition_for(key, query), std::move(tell));
}

}  // namespace lockstep::rendezvous
