// The committed commands with their right answers, and the reference machine that gave these. It gets each command
// once, in log order, and never loads a snapshot. Experiments with further machines tell why another one differs.
#pragma once

#include <sim/user_machine/machine_subject.hpp>

#include <lockstep/machine/machine_state.hpp>

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::sim {

struct history_step {
    log_index index;
    std::uint64_t number = 0;  ///< names the command among all that clients have sent
    drawn_command command;
    shared_bytes answer{};
    std::uint64_t digest = 0;  ///< of the state after the command
};

/// Every function may throw what the user's code throws.
class machine_history {
public:
    explicit machine_history(const machine_subject& subject)
        : subject_(subject), reference_(subject.kind.make()), has_equality_(static_cast<bool>(subject.equal)) {}

    /// Returns false if the answer does not survive its serialize().
    bool append(log_index index, std::uint64_t number, drawn_command command) {
        history_step& step = steps_.emplace_back(history_step{index, number, std::move(command)});
        byte_sink answer;
        const bool survives = step.command.apply_original(*reference_, index, answer);
        step.answer = shared_bytes(std::move(answer.held()));
        step.digest = reference_->digest();
        return survives;
    }
    std::size_t size() const noexcept { return steps_.size(); }
    const history_step& operator[](std::size_t position) const { return steps_.at(position); }
    const any_machine& reference() const noexcept { return *reference_; }

    bool holds(const any_machine& m) const { return !subject_.holds || subject_.holds(m.get()); }

    /// How a machine that has applied the whole history differs from the reference; empty if it does not.
    std::string difference(const any_machine& m) {
        if (m.digest() != reference_->digest()) return "digest() returns another value";
        // Loading may bring a state into a normal form.
        if (fingerprint(m) != fingerprint(*reference_) &&
            fingerprint(*reloaded(m)) != fingerprint(*reloaded(*reference_)))
            return "serialize() writes other values";
        if (!has_equality_ || subject_.equal(m.get(), reference_->get())) return {};
        // An operator== that compares pointers tells all machines apart.
        has_equality_ = subject_.equal(reloaded(m)->get(), reloaded(m)->get());
        return has_equality_ ? "operator== tells the two apart" : "";
    }

    std::unique_ptr<any_machine> reloaded(const any_machine& m) const {
        const byte_buffer bytes = saved(m);
        byte_source from(bytes);
        auto loaded = subject_.kind.make();
        loaded->load(from, subject_.kind.version);
        return loaded;
    }

    /// Why a machine differs from the reference, as far as repeating the history shows it.
    std::string likely_cause(bool has_loaded) {
        const std::string impure =
            "apply() is not deterministic. It may use only the machine's fields and the command: no static or global "
            "variable, random number, clock, address or uninitialised value.";
        const std::string forgetful = "serialize() leaves out a field of the machine, or apply() or digest() depends "
                                      "on the order of an unordered "
                                      "container, which a load changes.";
        if (repeat(way::original)) return impure;
        if (const auto at = repeat(way::encoded))
            return at == repeat(way::encoded) ? "serialize() leaves out a field of the command." : impure;
        if (!has_loaded) return impure;
        if (const auto at = repeat(way::reloaded)) return at == repeat(way::reloaded) ? forgetful : impure;
        return forgetful + " Or " + impure;
    }

private:
    enum class way : std::uint8_t {
        original,  ///< as the reference got the commands
        encoded,   ///< the commands pass through serialize()
        reloaded,  ///< the machine does too, after each command
    };

    /// Gives the history to a new machine. Returns the position at which it first differs, if it does.
    std::optional<std::size_t> repeat(way how) {
        std::size_t at = 0;
        bool is_equal = false;
        run_guarded([&] {
            auto m = subject_.kind.make();
            for (; at < size(); ++at) {
                const history_step& step = steps_[at];
                byte_sink answer;
                if (how == way::original) step.command.apply_original(*m, step.index, answer);
                else m->apply(step.index, step.command.encoded.bytes, step.command.encoded.version, answer);
                if (how == way::reloaded) m = reloaded(*m);
                if (!std::ranges::equal(answer.held(), step.answer.view()) || m->digest() != step.digest || !holds(*m))
                    return;
            }
            is_equal = difference(*m).empty();
        });
        return is_equal ? std::nullopt : std::optional(at);
    }

    byte_buffer saved(const any_machine& m) const {
        byte_sink to;
        m.freeze()(to, subject_.kind.version);
        return std::move(to.held());
    }
    /// Ignores the order of the bytes, since equal unordered containers write their items in different orders.
    std::uint64_t fingerprint(const any_machine& m) const {
        std::uint64_t sum = 0;
        for (const std::byte b : saved(m)) sum += mix64(std::to_integer<std::uint64_t>(b) + 1);
        return sum;
    }

    const machine_subject& subject_;
    std::unique_ptr<any_machine> reference_;
    std::deque<history_step> steps_;
    bool has_equality_;
};

}  // namespace lockstep::sim
