// Replays log entries against the outcomes that they had before, and finds the first difference. A node does that before
// it starts, and check_directory() before a deployment. Does no I/O.
#pragma once

#include <lockstep/cluster/machine/machine_state.hpp>
#include <lockstep/cluster/machine/outcomes/outcome_files.hpp>
#include <lockstep/cluster/member/newer_format.hpp>
#include <lockstep/cluster/member/start/new_cluster.hpp>

#include <cstdint>
#include <iterator>
#include <string>
#include <utility>

namespace lockstep {

/// Takes the records of the entries that `log` has after the stored state, which is at `first`.
inline outcome_format::reader outcome_reader_for(recovered_log log, log_position first) {
    const bool has_log = continues_from(log, first);
    return {first, [has_log, all = std::move(log)](log_position at) { return has_log && continues_from(all, at); }};
}

/// The `detail` of each failure is a whole message. After a failure, the state must not be used any more.
class replay_check {
public:
    /// `directory` is that of the node, for messages.
    replay_check(recorded_outcomes recorded, std::string directory)
        : recorded_(std::move(recorded)), directory_(std::move(directory)), same_until_(recorded_.first.index) {}

    /// The last entry that has a record.
    log_position end() const noexcept { return recorded_.last; }

    /// Applies the next entry, which is at most end().
    storage_error apply(machine_state& state, const raft::entry& e) {
        result<> read;
        storage_error failure = run_guarded([&] {
            read = state.replay(e);
            if (read) compare(state, e.index);
        });
        if (!read) failure = {read.error(), unreadable_entry_text(e.index, read.error())};
        else if (const std::string retyped = retyped_command(state, layouts_at(e.index), state.command_version());
                 !retyped.empty())
            failure = changed_type(retyped + ", so " + entry_text(e.index) + " would be misread");
        else if (failure.code)
            failure.detail = "the machine cannot repeat the past: it fails at " + entry_text(e.index) + " (" +
                             failure.detail + "). If the program has changed, start the former one";
        else if (!difference_.empty()) failure = changed_rule(difference_);
        if (failure.code) state.give_up();
        return failure;
    }

    /// Call after the last entry. The other members send commands and snapshots in the version that they have reached,
    /// so its types must not change even if this node has stored none.
    storage_error finish(machine_state& state) const {
        const std::uint32_t version = state.version_reached();
        if (!knows(state, recorded_.layouts, version)) return {};
        const machine_layouts &stored = recorded_.layouts.at(version), &own = state.layouts_of(version);
        std::string retyped = retyped_command(state, recorded_.layouts, version);
        if (retyped.empty()) retyped = retyped_text("state", version, stored.state, own.state);
        if (retyped.empty() && stored.is_newest && own.is_newest)
            retyped = retyped_text("answer", version, stored.answer, own.answer);
        if (retyped.empty()) return {};
        state.give_up();
        return changed_type(retyped);
    }

private:
    static std::string entry_text(log_index index) {
        return "entry " + std::to_string(index.value) + " of the Raft log";
    }

    /// Those of the program that has recorded this entry.
    const layouts_by_version& layouts_at(log_index index) const {
        const auto next = recorded_.layouts_from.upper_bound(index);
        return next == recorded_.layouts_from.begin() ? recorded_.layouts : *std::prev(next)->second;
    }

    static bool knows(const machine_state& state, const layouts_by_version& recorded, std::uint32_t version) {
        return version <= state.version() && recorded.contains(version);
    }

    static std::string retyped_command(const machine_state& state, const layouts_by_version& recorded,
                                       std::uint32_t version) {
        if (!knows(state, recorded, version)) return {};
        return retyped_text("command", version, recorded.at(version).command, state.layouts_of(version).command);
    }

    /// Whether this program writes such a value as the recorded one did. A newer one may have dropped the old form.
    static bool writes_alike(const machine_state& state, const layouts_by_version& recorded,
                             type_layout machine_layouts::* part) {
        const std::uint32_t version = state.version_reached();
        if (!knows(state, recorded, version)) return false;
        const type_layout &stored = recorded.at(version).*part, &own = state.layouts_of(version).*part;
        return stored == own || layout_difference(stored, own).empty();
    }

    void compare(const machine_state& state, log_index index) {
        const entry_outcome before = recorded_.entries[index - recorded_.first.index - 1], now = state.outcome();
        if (before != now && before != entry_outcome::unknown && now != entry_outcome::unknown) {
            if (before == entry_outcome::timer || now == entry_outcome::timer)
                difference_ = "its timers differ at " + entry_text(index);
            else if (writes_alike(state, layouts_at(index), &machine_layouts::answer))
                difference_ = "it gives another answer to " + entry_text(index);
        }
        const auto print = recorded_.states.find(index);
        if (!difference_.empty() || print == recorded_.states.end()) return;
        if (!writes_alike(state, *print->second.layouts, &machine_layouts::state)) return;
        const log_index first = std::exchange(same_until_, index) + 1;
        if (!states_differ(*print->second.state, state.print().value_or(state_print{}))) return;
        difference_ = "it has another state after " + entry_text(index);
        if (first != index) difference_ += " (the first difference is at " + std::to_string(first.value) + " or later)";
    }

    storage_error changed_rule(const std::string& what) const {
        return {errc::machine_failed,
                "this program would change the past: " + what +
                    ". The program has changed, or is not deterministic. Raise `version`, and keep the old rule for "
                    "the old commands. To accept another past instead, remove " +
                    directory_ + "/" + std::string(outcome_file_prefix) + "*"};
    }
    static storage_error changed_type(const std::string& what) { return {errc::machine_failed, what + retyped_advice}; }

    recorded_outcomes recorded_;
    std::string directory_;
    log_index same_until_;  ///< the last entry after which the state was compared
    std::string difference_;
};

}  // namespace lockstep
