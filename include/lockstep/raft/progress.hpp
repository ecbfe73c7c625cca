// A leader's replication state for one follower: its match index, the appends in flight, and its last answer. Decides
// when to send an append, not what it contains.
#pragma once

#include <lockstep/base/member_kind.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/raft/byte_ledger.hpp>
#include <lockstep/raft/options.hpp>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>

namespace lockstep::raft {

/// probe: the leader searches for the last matching entry, with one append at a time.
/// replicate: appends are pipelined; `next` advances before they are acknowledged.
/// snapshot: the leader lacks entries that the follower needs. It offers a snapshot until the follower
/// acknowledges something new.
enum class progress_state : std::uint8_t { probe, replicate, snapshot };

struct progress {
    /// A `window` so large that only options::inflight_messages_max limits the number of appends in flight.
    static constexpr std::size_t window_max = std::numeric_limits<std::size_t>::max() / 2;

    /// Unacknowledged appends for a reader. One that has frozen costs the leader no more sends than these.
    static constexpr std::size_t reader_appends_max = 2;

    explicit progress(node_id id_) : id(id_) {}

    node_id id;
    bool counts = true;  ///< its disk is a voter; false: only receives entries
    log_index match;     ///< last matching index durable on the follower; if `counts`, never decreases within a term
    log_index next;      ///< next entry to send; always after `match`
    progress_state state = progress_state::probe;
    bool paused = false;  ///< in the states probe and snapshot: a message is unanswered
    /// Send the next append without entries: the follower may have received them and not written them yet.
    bool only_ask = false;
    byte_ledger inflight;
    std::size_t window = window_max;  ///< number of appends that may be in flight, if the options allow it
    log_index commit_told;            ///< the last commit index sent to the follower
    std::uint64_t round_answered = 0;
    std::uint64_t round_at_send = 0;  ///< the heartbeat round at the time of the last append
    time_point heard;
    std::optional<bool> ballot;  ///< answer to this candidate's vote request
    member_kind kind = member_kind::data;

    /// Forgets everything about the follower: this leader is new, or the follower has another disk.
    void reset(log_index last, time_point now) {
        match = log_index{};
        commit_told = log_index{};
        round_answered = round_at_send = 0;
        window = window_max;
        heard = now;
        probe_from(last + 1);
    }

    void probe_from(log_index from) {
        state = progress_state::probe;
        next = std::max(from, match + 1);
        paused = false;
        only_ask = false;
        inflight.clear();
    }

    bool may_send(const options& o) const noexcept {
        if (state != progress_state::replicate) return !paused;
        if (kind == member_kind::reader &&
            (inflight.count() >= reader_appends_max || inflight.bytes() >= o.reader_bytes_max))
            return false;
        return inflight.count() < std::min(window, o.inflight_messages_max) && inflight.bytes() < o.inflight_bytes_max;
    }

    std::size_t append_bytes_max(const options& o) const noexcept {
        return kind == member_kind::reader ? std::min(o.append_bytes_max, o.reader_bytes_max) : o.append_bytes_max;
    }

    /// An append that ends at `last` was sent. `bytes` is 0 if it had no entries.
    void sent(log_index last, std::size_t bytes, std::uint64_t round) {
        only_ask = false;
        round_at_send = round;
        if (state == progress_state::probe) {
            paused = true;
        } else if (bytes != 0) {
            inflight.add(last, bytes);
            next = last + 1;
        }
    }

    /// Enters the snapshot state, because the leader no longer has the entries after `match`. If a probe is unanswered,
    /// sending stays paused.
    void needs_snapshot() {
        state = progress_state::snapshot;
        only_ask = false;
        inflight.clear();
    }

    void offered(std::uint64_t round) {
        round_at_send = round;
        paused = true;
    }

    /// The follower has everything up to `index` on its disk. Returns whether `match` advanced.
    bool accepted(log_index index) {
        const bool news = index > match;
        match = std::max(match, index);
        // The end of the follower's log is known again, for example after it installed another leader's snapshot.
        const bool offer_is_over = state == progress_state::snapshot && news;
        if (offer_is_over || (state == progress_state::probe && index + 1 >= next)) {
            probe_from(match + 1);
            state = progress_state::replicate;
        }
        next = std::max(next, match + 1);
        const std::size_t before = inflight.count();
        inflight.release(match);
        window = std::min(window_max, window + before - inflight.count());
        return news;
    }

    /// The follower rejected an append after `prev`; the logs may match up to `hint`.
    ///
    /// A rejection is stale if `prev` was since acknowledged or another probe was sent. Acting on it would send entries
    /// twice. In the replicate state, a rejection can mean that appends arrived out of order. The window then restarts
    /// at one append, and grows by one with each acknowledgement, as in TCP. Otherwise everything in flight would be
    /// sent again after each rejection.
    bool rejected(log_index prev, log_index hint) {
        if (prev <= match || state == progress_state::snapshot) return false;
        if (state == progress_state::probe ? prev + 1 != next : prev >= next) return false;
        if (state == progress_state::replicate) window = 1;
        probe_from(std::min(prev, hint + 1));
        return true;
    }

    /// The follower lost acknowledged entries: nothing after `hint` is left.
    void lost(log_index hint) {
        match = std::min(match, hint);
        probe_from(hint + 1);
    }

    /// The follower answered a heartbeat. Appends sent before that heartbeat and not acknowledged were either lost, or
    /// wait for the follower's disk. An append without entries finds out: the follower rejects it if they were lost.
    void answered(std::uint64_t round) {
        round_answered = std::max(round_answered, round);
        if (round <= round_at_send) return;
        if (state != progress_state::replicate ? paused : !inflight.empty()) {
            paused = false;
            only_ask = state != progress_state::snapshot;
        }
    }

    /// Hashes the replication state. Excludes `heard`, an absolute time, and `ballot`, which only a candidate uses.
    template <class Sink>
    void fingerprint_into(Sink& sink) const {
        for (const log_index i : {match, next, commit_told}) sink.number(i.value);
        sink.number(static_cast<std::uint64_t>(state));
        sink.number((paused ? 1u : 0u) | (only_ask ? 2u : 0u));
        inflight.fingerprint_into(sink);
        sink.number(window);
        sink.number(round_answered);
        sink.number(round_at_send);
    }

    /// The connection broke. Sends nothing until the follower answers a heartbeat.
    void unreachable() {
        probe_from(match + 1);
        paused = true;
        round_at_send = 0;
    }
};

}  // namespace lockstep::raft
