#pragma once

#include <lockstep/member/next_move.hpp>

#include <lockstep/member/node_names.hpp>

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

namespace lockstep {

namespace detail {

/// The voters of the set that do not answer, or answer with a disk that does not vote.
inline std::vector<node_id> absent(const raft::voter_set& voters, const progress_map& progress) {
    std::vector<node_id> nodes;
    for (const auto& [node, disk] : voters)
        if (const auto p = progress.find(node); p == progress.end() || !p->second.answers || p->second.disk != disk)
            nodes.push_back(node);
    return nodes;
}

inline bool has_majority(const raft::voter_set& voters, const progress_map& progress) {
    return 2 * absent(voters, progress).size() < voters.size();
}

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
            if (member.joining && !is_leaving(node)) waits_.push_back(node_text(node) + " to complete its first copy");
        }
    }

    void change_voters() {
        std::erase_if(next_.voters, [this](const auto& voter) { return is_leaving(voter.first); });
        replace();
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
            next_.members.at(old).goal = raft::member_goal::gone;
            if (next_.voters.erase(old) != 0) next_.voters.emplace(node, of(node).disk);
        }
    }

    void fill_up() {
        std::vector<node_id> learners;
        for (const auto& [node, member] : next_.members)
            if (!next_.voters.contains(node) && member.goal == raft::member_goal::automatic &&
                member.replaces == no_node)
                learners.push_back(node);
        const std::size_t voters = next_.voters.size();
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

inline granted_request grant_add(raft::configuration c, const change_request& request, const progress_map& progress) {
    if (!c.keyed) return {std::nullopt, "this cluster has no keys"};
    if (owner_of(c, request.key) != no_node || request.seen != c.highest) return {};
    if (request.key.empty() || request.address.empty() || request.address.size() > raft::address_bytes_max)
        return {std::nullopt, "the new node has no valid key and address"};
    if (c.members.size() >= raft::members_max)
        return {std::nullopt, "a cluster has at most " + std::to_string(raft::members_max) + " members"};
    // The address of a member that does not answer may be reused: its machine was probably set up again.
    for (const auto& [node, member] : c.members) {
        if (member.address != request.address || !progress.contains(node) || !progress.at(node).answers) continue;
        // A member that has just died counts as answering for an election timeout.
        if (node == request.node) return {std::nullopt, {}, node_text(node) + " to stop using " + request.address};
        return {std::nullopt, request.address + " is the address of " + node_text(node)};
    }
    const node_id replaces = c.members.contains(request.node) ? request.node : no_node;
    c.members[++c.highest] = {request.address, request.key, /*joining=*/true, replaces, raft::member_goal::automatic};
    return {std::move(c), {}};
}

inline granted_request grant_remove(raft::configuration c, const change_request& request,
                                    const progress_map& progress) {
    const auto found = c.members.find(request.node);
    if (found == c.members.end()) {
        if (is_fulfilled(c, request)) return {};
        return {std::nullopt, node_text(request.node) + " is not a member"};
    }
    if (request.force && !c.is_voter(request.node)) {
        c.members.erase(found);
        return {std::move(c), {}};
    }
    if (found->second.goal == raft::member_goal::gone) return {};
    found->second.goal = raft::member_goal::gone;
    if (!c.voters.contains(request.node)) return {std::move(c), {}};
    // A goal cannot be withdrawn, so one that could only wait is refused. It is probably the wrong id.
    raft::voter_set staying = c.voters;
    std::erase_if(staying,
                  [&](const auto& voter) { return c.members.at(voter.first).goal == raft::member_goal::gone; });
    if (staying.empty()) return {std::nullopt, node_text(request.node) + " is the last voter"};
    if (!has_majority(c.voters, progress)) return {std::nullopt, {}, "a majority of the voters"};
    if (!has_majority(staying, progress))
        return {std::nullopt, "without " + node_text(request.node) + ", the voters would need " +
                                  nodes_text(absent(staying, progress)) + " to answer and vote"};
    return {std::move(c), {}};
}

}  // namespace detail

LOCKSTEP_DECL member_move next_move(const raft::configuration& present, const progress_map& progress) {
    return detail::move_planner(present, progress).plan();
}

LOCKSTEP_DECL bool awaits_drop(const raft::configuration& present) {
    return std::ranges::any_of(present.members, [&](const auto& member) {
        return member.second.goal == raft::member_goal::gone && !present.is_voter(member.first);
    });
}

LOCKSTEP_DECL granted_request grant(const raft::configuration& present, const change_request& request,
                                    const progress_map& progress) {
    return request.kind == change_request::what::add ? detail::grant_add(present, request, progress)
                                                     : detail::grant_remove(present, request, progress);
}

LOCKSTEP_DECL bool is_fulfilled(const raft::configuration& committed, const change_request& request) {
    if (request.kind == change_request::what::add) return owner_of(committed, request.key) != no_node;
    return request.node != no_node && committed.has_removed(request.node);
}

LOCKSTEP_DECL node_id owner_of(const raft::configuration& c, const public_key& key) {
    for (const auto& [node, member] : c.members)
        if (!key.empty() && member.key == key) return node;
    return no_node;
}

}  // namespace lockstep
