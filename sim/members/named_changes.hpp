// Adds and replaces members of an open cluster, gives it keys, and promotes and demotes members of any cluster. Asks
// for one change at a time, at any member, until it is done. So spare machines are added in the order of their numbers.
#pragma once

#include <sim/members/site.hpp>

#include <chrono>
#include <cstdint>
#include <deque>
#include <string>
#include <utility>

namespace lockstep::sim {

class named_changes {
public:
    /// The machines after the first `founders` are spare.
    named_changes(site& s, std::uint64_t founders) : site_(s), last_(founders) {}

    bool has_spare() const { return last_.value < site_.machines().size(); }
    /// Starts the next spare machine, and queues its addition. `replaces` may be no_node. Precondition: has_spare().
    void add(node_id replaces) {
        ++last_;
        site_.members().joined(last_);
        site_.switch_on(last_);
        const auto kind = replaces == no_node ? member_change::what::add : member_change::what::replace;
        waiting_.push_back({kind, last_, /*force=*/false, machine_address(last_.value), replaces});
    }
    /// `kind` is `promote` or `demote`.
    void change_role(member_change::what kind, node_id id) { waiting_.push_back({kind, id}); }
    void secure() { waiting_.push_back({member_change::what::secure, no_node}); }
    bool idle() const noexcept { return waiting_.empty(); }

    void turn() {
        const time_point now = site_.in_world().now();
        if (idle() || due_ > now) return;
        if (is_hopeless(waiting_.front())) return next();
        const node_id asked = site_.some_member();
        if (asked == no_node) return;
        due_ = now + 2 * timeout;  // a process that ends gives no answer
        site_.node_at(asked)->change_members(waiting_.front(), timeout,
                                             [this, number = ended_](const change_result& r) {
                                                 site_.in_world().schedule({}, trace_kind::user, nullptr, number,
                                                                           [this, number, r] { answered(number, r); });
                                             });
    }

private:
    static constexpr duration timeout = std::chrono::seconds(3);

    /// Whether the change waits for a member that will not come back.
    bool is_hopeless(const member_change& change) const {
        const census& members = site_.members();
        if (change.kind == member_change::what::secure) return false;
        return members.is_removed(change.node) ||
               (members.is_lost(change.node) && members.committed().members.contains(change.node) &&
                change.kind != member_change::what::demote);
    }

    void answered(std::uint64_t number, const change_result& r) {
        if (number != ended_) return;
        const member_change& change = waiting_.front();
        due_ = {};
        if (r.outcome == change_result::what::done) {
            if (!site_.members().is_leaving(change.node) && !is_committed(change))
                site_.in_world().fail(exit_class::correctness, "a change of node " + std::to_string(change.node.value) +
                                                                   " is reported as done, but is not committed");
            return next();
        }
        site_.last_refusal = r.text;
        // A role may be refused for good. An addition must succeed, or the run does not settle.
        if (r.outcome == change_result::what::refused && change.address.empty()) next();
    }

    bool is_committed(const member_change& change) const {
        const raft::configuration& c = site_.members().committed();
        if (change.kind == member_change::what::secure) return c.keyed;
        if (!c.members.contains(change.node)) return false;
        if (change.kind == member_change::what::promote) return c.voters.contains(change.node);
        if (change.kind == member_change::what::demote) return !c.is_voter(change.node);
        return !c.members.at(change.node).joining && (change.replaces == no_node || c.has_removed(change.replaces));
    }

    void next() {
        waiting_.pop_front();
        ++ended_;
    }

    site& site_;
    node_id last_;  ///< the last machine that is a founder or was queued
    std::deque<member_change> waiting_;
    std::uint64_t ended_ = 0;  ///< the number of the first waiting change; answers to earlier ones are ignored
    time_point due_{};
};

}  // namespace lockstep::sim
