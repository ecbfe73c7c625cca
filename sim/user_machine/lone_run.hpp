// Gives commands to copies of the user's machine without a cluster, and moves the copies through snapshots.
// Commands cost little that way, and a field may change only once in thousands of them.
#pragma once

#include <sim/user_machine/lone_history.hpp>

#include <cstddef>
#include <cstdint>

namespace lockstep::sim {

/// Continues the history of `same`, which judges the copies. Use an object for one run.
class lone_run {
public:
    lone_run(world& w, const machine_subject& subject, same_machine& same)
        : world_(w), subject_(subject), same_(same), history_(w, subject, same),
          commands_(w.fork("commands without a cluster")), loads_(w.fork("loads without a cluster")) {
        same.leave_cluster();
    }

    /// The end of a seed: a copy loads the reference's state once.
    void after_cluster() {
        machine_copy copy = loaded(same_.history().reference(), machine_age::newest, subject_.kind.version);
        same_.compare(copy);
        for (std::size_t i = 0; i < commands_after_cluster && !world_.failed(); ++i) give(same_.draw(commands_), copy);
        same_.compare(copy);
    }

    /// A copy loads its own snapshots.
    void with_loads(std::uint64_t commands) {
        machine_copy copy = loaded(same_.history().reference(), machine_age::newest, subject_.kind.version);
        for (std::uint64_t i = 0; i < commands && can_go_on(); ++i) {
            give(same_.draw(commands_), copy);
            if (is_load_due()) reload(copy, machine_age::newest, subject_.kind.version);
        }
        same_.compare(copy);
    }

    /// An upgrade that never ends: commands and snapshots have the old version. One copy changes its program at random.
    /// Precondition: the history is empty, and the subject has an older version.
    void during_upgrade(std::uint64_t commands) {
        const std::uint32_t version = subject_.older->version;
        if (!subject_.older->has_time) history_.stop_time();
        machine_copy old = new_copy(subject_, machine_age::older), changing = new_copy(subject_, machine_age::newest);
        for (std::uint64_t i = 0; i < commands && can_go_on(); ++i) {
            const drawn_command command = same_.draw(commands_);
            if (command.encoded.version > version) continue;
            give(command, old);
            catch_up(changing);
            if (is_load_due()) reload(changing, loads_.one_in(2) ? machine_age::older : machine_age::newest, version);
        }
        same_.compare(loaded(*old.machine, machine_age::newest, version));
        reload(changing, machine_age::older, version);
        same_.compare(loaded(*changing.machine, machine_age::newest, version));
    }

private:
    static constexpr std::size_t commands_after_cluster = 256;
    static constexpr std::uint64_t loaded_bytes_per_command = 32;  ///< on average, so a large state is loaded seldom
    static constexpr std::uint64_t loads_per_comparison = 4;
    static constexpr std::uint64_t history_bytes_max = 32 << 20;
    /// The sum of the state's sizes at all commands: apply() and `holds` may read the whole state.
    static constexpr std::uint64_t visited_bytes_max = 512 << 20;

    bool can_go_on() const {
        return !world_.failed() && history_bytes_ < history_bytes_max && visited_bytes_ < visited_bytes_max;
    }
    bool is_load_due() { return loads_.one_in(2 + state_bytes_ / loaded_bytes_per_command); }

    void give(const drawn_command& command, machine_copy& copy) {
        history_.add(command);
        history_bytes_ += command.encoded.bytes.size();
        catch_up(copy);
    }
    void catch_up(machine_copy& copy) {
        history_bytes_ += history_.catch_up(copy);
        visited_bytes_ += state_bytes_;
    }

    machine_copy loaded(const any_machine& source, machine_age which, std::uint32_t version) {
        byte_sink saved;
        same_.save("a copy of the machine", [&] { source.freeze()(saved, version); });
        state_bytes_ = saved.size();
        machine_copy copy = new_copy(subject_, which);
        copy.commands = same_.history().size();
        byte_source from(saved.held());
        same_.load(copy, from, version);
        return copy;
    }
    void reload(machine_copy& copy, machine_age which, std::uint32_t version) {
        copy = loaded(*copy.machine, which, version);
        if (loads_.one_in(loads_per_comparison)) same_.compare(copy);
    }

    world& world_;
    const machine_subject& subject_;
    same_machine& same_;
    lone_history history_;
    random_generator commands_, loads_;
    std::uint64_t state_bytes_ = 0;  ///< of the last snapshot
    std::uint64_t history_bytes_ = 0, visited_bytes_ = 0;
};

}  // namespace lockstep::sim
