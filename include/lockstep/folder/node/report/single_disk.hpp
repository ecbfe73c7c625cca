// Tells whether committed edits may be on one disk only, in a cluster of two data voters and a witness. Does no I/O.
//
// A match index would not do: a node with a full disk takes entries without their contents.
#pragma once

#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/folder/node/report/peer_disks.hpp>
#include <lockstep/raft/configuration.hpp>

#include <algorithm>
#include <utility>

namespace lockstep {

class single_disk {
public:
    bool holds_edits() const noexcept { return holds_edits_; }

    /// `member` is a lockstep::member whose core runs. Call in each of its turns.
    template <class Member>
    void turn(Member& member, const peer_disks& disks) {
        static_assert(detail::offers_log<Member> && detail::offers_membership<Member>);
        const raft::configuration& c = member.members().known().newest();
        const bool has_shape = c.has_voting_witness() && c.count(member_kind::data, c.voters) <= 2;
        const bool relies = has_shape && member.relies_on_witness();
        if (relies || relied_) doubtful_to_ = member.log().last_index();
        relied_ = relies;
        doubtful_to_ = std::min(doubtful_to_, member.log().last_index());
        const auto has_all = [&](const auto& voter) {
            return !c.is_of_kind(voter.first, member_kind::data) || disks.synced(voter.first) >= doubtful_to_;
        };
        if (!has_shape || std::ranges::all_of(c.voters, has_all)) doubtful_to_ = {};
        holds_edits_ = relies || doubtful_to_ != log_index{};

        const bool warns = relies || (warned_ && holds_edits_);
        if (std::exchange(warned_, warns) == warns || !has_shape) return;
        if (warns)
            member.observe(report::level::warning, "edits are on one disk only: the witness stands in for a voter");
        else member.observe(report::level::info, "all edits are on two disks again");
    }

private:
    log_index doubtful_to_;  ///< the witness may have stood in for entries up to here
    bool relied_ = true;     ///< in the last turn, or perhaps before this node started
    bool holds_edits_ = false;
    bool warned_ = false;
};

}  // namespace lockstep
