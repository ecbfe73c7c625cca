#pragma once

#include <lockstep/member/next_move.hpp>

#include <lockstep/member/impl/answering_voters.hpp>
#include <lockstep/member/node_names.hpp>

#include <algorithm>
#include <array>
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
    /// An even number of voters survives no more failures than the odd number below it.
    static constexpr std::array<std::size_t, 2> automatic_sizes{5, 3};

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

    /// Whether a learner could vote without holding up commits.
    bool is_ready(node_id node) {
        const member_progress& p = of(node);
        const char* const lacks = !p.answers                          ? " to answer"
                                  : present_.members.at(node).joining ? " to complete its first copy"
                                  : !p.follows || !p.report.in_sync   ? " to catch up"
                                  : !p.report.has_room                ? " to have free disk space"
                                                                      : nullptr;
        if (lacks) waits_.push_back(node_text(node) + lacks);
        return !lacks;
    }

    void update_records() {
        for (auto& [node, member] : next_.members) {
            if (!of(node).address.empty()) member.address = of(node).address;
            if (member.joining && of(node).report.in_sync) member.joining = false;
            // The goal ends with the promotion. Otherwise a later loss of the disk would change the voters unasked.
            if (member.goal == raft::member_goal::voter && present_.is_voter(node, of(node).disk))
                member.goal = raft::member_goal::automatic;
            if (member.joining && !is_leaving(node)) waits_.push_back(node_text(node) + " to complete its first copy");
        }
    }

    void change_voters() {
        std::erase_if(next_.voters, [this](const auto& voter) { return loses_vote(voter.first, voter.second); });
        replace();
        promote();
        fill_up();
        if (next_.voters == present_.voters ||
            (has_majority(present_.voters, progress_) && has_majority(next_.voters, progress_)))
            return;
        // A joint entry cannot be taken back, so it is not written unless it can commit.
        const auto& lacking = has_majority(present_.voters, progress_) ? next_.voters : present_.voters;
        waits_.push_back(lacking.empty() ? "a node that can vote"
                                         : nodes_text(absent(lacking, progress_)) + " to answer and vote");
        next_ = present_;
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
        // A learner that was asked to vote keeps its place, so that the number is still odd after its promotion.
        const auto promised =
            std::ranges::count_if(next_.members, [this](const auto& member) { return awaits_promotion(member.first); });
        const std::size_t voters = next_.voters.size() + static_cast<std::size_t>(promised);
        const auto is_in_reach = [&](std::size_t size) { return voters < size && voters + learners.size() >= size; };
        if (std::ranges::none_of(automatic_sizes, is_in_reach)) return;
        if (const auto silent = absent(next_.voters, progress_); !silent.empty())
            return waits_.push_back(nodes_text(silent) + " to answer and vote");
        std::erase_if(learners, [this](node_id node) { return !is_ready(node); });
        const auto size = std::ranges::find_if(automatic_sizes, is_in_reach);
        if (size == automatic_sizes.end()) return;
        learners.resize(*size - voters);
        for (const node_id node : learners) next_.voters.emplace(node, of(node).disk);
    }

    void drop() {
        if (!awaits_drop(present_)) return;
        // A match index proves nothing about contents: a full disk lets entries pass without their chunks.
        std::vector<node_id> unaudited;
        for (const auto& [node, disk] : present_.voters)
            if (of(node).disk != disk || !of(node).report.audited) unaudited.push_back(node);
        if (2 * unaudited.size() >= present_.voters.size())
            return waits_.push_back(nodes_text(unaudited) + " to hold every content");
        for (const auto& [node, member] : present_.members) {
            if (member.goal != raft::member_goal::gone || present_.is_voter(node)) continue;
            if (!of(node).answers || of(node).report.flushed) next_.members.erase(node);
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
