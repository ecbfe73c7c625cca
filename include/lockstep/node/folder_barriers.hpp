// Answers the questions of a folder_node's barriers from its member and its mirror.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/mirror/barrier/barriers.hpp>

#include <utility>

namespace lockstep {

/// `condition()` returns a node_condition. `mirror()` returns the folder_mirror, or null until it runs. The references
/// must outlive the result, and are not used before its first call.
template <class Member, class Runtime, class Condition, class Mirror>
barriers_callbacks connect_barriers(Member& member, Runtime& rt, lifetime& alive, Condition condition, Mirror mirror) {
    barriers_callbacks callbacks;
    callbacks.now = [&rt] { return rt.now(); };
    callbacks.later = [&rt, &alive](unique_function<void()> f) { rt.post(alive.guard(std::move(f))); };
    callbacks.turn_soon = [&member] { member.turn_soon(); };
    callbacks.leader = [&member] { return member.leader(); };
    callbacks.is_leader = [&member] { return member.is_leader(); };
    callbacks.peers = [&member] { return member.peers(); };
    callbacks.joining = [&member] { return member.members().joining(); };
    callbacks.reachable = [&member] { return member.reachable(); };
    callbacks.send = [&member](node_id to, const envelope_body& message) { member.send(to, message, channel::urgent); };
    callbacks.round_trip = [&member](node_id peer) { return member.round_trip(peer); };
    callbacks.confirm_committed = [&member](auto done) { member.read_barrier(std::move(done)); };
    callbacks.can_sync = [mirror] { return mirror() != nullptr; };
    callbacks.flush_edits = [mirror](auto until, auto done) { mirror()->flush(std::move(done), std::move(until)); };
    callbacks.edits_left_out = [mirror] { return mirror()->edits_left_out(); };
    callbacks.undecided = [condition] { return condition().undecided(); };
    callbacks.waiting_for = [condition] { return condition().waiting_for(); };
    callbacks.synced_index = [condition] { return condition().synced_index(); };
    callbacks.unwritable_at = [condition](log_index index) { return condition().unwritable_at(index); };
    callbacks.finally_unwritable_at = [condition](log_index index) { return condition().finally_unwritable_at(index); };
    callbacks.retry_writes = [mirror] {
        if (mirror()) mirror()->retry_writes();
    };
    return callbacks;
}

}  // namespace lockstep
