// Decides when a leader lets the witness take the place of a data voter. Until then, an entry is committed only once a
// majority of the voters has its command and its contents.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/cluster/codec/member_messages.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/raft/core.hpp>

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

namespace lockstep {

/// Runs on the event loop.
class witness_reliance {
public:
    /// A data voter is behind if it lacks entries that the witness had this long ago, or at most twice as long.
    static constexpr duration lag_max = std::chrono::seconds(1);

    /// Whether too few data voters can take entries. Call a few times a second. `member` is a lockstep::member that leads.
    template <class Member>
    bool is_needed(const Member& member, time_point now) {
        static_assert(detail::offers_core<Member> && detail::offers_membership<Member> &&
                      detail::offers_monitors<Member>);
        const raft::core& core = *member.core();
        if (!core.configuration().value.has_voting_witness()) return false;
        sample(core, now);
        const std::set<node_id> reachable = member.links().reachable();
        std::set<node_id> able{member.id()};
        for (const raft::progress& peer : core.peers()) {
            if (peer.kind != member_kind::data || !reachable.contains(peer.id) || peer.match < expected_) continue;
            const member_standing said = member.standings().of(peer.id).value_or(member_standing{});
            if (!said.disk_hangs && said.need != witness_need::cannot_store) able.insert(peer.id);
        }
        return !member.members().is_quorum(able);
    }

private:
    /// The witness's log tells a new leader, which may not know the commit index yet, that a data voter is behind.
    void sample(const raft::core& core, time_point now) {
        if (std::exchange(term_, core.current_term()) != core.current_term()) expected_ = sampled_ = {};
        if (now < sample_at_) return;
        sample_at_ = now + lag_max;
        expected_ = sampled_;
        for (const raft::progress& peer : core.peers())
            if (peer.kind == member_kind::witness) sampled_ = std::max(sampled_, peer.match);
    }

    term term_;
    log_index expected_;
    log_index sampled_;
    time_point sample_at_{};
};

}  // namespace lockstep
