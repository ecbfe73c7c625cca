// Runs a saved and reloaded copy beside the user's machine. If the two behave alike, a load loses nothing, and cannot be
// the reason why other nodes differ. Lets no exception of the copy out.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/cluster/machine/any_machine.hpp>
#include <lockstep/cluster/machine/calls.hpp>

#include <cstdint>
#include <memory>

namespace lockstep {

enum class trial_result : std::uint8_t {
    none,
    alike,    ///< the copy has behaved like the machine through a whole window with commands
    differs,  ///< in this window or an earlier one
};

class reload_trial {
public:
    static constexpr std::size_t windows_max = 16;  ///< then the copy's memory is released

    bool is_running() const noexcept { return copy_ != nullptr; }

    /// Does nothing while a copy runs, or once one has differed. `is_window_empty`: no command came since the last digest.
    void begin(const any_machine& machine, const machine_kind& kind, bool is_window_empty) {
        if (copy_ || has_differed_) return;
        windows_ = 0;
        has_whole_window_ = is_window_empty;
        expect([&] {
            byte_sink saved;
            machine.freeze()(saved, kind.version);
            byte_source from(saved.held());
            copy_ = kind.make();
            copy_->load(from, kind.version);
            return true;
        });
    }

    /// `answer` is that of the machine.
    void apply(const apply_context& at, const machine_command& command, const byte_buffer& answer) {
        LOCKSTEP_ASSERT(is_running());
        has_commands_ = true;
        expect([&] {
            byte_sink of_copy;
            of_copy.set_unifies_nans(true);
            copy_->apply(at, command.bytes, command.version, of_copy);
            return of_copy.held() == answer;
        });
    }

    void on_time(const apply_context& at) {
        LOCKSTEP_ASSERT(is_running());
        expect([&] {
            copy_->on_time(at);
            return true;
        });
    }

    trial_result end_window(const any_machine& machine) {
        if (copy_) expect([&] { return copy_->digest() == machine.digest(); });
        if (!copy_) return has_differed_ ? trial_result::differs : trial_result::none;
        const bool counts = has_whole_window_ && has_commands_;
        has_whole_window_ = true;
        has_commands_ = false;
        if (++windows_ == windows_max) copy_.reset();
        return counts ? trial_result::alike : trial_result::none;
    }

private:
    void expect(const auto& is_alike) {
        try {
            has_differed_ = !is_alike();
        } catch (...) {
            has_differed_ = true;
        }
        if (has_differed_) copy_.reset();
    }

    std::unique_ptr<any_machine> copy_;
    std::size_t windows_ = 0;
    bool has_whole_window_ = false;
    bool has_commands_ = false;
    bool has_differed_ = false;
};

}  // namespace lockstep
