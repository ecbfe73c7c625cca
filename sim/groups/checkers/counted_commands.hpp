// Checks that the members of a group apply one sequence of commands. It holds each answered command exactly once, at
// the position of its answer. It holds no refused command, and none of another group. Each timer fires once.
// Source: docs/reference.md, "Errors".
#pragma once

#include <sim/core/world.hpp>

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace lockstep::sim {

/// One group, from its founding to its erasure. No two commands of a run have the same number.
class counted_commands {
public:
    counted_commands(world& w, group_id group) : world_(w), group_(group) {}

    /// The number that the timer of a command adds to the sequence.
    static std::uint64_t timer_of(std::uint64_t command) noexcept { return command | std::uint64_t{1} << 63; }
    bool awaits_timer() const { return pending_.lower_bound(timer_of(0)) != pending_.end(); }

    void sent(std::uint64_t command) { pending_.insert(command); }
    /// The call has ended with an error that rules out any effect.
    void refused(std::uint64_t command) {
        if (pending_.erase(command) == 0) wrong("refuses a command that it has applied");
    }
    void answered(std::uint64_t command, std::uint64_t position) {
        world_.judged(checker_id::counted_commands);
        if (position >= sequence_.size() || sequence_[position] != command) wrong("gives a wrong answer");
        answered_ = std::max(answered_, position + 1);
    }

    /// A member has applied `position` commands before this one.
    void applied(std::uint64_t command, std::uint64_t position, bool sets_timer = false) {
        if (position == sequence_.size()) {
            if (pending_.erase(command) == 0) wrong("applies a repeated, refused or foreign command");
            sequence_.push_back(command);
            if (sets_timer) pending_.insert(timer_of(command));
        }
        if (position >= sequence_.size() || sequence_[position] != command)
            wrong("has two commands at position " + std::to_string(position));
    }
    void loaded(const std::vector<std::uint64_t>& state) {
        if (std::ranges::mismatch(state, sequence_).in1 != state.end()) wrong("loads a state that it never had");
    }

    /// The number of commands that a read must see if it begins now.
    std::uint64_t visible() const noexcept { return answered_; }
    void was_read(std::uint64_t count, std::uint64_t visible_before) {
        if (count < visible_before) wrong("reads a state that lacks an answered command");
    }

private:
    void wrong(const std::string& what) {
        world_.fail(exit_class::correctness, "group " + std::to_string(group_.value) + " " + what);
    }

    world& world_;
    group_id group_;
    std::set<std::uint64_t> pending_;  ///< sent, and neither applied nor refused
    std::vector<std::uint64_t> sequence_;
    std::uint64_t answered_ = 0;
};

}  // namespace lockstep::sim
