// The notes from which a machine_node replays its log without a leader: the member's log_note, and the file `shown`.
// Format: docs/internals/formats/machines.md.
//
// The log_note follows the applied entry with a delay. `shown` is written before a read ends, so that no later run shows
// an older state. It is only a hint: it is overwritten in place, and errors are ignored.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/cluster/node/state/member_state.hpp>

#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <utility>

namespace lockstep {

inline constexpr std::string_view shown_file_name = "shown";

/// The first fields of a log_note.
inline byte_buffer encode_applied_note(const cluster_id& cluster, log_position at) {
    byte_buffer bytes;
    append_le(bytes, at.index.value);
    append_le(bytes, at.term.value);
    append_bytes(bytes, std::as_bytes(std::span(cluster.bytes)));
    return bytes;
}

namespace detail {

struct noted_positions {
    log_note note;
    log_position shown;  ///< may be that of an installed snapshot

    log_position last() const noexcept { return shown.index > note.applied.index ? shown : note.applied; }
    log_evidence evidence(const snapshot_record& snapshot) const {
        log_evidence all = evidence_of(snapshot, note);
        all.add_state(shown, snapshot.at);
        return all;
    }
};

}  // namespace detail

/// A note has position 0 unless it is intact and belongs to `cluster`. Fails only for a shortage. Blocking.
template <file_system FileSystem>
result<detail::noted_positions> read_applied_notes(FileSystem& fs, typename FileSystem::directory& state,
                                                   const cluster_id& cluster) {
    const auto note = read_log_note(fs, state, cluster);
    const auto shown = note ? read_log_note(fs, state, cluster, shown_file_name) : note;
    if (!shown) return shown.error();
    return detail::noted_positions{*note, shown->applied};
}

/// Runs on the event loop.
template <file_system FileSystem>
class applied_notes {
public:
    /// Called on the machine's lane, before a caller sees the state at this position. Blocking.
    using shown_function = std::function<void(log_position)>;

    /// `noted` comes from read_applied_notes().
    void open(std::shared_ptr<member_state<FileSystem>> state, log_position noted) {
        state_ = std::move(state);
        at_start_ = noted;
    }
    /// Reads may begin before the consensus core does. A machine on disk may then be ahead of the notes already, and
    /// may yet lose its files.
    [[nodiscard]] shown_function shown_in(const cluster_id& cluster) const {
        return [state = state_, cluster, noted = std::make_shared<log_index>(at_start_.index)](log_position at) {
            if (at.index <= *noted) return;
            if (state->overwrite(shown_file_name, encode_applied_note(cluster, at))) *noted = at.index;
        };
    }
    /// Call once the consensus core runs, with the last entry that it knows as committed.
    [[nodiscard]] shown_function begin(const cluster_id& cluster, log_position committed) {
        if (committed.index < at_start_.index) at_start_ = committed;  // the log lacks the noted entry
        shown_function note = shown_in(cluster);
        at_start_ = committed;
        return note;
    }
    /// An earlier run may have shown the state up to this index.
    log_index replay_end() const noexcept { return at_start_.index; }

private:
    std::shared_ptr<member_state<FileSystem>> state_;
    log_position at_start_;
};

}  // namespace lockstep
