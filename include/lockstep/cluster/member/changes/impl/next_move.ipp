#pragma once

#include <lockstep/cluster/member/changes/next_move.hpp>

#include <lockstep/cluster/member/changes/impl/answering_voters.hpp>
#include <lockstep/cluster/member/node_names.hpp>

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

namespace lockstep {

namespace detail {

/// Computes one move. Each step either changes `next_`, or notes what it waits for and lets the later steps try.
class move_planner {
public:
    move_planner(const raft::configuration& present, const progress_map& progress)
        : present_(present), progress_(progress), next_(present) {}

    member_move plan() {
        for (const auto step : {&move_planner::update_records, &move_planner::change_voters, &move_planner::drop}) {
            (this->*step)();
            if (next_ != present_) return {std::move(next_), {}};
        }
        return {std::nullopt, waits_.empty() ? std::string() : std::move(waits_.back())};
    }

private:
    const member_progress& of(node_id node) const {
        static const member_progress silent;
        const auto found = progress_.find(node);
        return found == progress_.end() ? silent : found->second;
    }
    bool is_leaving(node_id node) const { return next_.members.at(node).goal == raft::member_goal::gone; }

    /// A voter's disk never changes. So one that is to vote with another disk becomes a learner first.
    bool loses_vote(node_id node, disk_id listed) const {
        const raft::member_goal goal = next_.members.at(node).goal;
        if (goal == raft::member_goal::voter) return of(node).answers && of(node).disk != listed;
        return goal != raft::member_goal::automatic;
    }
    bool awaits_promotion(node_id node) const {
        return next_.members.at(node).goal == raft::member_goal::voter && !next_.voters.contains(node);
    }

    /// A reader holds back no other change, and its machine may have been thrown away.
    void wait_for(node_id node, const char* what) {
        if (!present_.is_of_kind(node, member_kind::reader)) waits_.push_back(node_text(node) + what);
        else if (of(node).answers) waits_.insert(waits_.begin(), node_text(node) + what);
    }

    /// Whether a learner could vote without holding up commits.
    bool is_ready(node_id node) {
        const member_progress& p = of(node);
        const char* const lacks = !p.answers                          ? " to answer"
                                  : present_.members.at(node).joining ? " to complete its first copy"
                                  : !p.follows || !p.report.in_sync   ? " to catch up"
                                  : !p.report.has_room                ? " to have free disk space"
                                                                      : nullptr;
        if (lacks) wait_for(node, lacks);
        return !lacks;
    }

    /// A member that has just died still counts as answering, and a newcomer may have got its new address meanwhile.
    /// So it takes an address that another member is listed at only if it has stored that configuration.
    bool may_take_address(const member_progress& p) const {
        const auto is_there = [&](const auto& member) { return member.second.address == p.address; };
        return !p.address.empty() && (p.stored || std::ranges::none_of(present_.members, is_there));
    }

    void update_records() {
        for (auto& [node, member] : next_.members) {
            if (may_take_address(of(node))) member.address = of(node).address;
            if (member.joining && of(node).report.in_sync) member.joining = false;
            // The goal ends with the promotion. Otherwise a later loss of the disk would change the voters unasked.
            if (member.goal == raft::member_goal::voter && present_.is_voter(node, of(node).disk))
                member.goal = raft::member_goal::automatic;
            if (member.joining && !is_leaving(node))
                wait_for(node, of(node).answers ? " to complete its first copy" : " to answer");
        }
    }

    void change_voters() {
        std::erase_if(next_.voters, [this](const auto& voter) { return loses_vote(voter.first, voter.second); });
        replace();
        promote();
        fill_up();
        drop_idle_witness(next_, next_.voters);
        if (next_.voters == present_.voters) return;
        // A joint entry cannot be taken back, so it is not written unless it can commit.
        std::string lacks = lacks_for_commit(present_.voters);
        if (lacks.empty()) lacks = lacks_for_commit(next_.voters);
        if (lacks.empty()) return;
        waits_.push_back(std::move(lacks));
        next_ = present_;
    }

    /// What these voters would wait for with an entry, or an empty string.
    std::string lacks_for_commit(const raft::voter_set& voters) const {
        if (voters.empty()) return "a node that can vote";
        if (!has_majority(voters, progress_)) return nodes_text(absent(voters, progress_)) + " to answer and vote";
        const std::vector<node_id> behind = unproven(voters, progress_);
        return 2 * behind.size() < voters.size() ? "" : nodes_text(behind) + " to store the change on disk";
    }

    void replace() {
        for (auto& [node, member] : next_.members) {
            if (member.replaces == no_node || is_leaving(node) || !is_ready(node)) continue;
            const node_id old = std::exchange(member.replaces, no_node);
            if (!next_.members.contains(old)) continue;
            const raft::member_goal goal = std::exchange(next_.members.at(old).goal, raft::member_goal::gone);
            if (goal != raft::member_goal::gone) member.goal = goal;
            if (next_.voters.erase(old) != 0) next_.voters.emplace(node, of(node).disk);
        }
    }

