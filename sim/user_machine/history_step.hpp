// One step in the history of the user's machine, with what the reference machine made of it.
#pragma once

#include <sim/user_machine/machine_subject.hpp>

#include <lockstep/cluster/machine/feed_notes.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace lockstep::sim {

/// A command, or a call of on_time().
struct history_step {
    apply_context at{};
    std::uint64_t number = 0;  ///< names the command among all that clients have sent
    drawn_command command{};
    bool is_timer = false;
    shared_bytes answer{};
    bool is_answered = false;
    std::string answer_kind{};
    std::size_t commands = 0;  ///< in the history, up to and including this step
    // Of the state after the step.
    std::uint64_t digest = 0;
    std::optional<cluster_time> due{};
    std::uint64_t feed_cursors = 0;  ///< see feed_notes::cursors_reached_by()

    void give_to(any_machine& m, byte_sink& its_answer) const {
        if (is_timer) m.on_time(at);
        else m.apply(at, command.encoded.bytes, command.encoded.version, its_answer);
    }
    /// As give_to(), but the command does not pass through serialize(). Returns false if the answer does not survive it.
    bool give_original_to(any_machine& m, byte_sink& its_answer) const {
        if (!is_timer) return command.apply_original(m, at, its_answer);
        m.on_time(at);
        return true;
    }
};

}  // namespace lockstep::sim
