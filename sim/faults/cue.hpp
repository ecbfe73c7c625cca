// A cue is a moment of a node's work for which a fault waits. Random times seldom hit such a moment.
#pragma once

#include <lockstep/base/probe.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace lockstep::sim {

/// The alternatives of raft::message_body, and then the other ones of envelope_body.
inline constexpr std::string_view cue_messages[] = {
    "vote_request",       "vote_reply",      "append_request", "append_reply",   "heartbeat",      "heartbeat_reply",
    "forwarded_proposal", "read_request",    "read_reply",     "snapshot_offer", "timeout_now",    "founding_query",
    "founding_state",     "synced_query",    "synced_report",  "barrier_query",  "barrier_answer", "digest_report",
    "problem_report",     "chunk_query",     "chunk_answer",   "prepare_query",  "prepare_answer", "snapshot_query",
    "snapshot_answer",    "barrier_verdict", "member_message", "machine_digest", "holdings_query", "holdings_answer"};

/// What a node `meets`. rare_steps.hpp chooses the rare moments.
enum class cue_moment : std::uint8_t { rare_call, rare_message, rare_probe, start, rare_job, call, job };
inline constexpr std::string_view cue_moments[] = {"rare_call", "rare_message", "rare_probe", "start",
                                                   "rare_job",  "call",         "job"};

enum class cue_verb : std::uint8_t { sends, gets, reaches, meets };
inline constexpr std::string_view cue_verb_names[] = {"sends", "gets", "reaches", "meets"};

constexpr std::span<const std::string_view> objects_of(cue_verb verb) noexcept {
    if (verb == cue_verb::reaches) return probe_names;
    if (verb == cue_verb::meets) return cue_moments;
    return cue_messages;
}

struct cue {
    cue_verb verb = cue_verb::sends;
    std::size_t object = 0;  ///< an index into objects_of(verb)
    friend bool operator==(const cue&, const cue&) = default;
};

inline cue cue_of(cue_moment moment) noexcept { return {cue_verb::meets, static_cast<std::size_t>(moment)}; }

inline std::optional<cue> cue_named(cue_verb verb, std::string_view object) {
    const auto objects = objects_of(verb);
    const auto found = std::ranges::find(objects, object);
    if (found == objects.end()) return std::nullopt;
    return cue{verb, static_cast<std::size_t>(found - objects.begin())};
}

/// Such as "sends chunk_query".
inline std::string to_text(const cue& c) {
    return std::string(cue_verb_names[static_cast<std::size_t>(c.verb)]) + " " +
           std::string(objects_of(c.verb)[c.object]);
}

}  // namespace lockstep::sim
