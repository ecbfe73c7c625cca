// Expectations make a scenario fail if it does not reach the case that it was written for. They check a node's state,
// a path on its disk or an operation's answer at a given time, the probes reached, or the number of events.
// Requirements check the same things, and state what must follow in every run that reaches the case.
#pragma once

#include <sim/core/checker.hpp>

#include <lockstep/base/ids.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/raft/configuration.hpp>
#include <lockstep/raft/core.hpp>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>

namespace lockstep::sim {

struct expectation {
    enum class what : std::uint8_t {
        reached,  ///< the run reached the probe
        not_reached,
        answered,  ///< operation `number` has been answered
        unanswered,
        down,  ///< the node is not running
        leads,
        follows,     ///< the node is a follower or a candidate
        votes,       ///< the committed configuration lists the node as a voter, and is not joint
        learns,      ///< it lists the node as a learner
        removed,     ///< it has dropped the node
        has,         ///< the node's directory has something at `path`
        term,        ///< the node's current term is `number`
        last_term,   ///< the node's last log entry has term `number`
        committed,   ///< the node's commit index is at least `number`
        synced,      ///< the node's directory reflects at least `number` entries
        thin,        ///< the node has exactly `number` thin files
        unwritable,  ///< the node reports exactly `number` paths that it cannot write
        events,      ///< the run took at most `number` events; detects busy loops
    };
    what kind = what::reached;
    duration at{};  ///< time of the check; expectations about the whole run are checked at its end
    node_id node;
    std::uint64_t number = 0;  ///< an operation number, term, entry count or event count, depending on `kind`
    probe place{};
    std::string path{};                   ///< relative to the replicated directory
    bool is_required = false;             ///< a line `require`, instead of `expect`
    std::optional<std::uint64_t> mode{};  ///< of the item at `path`
    friend bool operator==(const expectation&, const expectation&) = default;

    bool of_run() const noexcept { return of_probe() || kind == what::events; }
    bool of_probe() const noexcept { return kind == what::reached || kind == what::not_reached; }
    bool of_operation() const noexcept { return kind == what::answered || kind == what::unanswered; }
    bool of_members() const noexcept { return kind >= what::votes && kind <= what::removed; }
    bool counts_files() const noexcept { return kind == what::thin || kind == what::unwritable; }
    bool has_number() const noexcept { return kind >= what::term; }
};

/// The keywords used in scenario files, indexed by expectation::what.
inline constexpr std::string_view expectation_names[] = {
    "reached", "not-reached", "answered", "unanswered", "down",      "leads",  "follows", "votes",      "learns",
    "removed", "has",         "term",     "last-term",  "committed", "synced", "thin",    "unwritable", "events"};

inline std::string to_text(const expectation& e) {
    const std::string what(expectation_names[static_cast<std::size_t>(e.kind)]);
    if (e.of_probe()) return what + " " + std::string(to_string(e.place));
    if (e.of_run()) return what + " " + std::to_string(e.number);
    if (e.of_operation()) return "o" + std::to_string(e.number) + " " + what;
    if (e.kind == expectation::what::has) {
        std::string text = std::to_string(e.node.value) + " " + what + " " + e.path;
        char octal[24];
        if (e.mode) text.append(" mode ").append(octal, std::to_chars(octal, octal + sizeof octal, *e.mode, 8).ptr);
        return text;
    }
    return std::to_string(e.node.value) + " " + what + (e.has_number() ? " " + std::to_string(e.number) : "");
}

/// Whether a run passed all checkers, and failed only because it did not reach its case.
inline bool is_missed_expectation(const failure& f) { return f.kind.starts_with("expected"); }

/// Whether a node meets `e`. `core` is null if the node is down. Its directory reflects `synced` entries.
inline bool holds(const expectation& e, const raft::core* core, std::uint64_t synced) {
    if (e.kind == expectation::what::down) return core == nullptr;
    if (core == nullptr) return false;
    const bool leads = core->state_role() == raft::role::leader;
    switch (e.kind) {
        case expectation::what::leads: return leads;
        case expectation::what::follows: return !leads;
        case expectation::what::term: return core->current_term().value == e.number;
        case expectation::what::last_term: return core->term_at(core->last_index()) == lockstep::term(e.number);
        case expectation::what::committed: return core->commit_index().value >= e.number;
        case expectation::what::synced: return synced >= e.number;
        default: return false;
    }
}

/// Whether the committed configuration meets `e`. Precondition: e.of_members().
inline bool holds(const expectation& e, const raft::configuration& committed) {
    if (e.kind == expectation::what::removed) return committed.has_removed(e.node);
    if (e.kind == expectation::what::votes) return !committed.is_joint() && committed.is_voter(e.node);
    return committed.members.contains(e.node) && !committed.is_voter(e.node);
}

/// Describes a node's actual state, for the report of a failed expectation.
inline std::string standing_in_words(const raft::core* core, std::uint64_t synced = 0) {
    if (core == nullptr) return "the node is not running";
    static constexpr std::array roles{"follower", "pre-candidate", "candidate", "leader"};
    return std::string(roles.at(static_cast<std::size_t>(core->state_role()))) + ", term " +
           std::to_string(core->current_term().value) + ", last " + std::to_string(core->last_index().value) +
           " of term " + std::to_string(core->term_at(core->last_index()).value_or(lockstep::term{}).value) +
           ", commit " + std::to_string(core->commit_index().value) + ", applied " +
           std::to_string(core->applied_index().value) + (synced == 0 ? "" : ", synced " + std::to_string(synced));
}

inline std::optional<probe> probe_named(std::string_view name) {
    const auto found = std::find(std::begin(probe_names), std::end(probe_names), name);
    if (found == std::end(probe_names)) return std::nullopt;
    return static_cast<probe>(found - std::begin(probe_names));
}

}  // namespace lockstep::sim
