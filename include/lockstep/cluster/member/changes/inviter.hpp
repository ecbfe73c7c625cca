// Gives invitations, and answers the nodes that show one. A newcomer is answered once a committed configuration lists its
// key. A listed key always gets that answer, so a crash or a lost answer costs no invitation.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/cluster/member/changes/grant.hpp>
#include <lockstep/cluster/member/changes/invitations.hpp>
#include <lockstep/cluster/member/member_change.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/cluster/member/roster.hpp>
#include <lockstep/concepts/observer.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace lockstep {

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member>
class inviter {
public:
    /// How long a newcomer waits for the leader. It is shorter than the transport's limit for an answer.
    static constexpr duration patience = std::chrono::seconds(8);
    using answer_handler = unique_function<void(const join_answer&)>;

    explicit inviter(Member& member) : member_(member) {
        static_assert(detail::offers_core<Member> && detail::offers_membership<Member> &&
                      detail::offers_changes<Member> && detail::offers_monitors<Member>);
    }

    invite_result invite(const invitation_secret& secret, node_id replaces, duration lifetime, time_point now,
                         newcomer_role role = newcomer_role::member) {
        if (member_.kind() != member_kind::data) return {{}, refusal_of(member_.kind())};
        if (!member_.core()) return {{}, "this node waits for " + member_.condition().waiting_for(), /*is_early=*/true};
        if (!known().is_keyed()) return {{}, "only a cluster with keys takes invitations"};
        const std::string address = member_.listens() ? known().address_of(member_.id()) : std::string();
        const option_names& names = member_.options().names;
        if (address.empty())
            return {{},
                    "this node has no address that others can reach. Start it with " + names.listen + ", and with " +
                        names.advertise + " if it listens on all addresses"};
        if (replaces != no_node && !known().newest().members.contains(replaces))
            return {{}, node_text(replaces) + " is not a member"};
        if (role != newcomer_role::member)
            if (std::string why = why_no_role(role, replaces); !why.empty()) return {{}, std::move(why)};
        if (!given_.add(secret, replaces, now + lifetime, now, replaces == no_node ? role : role_of(replaces)))
            return {{}, std::to_string(invitations::kept_max) + " invitations are open already"};
        return {to_text({address, hash_of(known().own().key), secret}), {}};
    }

    /// `key` has been proven.
    void handle(const public_key& key, const join_request& request, answer_handler answer, time_point now) {
        if (is_listed(key)) {
            // This uses the invitation up, so that it may stay among the options of a node that is restored later.
            given_.show({request.secret, request.address}, key, now);
            given_.admitted(key);
            return answer({join_verdict::admitted, {}, known().committed()});
        }
        const invitations::shown shown = given_.show(request, key, now);
        if (shown.verdict == join_verdict::refused)
            return answer({shown.verdict, "the invitation is not for a reader"});
        if (shown.verdict != join_verdict::waiting) return answer({shown.verdict});
        change_request add{.kind = change_request::what::add,
                           .node = shown.replaces,
                           .key = key,
                           .address = request.address,
                           .role = shown.role};
        admit(std::move(add), std::move(answer));
    }

    /// Asks the leader to add a newcomer that has shown its right to join.
    void admit(change_request add, answer_handler answer) {
        const public_key key = add.key;
        if (is_listed(key)) return answer({join_verdict::admitted, {}, known().committed()});
        const auto [waiting, is_new] = waiting_.try_emplace(key);
        waiting->second.answer = std::move(answer);
        if (!is_new) return;  // the first request is still open
        waiting->second.request = member_.changes().request(
            std::move(add), patience, [this, key](const change_result& result) { ended(key, result); });
    }

    /// Call when the committed configuration has changed.
    void reconfigured() {
        for (const auto& [node, record] : known().committed().value.members) {
            given_.admitted(record.key);
            reply(record.key, {join_verdict::admitted, {}, known().committed()});
        }
    }

private:
    struct open_join {
        answer_handler answer;
        std::uint64_t request = 0;  ///< the number of its change
    };

    const roster& known() const { return member_.members().known(); }
    bool is_listed(const public_key& key) const {
        return known().has_changed() && owner_of(known().committed().value, key) != no_node;
    }

    std::string why_no_role(newcomer_role role, node_id replaces) const {
        if (replaces != no_node) return "a replacement takes the role of the old member";
        if (role != newcomer_role::learner && !member_.options().takes_all_kinds)
            return "only the cluster of a directory has readers and witnesses";
        return role == newcomer_role::witness ? why_no_witness(known().newest(), no_node) : std::string();
    }

    /// The invitation remembers the role, since the member may be removed before its replacement comes.
    newcomer_role role_of(node_id replaced) const {
        const raft::member_record& old = known().newest().members.at(replaced);
        if (old.kind == member_kind::reader) return newcomer_role::reader;
        if (old.kind == member_kind::witness) return newcomer_role::witness;
        return old.goal == raft::member_goal::learner ? newcomer_role::learner : newcomer_role::member;
    }

    /// Does nothing if reconfigured() has answered already, as it usually has.
    void ended(const public_key& key, const change_result& result) {
        // The leader's answer can arrive before its configuration. reconfigured() then answers a moment later.
        if (result.outcome == change_result::what::done) return;
        if (result.outcome == change_result::what::waiting) return reply(key, {join_verdict::waiting, result.text});
        given_.refused(key);
        reply(key, {join_verdict::refused, result.text});
    }

    /// Also ends the request. Repeated after a removal of the newcomer, it would admit that key again.
    void reply(const public_key& key, const join_answer& answer) {
        const auto waiting = waiting_.extract(key);
        if (!waiting) return;
        member_.changes().give_up(waiting.mapped().request);
        waiting.mapped().answer(answer);
    }

    Member& member_;
    invitations given_;
    std::map<public_key, open_join> waiting_;  ///< at most one for each open change
};

}  // namespace lockstep
