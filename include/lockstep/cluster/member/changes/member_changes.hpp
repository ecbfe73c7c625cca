// Connects the parts with which a member takes part in changes of members: its own requests, its invitations, the
// leader's desks, and the preference for another leader.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/codec/envelope.hpp>
#include <lockstep/cluster/member/changes/change_desk.hpp>
#include <lockstep/cluster/member/changes/inviter.hpp>
#include <lockstep/cluster/member/changes/leader_preference.hpp>
#include <lockstep/cluster/member/changes/open_changes.hpp>
#include <lockstep/cluster/member/changes/transfer_desk.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/member/start/start_checks.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <string>
#include <utility>
#include <variant>

namespace lockstep {

inline shared_bytes encode_member_message(group_id group, member_message_body body) {
    return encode_envelope(group, member_message{std::move(body)});
}

/// Errors: those of decode_envelope(); corrupt for any other message.
template <class Body>
result<Body> decode_member_message(const shared_bytes& bytes) {
    envelope decoded;
    if (const error_code error = decode_envelope_into(decoded, bytes)) return error;
    auto* const message = std::get_if<member_message>(&decoded.body);
    auto* const body = message ? std::get_if<Body>(&message->body) : nullptr;
    if (!body) return make_error_code(errc::corrupt);
    return std::move(*body);
}

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member, runtime Runtime>
class member_changes {
public:
    /// A leader gives up a transfer after `transfer_timeout` and three round trips.
    member_changes(Member& member, Runtime& rt, group_id group, duration transfer_timeout)
        : member_(member), rt_(rt), group_(group), transfer_timeout_(transfer_timeout), desk_(member),
          transfers_(member), requests_(member), inviter_(member), preference_(member, rt) {
        static_assert(detail::offers_core<Member> && detail::offers_membership<Member> &&
                      detail::offers_changes<Member>);
    }
    void stop() noexcept { alive_.end(); }

    /// Calls `done` once the change is committed or refused, or after `timeout`. Returns a number for give_up().
    std::uint64_t change(const member_change& wanted, duration timeout, unique_function<void(change_result)> done) {
        std::string refusal = why_invalid(wanted);
        if (refusal.empty()) return request(request_for(wanted), timeout, std::move(done));
        return end_soon({change_result::what::refused, std::move(refusal)}, std::move(done));
    }
    /// Stops asking for a change. One that has begun goes on. `done` is not called, unless the change has just ended.
    void give_up(std::uint64_t number) { requests_.give_up(number); }
    /// Lets another voter lead, if this member leads and one can. Calls `done` within about two election timeouts.
    void hand_over(unique_function<void()> done) {
        if (!member_.is_leader()) return rt_.post(alive_.guard(std::move(done)));
        // The last acknowledgement, the order to stand and the election take a round trip each.
        duration longest{};
        for (const node_id peer : member_.members().data_peers())
            longest = std::max(longest, member_.links().round_trip(peer));
        const duration choosing = detail::transfer_desk<Member>::turns_to_choose * member_.options().turn_interval;
        request({.kind = change_request::what::transfer}, choosing + transfer_timeout_ + 3 * longest,
                [done = std::move(done)](const change_result&) { done(); });
    }

    std::uint64_t request(change_request wanted, duration timeout, unique_function<void(change_result)> done) {
        const std::uint64_t number = rt_.random();
        wanted.id = number;
        auto later = [this, done = std::move(done)](change_result outcome) mutable {
            end_soon(std::move(outcome), std::move(done));
        };
        requests_.add(std::move(wanted), rt_.now(), timeout, std::move(later));
        return number;
    }
    /// Sends a message to a member, which may be this one.
    void tell(node_id to, member_message_body body) {
        if (to != member_.id()) member_.send(to, member_message{std::move(body)}, channel::urgent);
        else rt_.post(alive_.guard([this, to, body = std::move(body)] { handle(to, body); }));
    }

    open_changes<Member>& requests() noexcept { return requests_; }
    inviter<Member>& invitations() noexcept { return inviter_; }

    /// Takes a message of a member, which may be this one.
    void handle(node_id from, const member_message_body& body) {
        if (const auto* request = std::get_if<change_request>(&body)) {
            if (member_.is_leader()) reply(from, *request);
        } else if (const auto* answer = std::get_if<change_answer>(&body)) {
            requests_.handle(*answer);
        } else if (const auto* query = std::get_if<readiness_query>(&body)) {
            preference_.was_asked();
            readiness_report mine = member_.readiness(*query);
            if (member_.kind() != member_kind::reader) mine.leader_address = member_.members().known().address_of(from);
            tell(from, std::move(mine));
        } else if (const auto* report = std::get_if<readiness_report>(&body)) {
            desk_.handle(from, *report);
            preference_.handle(from, *report);
        }
    }

