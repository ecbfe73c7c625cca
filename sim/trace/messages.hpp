// Describes messages and log entries for a trace, and records when messages are sent, received or lost. Nothing is
// recorded if the world has no recorder.
#pragma once

#include <sim/trace/recorder.hpp>

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/checksum.hpp>
#include <lockstep/base/config.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/raft/message.hpp>

#include <cstdint>
#include <string>
#include <string_view>

namespace lockstep::sim {

/// A message's description, and its machine-readable fields: `type`, `term` and indexes.
struct message_words {
    std::string text;
    trace_values values;
};
LOCKSTEP_DECL message_words words_of(const raft::message& m);
/// Describes a frame between nodes. A frame that cannot be decoded gets the type "unreadable".
LOCKSTEP_DECL message_words words_of(const shared_bytes& frame);
/// Describes a command of a replicated state machine.
LOCKSTEP_DECL std::string words_of_numbered(const shared_bytes& data);
using command_speaker = std::string (*)(const shared_bytes& data);
/// Describes the effect of a log entry.
LOCKSTEP_DECL std::string words_of(const raft::entry& e, command_speaker words_of_command);

/// Records a send. Returns the event id to pass to trace_received() or trace_lost().
template <class Message>
std::uint64_t trace_sent(world& w, node_id from, node_id to, const Message& m) {
    trace_recorder* r = w.recorder();
    if (!r || !r->wants(traced::send)) return 0;
    message_words words = words_of(m);
    words.values.add("to", to.value);
    return r->record(trace_lane::of(from), traced::send, std::move(words.text), std::move(words.values));
}

template <class Message>
void trace_received(world& w, std::uint64_t sent, node_id from, node_id to, const Message& m) {
    trace_recorder* r = w.recorder();
    if (!r || !r->wants(traced::receive)) return;
    message_words words = words_of(m);
    words.values.add("from", from.value);
    if (sent) words.values.add("sent", sent);
    r->record(trace_lane::of(to), traced::receive, std::move(words.text), std::move(words.values), {}, {sent});
}

inline void trace_lost(world& w, std::uint64_t sent, node_id to, std::string_view why) {
    trace_recorder* r = w.recorder();
    if (!r || sent == 0) return;
    r->record({}, traced::lost, std::string(why), trace_values().add("to", to.value).add("sent", sent), {}, {sent});
}

// The same for frames on connections, which carry no event ids.

inline void trace_frame_sent(world& w, node_id from, node_id to, channel on, const shared_bytes& frame) {
    const std::uint64_t id = trace_sent(w, from, to, frame);
    if (id == 0) return;
    const frame_matcher::way way{from, to, static_cast<std::uint64_t>(on)};
    trace_lost(w, w.recorder()->frames().sent(way, id, checksum(frame.view())), to, "nobody took it");
}

inline void trace_frame_received(world& w, node_id from, node_id to, channel on, const shared_bytes& frame) {
    trace_recorder* r = w.recorder();
    if (!r) return;
    const frame_matcher::way way{from, to, static_cast<std::uint64_t>(on)};
    const frame_matcher::match m = r->frames().received(way, checksum(frame.view()));
    for (const std::uint64_t id : m.lost) trace_lost(w, id, to, "its connection broke");
    trace_received(w, m.sent, from, to, frame);
}

/// Records the loss of all frames in flight to a process that has ended.
inline void trace_frames_ended(world& w, node_id to) {
    trace_recorder* r = w.recorder();
    if (!r) return;
    for (const std::uint64_t id : r->frames().ended(to)) trace_lost(w, id, to, "the receiver is gone");
}

}  // namespace lockstep::sim

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <sim/trace/impl/messages.ipp>
#endif
