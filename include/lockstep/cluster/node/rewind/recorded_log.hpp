// A state and the log entries after it, which no node is writing, and their replay with the node's own machine_state.
// Blocking.
#pragma once

#include <lockstep/cluster/machine/machine_state.hpp>
#include <lockstep/cluster/node/rewind/rewind_texts.hpp>

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// The `detail` of each failure is a whole message. No function writes to the disk.
class recorded_log {
public:
    explicit recorded_log(std::string path) : path_(std::move(path)) {}
    recorded_log(const recorded_log&) = delete;
    recorded_log& operator=(const recorded_log&) = delete;
    virtual ~recorded_log() = default;

    /// Call once, before all other functions. `takes_bytes` is that of machine_kind.
    virtual storage_error open(bool takes_bytes) = 0;

    log_index first_index() const noexcept { return first_.index; }
    log_index last_index() const noexcept { return last_; }

    /// Brings a new `state` to that index. Lets the exceptions of the machine's apply() and on_time() pass.
    storage_error replay(machine_state& state, log_index to) {
        if (std::string why = missing_state_text(path_, first_index(), last_, to); !why.empty())
            return {errc::invalid_argument, std::move(why)};
        if (const storage_error failure = load(state); failure.code)
            return failed(failure.code, "the state at index " + std::to_string(first_index().value) +
                                            " cannot be loaded (" + failure.detail + ")");
        while (state.position().index < to) {
            std::vector<raft::entry> entries;
            if (storage_error failure = read(state.position().index + 1, to, entries); failure.code) return failure;
            for (const raft::entry& e : entries)
                if (storage_error failure = apply(state, e); failure.code) return failure;
        }
        return {};
    }

protected:
    static constexpr std::size_t piece_bytes = 4 << 20;

    /// Gives a new `state` that of first_index().
    virtual storage_error load(machine_state& state) = 0;
    /// Appends the first entries of the range: at least one, and about `piece_bytes`.
    virtual storage_error read(log_index from, log_index to, std::vector<raft::entry>& entries) = 0;

    storage_error failed(error_code code, const std::string& what) const { return {code, path_ + ": " + what}; }

    const std::string path_;
    log_position first_;
    log_index last_;

private:
    storage_error apply(machine_state& state, const raft::entry& e) const {
        const auto entry = [&e] { return "entry " + std::to_string(e.index.value); };
        try {
            const result<> applied = state.replay(e);
            return applied ? storage_error{} : failed(applied.error(), entry() + " cannot be read");
        } catch (const unfitting_bytes& why) {
            return failed(errc::machine_failed, entry() + " is no command of this machine (" + why.what() + ")");
        }
    }
};

}  // namespace lockstep::detail
