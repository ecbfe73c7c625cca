// Puts the condition of a member into words, and tells the observer of each change once.
#pragma once

#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/member/members_report.hpp>
#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/raft/io.hpp>

#include <string>
#include <utility>

namespace lockstep {

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member>
class member_condition {
public:
    explicit member_condition(Member& member) : member_(member) {
        static_assert(detail::offers_core<Member> && detail::offers_membership<Member> &&
                      detail::offers_storage<Member>);
    }

    /// What the member waits for, for messages. Empty if it takes part in the cluster.
    std::string waiting_for() const {
        if (member_.id() == no_node && member_.options().has_names) return "the listed nodes";
        if (!member_.members().is_open()) return "its state directory to be opened";
        if (member_.disk().hangs()) return "the disk of " + directory() + ", which hangs";
        if (member_.records().waits_for_room()) return "free space on the disk of " + directory();
        if (!member_.core()) return member_.members().waiting_for();
        if (auto why = without_majority(); !why.empty()) return why;
        return member_.leader() == no_node ? "a leader" : "";
    }
    /// Explains why too few members can vote to ever elect a leader. Empty if an election is possible.
    std::string without_majority() const {
        std::string why = member_.members().without_majority(member_.options().names.state_moved);
        // New founders that meet a survivor cannot tell that from having lost their own state.
        if (!why.empty() && member_.members().follows_only() && member_.records().identity().copied_from.empty())
            why += ". This node began empty, and has joined an existing cluster. If that one was meant to be deleted, "
                   "erase its state on all nodes, also on this one, and create it again";
        return why;
    }
    /// Empty if the peer is reachable and connected.
    std::string why_unreachable(node_id peer) const {
        return member_.links().why_unreachable(peer, member_.is_leader() || peer == member_.leader());
    }

    void tell_full_disk() {
        member_.observe(report::level::error,
                        "the disk of " + directory() + " is full: this node waits for free space");
    }
    void tell_lost_vote() {
        member_.observe(report::level::warning,
                        directory() + " was emptied or replaced after the cluster was formed: " +
                            node_text(member_.id()) + " replicates but does not vote",
                        report_kind::lost_vote);
    }
    void tell_leader(const raft::leader_changed& e) {
        member_.observe(report::level::info,
                        node_text(e.leader) + " leads the cluster in term " + std::to_string(e.term.value));
    }
    void tell_roles() {
        const std::string roles = roles_text(member_.members().known().committed().value);
        if (std::exchange(told_roles_, roles) != roles) member_.observe(report::level::info, roles);
    }

    /// Call on a timer, so that one report names all members that cannot vote.
    void turn() {
        tell_hang();
        if (member_.core()) tell_without_majority();
    }

private:
    const std::string& directory() const { return member_.options().directory; }

    void tell_hang() {
        const bool hangs = member_.disk().hangs();
        if (std::exchange(told_hang_, hangs) == hangs) return;
        if (hangs)
            member_.observe(report::level::error, "a disk of this node hangs: other nodes lead until it answers");
        else member_.observe(report::level::info, "the disk of this node answers again");
    }

    void tell_without_majority() {
        const std::string why = without_majority();
        const bool told = std::exchange(told_no_majority_, !why.empty());
        if (!told && !why.empty()) member_.observe(report::level::error, "this node waits for " + why);
    }

    Member& member_;
    std::string told_roles_;
    bool told_hang_ = false;
    bool told_no_majority_ = false;
};

}  // namespace lockstep