    /// Takes the request of a node that has proven `key`, and need not be a member.
    void handle_join(const public_key& key, const shared_bytes& bytes, unique_function<void(shared_bytes)> send) {
        const auto request = decode_member_message<join_request>(bytes);
        if (!request && probed_) return probed_(key, bytes, std::move(send));
        auto answer = [group = group_, send = std::move(send)](const join_answer& a) {
            send(encode_member_message(group, a));
        };
        if (request && member_.kind() == member_kind::data)
            inviter_.handle(key, *request, std::move(answer), rt_.now());
        else answer({join_verdict::unknown});
    }
    /// From now on, `probed` gets the requests that show no invitation.
    void on_probe(decltype(transport_callbacks::join) probed) { probed_ = std::move(probed); }

    void forget(node_id peer) {
        desk_.forget(peer);
        preference_.forget(peer);
    }

    /// Call regularly, and when the leader or the committed configuration has changed.
    void turn() {
        requests_.turn(rt_.now());
        preference_.turn();  // asks first, because the desk keeps only a member's last answer
        desk_.turn(rt_.now());
    }
    void turn_soon() {
        rt_.post(alive_.guard([this] { turn(); }));
    }

private:
    /// A deposed leader may have outdated roles, its own included. So a majority confirms the leader before it answers
    /// that a member has the requested role.
    void reply(node_id to, const change_request& request) {
        const bool is_transfer = request.kind == change_request::what::transfer;
        const change_answer answer = is_transfer ? transfers_.decide(request, rt_.now()) : desk_.decide(request);
        const bool names_leader = is_transfer && request.node != no_node;
        const bool asks_for_role = request.changes_role() || names_leader;
        if (answer.outcome != change_answer::what::done || !asks_for_role) return tell(to, answer);
        member_.read_barrier(alive_.guard([this, to, answer](bool is_confirmed, log_index) {
            if (is_confirmed) tell(to, answer);
        }));
    }

    /// Returns a number that give_up() ignores.
    std::uint64_t end_soon(change_result outcome, unique_function<void(change_result)> done) {
        rt_.post(alive_.guard([done = std::move(done), outcome = std::move(outcome)] { done(outcome); }));
        return 0;
    }

    /// The refusals that need no leader.
    std::string why_invalid(const member_change& wanted) const {
        const bool leaves = wanted.kind == member_change::what::remove && wanted.node == member_.id();
        if (member_.kind() != member_kind::data && !leaves) return refusal_of(member_.kind());
        const bool replaces = wanted.kind == member_change::what::replace;
        if (!replaces && wanted.kind != member_change::what::add) return {};
        if (wanted.node == no_node || (replaces && wanted.replaces == no_node)) return "0 is no node id";
        return Member::is_address(wanted.address) ? std::string() : bad_address_text(wanted.node);
    }

    static change_request request_for(const member_change& wanted) {
        using kind = change_request::what;
        switch (wanted.kind) {
            case member_change::what::remove: return {.kind = kind::remove, .node = wanted.node, .force = wanted.force};
            case member_change::what::add:
                return {.kind = kind::add_named, .node = wanted.node, .address = wanted.address};
            case member_change::what::replace:
                return {.kind = kind::add_named,
                        .node = wanted.node,
                        .address = wanted.address,
                        .replaces = wanted.replaces};
            case member_change::what::promote: return {.kind = kind::promote, .node = wanted.node};
            case member_change::what::demote: return {.kind = kind::demote, .node = wanted.node};
            case member_change::what::secure: return {.kind = kind::secure};
            case member_change::what::transfer: break;
        }
        return {.kind = kind::transfer, .node = wanted.node};
    }

    Member& member_;
    Runtime& rt_;
    group_id group_;
    duration transfer_timeout_;
    change_desk<Member> desk_;
    detail::transfer_desk<Member> transfers_;
    open_changes<Member> requests_;
    inviter<Member> inviter_;
    detail::leader_preference<Member, Runtime> preference_;
    decltype(transport_callbacks::join) probed_;
    lifetime alive_;
};

}  // namespace lockstep