    /// A ready learner has applied the present configuration. So a former voter holds the entry of its demotion.
    void promote() {
        for (const auto& [node, member] : next_.members) {
            if (!awaits_promotion(node) || present_.voters.contains(node) || !is_ready(node)) continue;
            if (next_.voters.size() < raft::voters_max) next_.voters.emplace(node, of(node).disk);
            else waits_.emplace_back("a free place among the voters");
        }
    }

    void fill_up() {
        std::vector<node_id> learners;
        for (const auto& [node, member] : next_.members)
            if (!next_.voters.contains(node) && member.goal == raft::member_goal::automatic &&
                member.replaces == no_node)
                learners.push_back(node);
        const auto witness = std::ranges::find(learners, member_kind::witness,
                                               [this](node_id node) { return next_.members.at(node).kind; });
        if (witness != learners.end()) std::rotate(witness, witness + 1, learners.end());  // data members come first
        // A learner that was asked to vote keeps its place, so that the number is still odd after its promotion.
        const auto promised =
            std::ranges::count_if(next_.members, [this](const auto& member) { return awaits_promotion(member.first); });
        const std::size_t voters = next_.voters.size() + static_cast<std::size_t>(promised);
        if (choose(learners, voters).empty()) return;
        if (const auto silent = absent(next_.voters, progress_); !silent.empty())
            return waits_.push_back(nodes_text(silent) + " to answer and vote");
        std::erase_if(learners, [this](node_id node) { return !is_ready(node); });
        for (const node_id node : choose(learners, voters)) next_.voters.emplace(node, of(node).disk);
    }

    /// The learners that bring this number of voters to an automatic size, or none. Each must reach all future voters.
    /// Otherwise the cluster would depend on more machines, and still on the one that links them.
    std::vector<node_id> choose(std::vector<node_id> learners, std::size_t voters) const {
        for (const auto& member : next_.members)
            if (next_.voters.contains(member.first) || awaits_promotion(member.first))
                std::erase_if(learners, [&](node_id node) { return !are_linked(node, member.first); });
        for (const std::size_t size : automatic_voter_counts)
            for (std::size_t first = 0; voters < size && first < learners.size(); ++first) {
                std::vector<node_id> group = linked_group(std::span(learners).subspan(first), size - voters);
                if (voters + group.size() == size) return group;
            }
        return {};
    }
    std::vector<node_id> linked_group(std::span<const node_id> nodes, std::size_t size_max) const {
        std::vector<node_id> group;
        for (const node_id node : nodes) {
            const auto is_linked = [&](node_id other) { return are_linked(node, other); };
            if (group.size() < size_max && std::ranges::all_of(group, is_linked)) group.push_back(node);
        }
        return group;
    }
    /// A member that does not answer is waited for on that ground.
    bool are_linked(node_id a, node_id b) const {
        return !of(a).answers || !of(b).answers || (reaches(of(a).standing, b) && reaches(of(b).standing, a));
    }

    std::string audit_text(const std::vector<node_id>& unaudited) const {
        std::vector<node_id> full = unaudited;
        std::erase_if(
            full, [this](node_id node) { return of(node).report.index == log_index{} || of(node).report.has_room; });
        return nodes_text(unaudited) + " to hold every content" +
               (full.empty() ? "" : "; there is no room for contents or their spares on " + nodes_text(full));
    }

    void drop() {
        std::erase_if(next_.members, [this](const auto& member) {
            return member.second.kind != member_kind::data && is_leaving(member.first) &&
                   !present_.is_voter(member.first);
        });
        if (!awaits_drop(present_)) return;
        // A match index proves nothing about contents: a full disk lets entries pass without their chunks.
        std::vector<node_id> unaudited;
        for (const auto& [node, disk] : present_.voters)
            if (present_.is_of_kind(node, member_kind::data) && (of(node).disk != disk || !of(node).report.audited))
                unaudited.push_back(node);
        if (2 * (unaudited.size() + present_.count(member_kind::witness, present_.voters)) >= present_.voters.size())
            return waits_.push_back(audit_text(unaudited));
        for (const auto& [node, member] : present_.members) {
            if (member.goal != raft::member_goal::gone || present_.is_voter(node)) continue;
            if (!of(node).answers || of(node).disk_hangs() || of(node).report.flushed) next_.members.erase(node);
            else waits_.push_back(node_text(node) + " to send its last edits");
        }
    }

    const raft::configuration& present_;
    const progress_map& progress_;
    raft::configuration next_;
    std::vector<std::string> waits_;
};

}  // namespace detail

LOCKSTEP_DECL member_move next_move(const raft::configuration& present, const progress_map& progress) {
    return detail::move_planner(present, progress).plan();
}

LOCKSTEP_DECL bool awaits_drop(const raft::configuration& present) {
    return std::ranges::any_of(present.members, [&](const auto& member) {
        return member.second.goal == raft::member_goal::gone && !present.is_voter(member.first);
    });
}

}  // namespace lockstep
