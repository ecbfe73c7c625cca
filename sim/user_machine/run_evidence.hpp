// What one run leaves behind, so that its failure or crash can be shrunk to a few commands.
#pragma once

#include <sim/user_machine/machine_history.hpp>

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim::detail {

/// The past of one copy of the machine.
struct copy_past {
    const machine_history* history = nullptr;
    std::optional<std::size_t> steps{};         ///< of the history; all if unset
    std::optional<std::size_t> loaded_after{};  ///< the same for the snapshot that it has loaded

    std::size_t end() const { return steps.value_or(history->size()); }
};

/// A failure of the user's machine.
struct accusation {
    static constexpr const char* other_answer = "answer differs";
    static constexpr const char* other_state = "state differs";
    /// The kind of a failure that ends the process.
    static constexpr const char* crash = "crash";
    /// The kind of an exception of a test framework, which prints a failure for each repetition.
    static constexpr const char* framework = "foreign exception";

    accusation(std::string its_kind, const copy_past& past)
        : kind(std::move(its_kind)), loaded_after(past.loaded_after) {
        for (std::size_t at = 0; at < past.end(); ++at) steps.push_back((*past.history)[at]);
    }

    std::string kind;
    std::vector<history_step> steps;
    std::optional<std::size_t> loaded_after;
    std::string text;         ///< without the list of commands
    bool is_of_node = false;  ///< a node of a cluster differs from the reference
};

struct run_evidence {
    bool wants_cause = true;  ///< finding the likely cause repeats the history several times
    std::optional<accusation> failed{};
    copy_past running{};  ///< has a history while the user's machine or check runs
};

}  // namespace lockstep::sim::detail
