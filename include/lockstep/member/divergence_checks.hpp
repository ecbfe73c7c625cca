// Acts on signs that the states of two members have come apart: digests that differ, and entries that a peer has lost.
#pragma once

#include <lockstep/concepts/observer.hpp>
#include <lockstep/member/digest_watch.hpp>
#include <lockstep/member/node_names.hpp>
#include <lockstep/member/rollback_watch.hpp>
#include <lockstep/member/start_checks.hpp>

#include <string>
#include <variant>

namespace lockstep {

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member>
class divergence_checks {
public:
    explicit divergence_checks(Member& member) : member_(member) {}

    void share(const digest_report& mine) {
        digests_.say(member_.id(), mine);
        for (const node_id peer : member_.peers()) member_.send(peer, mine);
        compare_digests();
    }
    void handle(node_id from, const digest_report& digest) {
        if (!member_.members().known().newest().voters.contains(from)) return;
        digests_.say(from, digest);
        compare_digests();
    }

    /// Call before the core gets a message. Returns false if the member has failed because of it.
    bool admits(const raft::message& m) {
        if (contradicts_committed(*member_.core(), m)) {
            member_.fail(node_text(m.from) +
                             " was restored from a backup, and lacks edits that this node has: this node "
                             "stops, and keeps its files. Joining again merges them" +
                             new_state_advice,
                         errc::wrong_cluster);
            return false;
        }
        if (const auto* answer = std::get_if<raft::append_reply>(&m.body)) watch_for_rollback(m.from, m.term, *answer);
        return true;
    }
    bool lost_entries(node_id peer) const { return rollbacks_.lost_entries(peer); }

private:
    void compare_digests() {
        if (auto index = digests_.outvoted(member_.id(), member_.members().voter_count()))
            member_.fail("this node's state differs from that of the majority of nodes at log index " +
                         std::to_string(index->value) + ": this node stops");
    }

    void watch_for_rollback(node_id from, term at, const raft::append_reply& answer) {
        const raft::progress* known = member_.progress_of(from);
        if (!known || at != member_.core()->current_term() || !rollbacks_.lost_entries(from, answer, *known)) return;
        member_.observe(report::level::error,
                        node_text(from) + " lacks entries that it had acknowledged: its disk was rolled back or is "
                                          "damaged. Stop it, and replace it with a new member");
    }

    Member& member_;
    digest_watch digests_;
    rollback_watch rollbacks_;
};

}  // namespace lockstep
