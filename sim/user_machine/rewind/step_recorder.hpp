// Takes the place of the user's machine in a rewind_run. Its state is the list of steps that it was given, so a check
// can tell exactly which commands a node has. It loads the snapshots of a watched_machine too.
#pragma once

#include <sim/user_machine/machine_history.hpp>

#include <lockstep/base/byte_reader.hpp>

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

namespace lockstep::sim {

struct recorded_step {
    static constexpr std::uint64_t timer = ~std::uint64_t{0};

    log_index index;
    cluster_time now;
    std::uint64_t number = timer;  ///< of the command
    friend bool operator==(const recorded_step&, const recorded_step&) = default;
};
using recorded_steps = std::vector<recorded_step>;

inline recorded_step record_of(const history_step& step) {
    return {step.at.index, step.at.now, step.is_timer ? recorded_step::timer : step.number};
}

/// As long as its steps are those of `history`, it has that history's answers and timers. A reader gets recorded_steps.
class step_recorder final : public any_machine {
public:
    /// `first_due` is the next_due() of a new machine.
    step_recorder(const machine_history& history, std::optional<cluster_time> first_due)
        : history_(history), first_due_(first_due) {}

    void apply(const apply_context& at, const shared_bytes& command, std::uint32_t, byte_sink& answer) override {
        steps_.push_back({at.index, at.now, byte_reader(command.view()).number<std::uint64_t>()});
        if (const history_step* const known = last_in_history()) answer.write(known->answer.view());
    }
    void on_time(const apply_context& at) override { steps_.push_back({at.index, at.now}); }
    std::optional<cluster_time> next_due() const override {
        if (steps_.empty()) return first_due_;
        const history_step* const known = last_in_history();
        return known ? known->due : std::nullopt;
    }
    std::uint64_t digest() const override { return steps_.size(); }
    const void* get() const noexcept override { return &steps_; }

    frozen_machine freeze() const override {
        return [steps = steps_](byte_sink& to, std::uint32_t) {
            to.write(bytes_le(own_snapshot, std::uint64_t{steps.size()}));
            for (const recorded_step& s : steps)
                to.write(
                    bytes_le(s.index.value, static_cast<std::uint64_t>(s.now.time_since_epoch().count()), s.number));
        };
    }
    /// A start must not compare its bytes with those that the user's machine has left in a copied directory.
    void save(byte_sink&, std::uint32_t) const override { throw broken_pipe{errc::too_large}; }
    void load(byte_source& from, std::uint32_t) override {
        const auto number = [&from] {
            std::array<std::byte, sizeof(std::uint64_t)> bytes{};
            from.read(bytes);
            return byte_reader(bytes).number<std::uint64_t>();
        };
        if (const std::uint64_t count = number(); count != own_snapshot) {
            while (steps_.size() < count) steps_.push_back(record_of(history_[steps_.size()]));
            return;
        }
        for (std::uint64_t left = number(); left != 0; --left)
            steps_.push_back(
                {log_index(number()), cluster_time(duration(static_cast<duration::rep>(number()))), number()});
    }

private:
    /// Stands where the snapshot of a watched_machine has its number of steps.
    static constexpr std::uint64_t own_snapshot = ~std::uint64_t{0};

    const history_step* last_in_history() const {
        if (steps_.size() > history_.size()) return nullptr;
        const history_step& step = history_[steps_.size() - 1];
        return record_of(step) == steps_.back() ? &step : nullptr;
    }

    const machine_history& history_;
    std::optional<cluster_time> first_due_;
    recorded_steps steps_;
};

/// The nodes must treat it as they treat the user's machine, of kind `real`.
inline machine_kind recorder_kind(const machine_history& history, const machine_kind& real) {
    machine_kind kind{{}, real.version, real.takes_bytes};
    kind.has_time = real.has_time;
    kind.make = [&history, due = real.make()->next_due()] { return std::make_unique<step_recorder>(history, due); };
    return kind;
}

}  // namespace lockstep::sim
