// Notes how far a machine_node has applied its log, so that its next start can replay that far without a leader.
// The notes also reveal a log that has lost entries. Format: docs/internals/formats/machines.md.
//
// A note is only a hint: losing one loses no command. So it is overwritten in place, and errors are ignored.
// Each of the two files has one writer. Commands never wait for the periodic note, and reads never queue behind it.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/node/state/member_state.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <utility>

namespace lockstep {

inline constexpr std::string_view applied_file_name = "applied";
inline constexpr std::string_view shown_file_name = "shown";

inline byte_buffer encode_applied_note(const cluster_id& cluster, log_position at) {
    byte_buffer bytes;
    append_le(bytes, at.index.value);
    append_le(bytes, at.term.value);
    append_bytes(bytes, std::as_bytes(std::span(cluster.bytes)));
    return bytes;
}

namespace detail {

struct noted_positions {
    log_position applied;  ///< always an entry of this node's log
    log_position shown;    ///< may be that of an installed snapshot

    log_position last() const noexcept { return shown.index > applied.index ? shown : applied; }
    log_evidence evidence(const snapshot_record& snapshot) const {
        log_evidence all = evidence_of(snapshot);
        all.add_logged(applied);
        all.add_state(shown, snapshot.at);
        return all;
    }
};

}  // namespace detail

/// A note has position 0 unless it is intact and belongs to `cluster`. Fails only for a shortage. Blocking.
template <file_system FileSystem>
result<detail::noted_positions> read_applied_notes(FileSystem& fs, typename FileSystem::directory& state,
                                                   const cluster_id& cluster) {
    const auto read = [&](std::string_view name) -> result<log_position> {
        const auto bytes = storage::detail::read_file_retrying(fs, state, name);
        if (lockstep::detail::is_shortage(bytes.error())) return bytes.error();
        if (!bytes) return log_position{};
        byte_reader in(*bytes);
        const log_position at{log_index(in.number<std::uint64_t>()), term(in.number<std::uint64_t>())};
        return equal(*bytes, encode_applied_note(cluster, at)) ? at : log_position{};
    };
    const auto applied = read(applied_file_name);
    const auto shown = applied ? read(shown_file_name) : applied;
    if (!shown) return shown.error();
    return detail::noted_positions{*applied, *shown};
}

/// Runs on the event loop of `rt`, which must outlive it.
template <runtime Runtime, file_system FileSystem>
class applied_notes {
public:
    /// Called on the machine's lane, before a caller sees the state at this position. Blocking.
    using shown_function = std::function<void(log_position)>;

    applied_notes(Runtime& rt, duration write_interval) : rt_(rt), write_interval_(write_interval) {}

    /// `noted` comes from read_applied_notes().
    void open(std::shared_ptr<member_state<FileSystem>> state, log_position noted) {
        state_ = std::move(state);
        at_start_ = noted;
        if (const auto& founding = state_->identity().founding) cluster_ = founding->cluster;
    }
    /// Reads may begin before the consensus core does. A machine on disk may then be ahead of the notes already, and
    /// may yet lose its files.
    [[nodiscard]] shown_function shown_in(const cluster_id& cluster) const {
        return [state = state_, cluster, noted = std::make_shared<log_index>(at_start_.index)](log_position at) {
            if (at.index <= *noted) return;
            if (state->overwrite(shown_file_name, encode_applied_note(cluster, at))) *noted = at.index;
        };
    }
    /// Call once the consensus core runs, with the last entry that it knows as committed. `is_logged` is false
    /// if only the snapshot has that entry.
    [[nodiscard]] shown_function begin(const cluster_id& cluster, log_position committed, bool is_logged) {
        if (cluster == cluster_) lowest_ = at_start_.index;
        cluster_ = cluster;
        if (committed.index < at_start_.index) at_start_ = committed;  // the log lacks the noted entry
        shown_function note = shown_in(cluster);
        at_start_ = committed;
        if (is_logged && committed.index >= lowest_) applied_ = committed;
        return note;
    }
    /// An earlier run may have shown the state up to this index.
    log_index replay_end() const noexcept { return at_start_.index; }

    /// Precondition: the entry has come from the log.
    void advance(log_position applied) {
        if (applied.index <= applied_.index || applied.index < lowest_) return;
        applied_ = applied;
        if (!is_write_due_) write_soon();
    }

    void stop() noexcept { alive_.end(); }
    /// Writes and syncs the last note. Blocking. Precondition: stop() was called, and no background job runs.
    void finish() {
        if (applied_.index == log_index{}) return;
        (void)state_->overwrite(applied_file_name, encode_applied_note(cluster_, applied_), /*syncs=*/true);
    }

private:
    void write_soon() {
        is_write_due_ = true;
        rt_.schedule(rt_.now() + write_interval_, alive_.guard([this] { write(); }));
    }
    void write() {
        auto job = [state = state_, note = encode_applied_note(cluster_, applied_)] {
            (void)state->overwrite(applied_file_name, note);
        };
        rt_.offload(lane::files, std::move(job), alive_.guard([this, written = applied_] {
            is_write_due_ = false;
            if (applied_ != written) write_soon();
        }));
    }

    Runtime& rt_;
    duration write_interval_;
    std::shared_ptr<member_state<FileSystem>> state_;
    cluster_id cluster_;
    log_position at_start_;
    log_position applied_;  ///< a replay does not lower it
    log_index lowest_;      ///< a lower note would erase the proof that the log has lost entries
    bool is_write_due_ = false;
    lifetime alive_;
};

}  // namespace lockstep
