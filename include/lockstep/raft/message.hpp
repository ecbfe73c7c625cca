// The messages between Raft cores, as plain values. `cluster/codec/` defines their encoding.
#pragma once

#include <lockstep/raft/configuration.hpp>
#include <lockstep/raft/entry.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

namespace lockstep::raft {

/// Requests a vote, or, with `pre`, asks whether the receiver would grant one (pre-vote). The term of the message is
/// the term in which the sender wants to lead: its own term, or for a pre-vote its own term + 1.
struct vote_request {
    bool pre = false;
    log_index last_index;
    lockstep::term last_term;
    bool transfer = false;  ///< the leader asked for this election, so voters answer although they hear a leader
    friend bool operator==(const vote_request&, const vote_request&) = default;
};

/// A granted reply carries the requested term. A rejection carries the voter's own term.
struct vote_reply {
    bool pre = false;
    bool granted = false;
    friend bool operator==(const vote_reply&, const vote_reply&) = default;
};

/// Replicates `entries`, which follow `prev_index` without a gap. An append without entries only checks
/// whether the logs match.
struct append_request {
    log_index prev_index;
    lockstep::term prev_term;
    log_index commit;
    std::vector<entry> entries;
    friend bool operator==(const append_request&, const append_request&) = default;
};

/// Accepted: `index` is the last index that is durable on the follower and matches this leader's log.
///
/// Rejected: `rejected_prev` is the refused prev_index. `index` is the largest index at or below it whose term is at
/// most the leader's prev_term, and `hint_term` is the term at `index`. So each probe skips a whole term.
struct append_reply {
    bool rejected = false;
    log_index index{};
    log_index rejected_prev{};
    lockstep::term hint_term{};
    friend bool operator==(const append_reply&, const append_reply&) = default;
};

/// Sent by the leader, and never queued behind entries. `commit` is min(leader's commit index, the receiver's match
/// index). The receiver answers it unless `round` is 0; such a heartbeat only updates the commit index.
struct heartbeat {
    log_index commit;
    std::uint64_t round = 0;  ///< number of the heartbeat round, which replies repeat; increases by 1 per round
    friend bool operator==(const heartbeat&, const heartbeat&) = default;
};
struct heartbeat_reply {
    std::uint64_t round = 0;
    friend bool operator==(const heartbeat_reply&, const heartbeat_reply&) = default;
};

/// A follower forwards commands to the leader. The message may be lost or repeated; the session numbers in the commands
/// ensure that each is applied once. It is not part of Raft, so its term is 0.
struct forwarded_proposal {
    std::vector<shared_bytes> commands;
    friend bool operator==(const forwarded_proposal&, const forwarded_proposal&) = default;
};

/// A follower requests a read index from the leader. The reply says whether the leader could give one. The
/// term of both is 0.
struct read_request {
    std::uint64_t id = 0;
    friend bool operator==(const read_request&, const read_request&) = default;
};
struct read_reply {
    std::uint64_t id = 0;
    bool ok = false;
    log_index index;
    friend bool operator==(const read_reply&, const read_reply&) = default;
};

/// The leader no longer has the entries that a follower needs, and names its newest snapshot instead. This message
/// carries no state: the follower fetches the snapshot separately, and then acknowledges the position as if it had
/// appended the entries.
struct snapshot_offer {
    log_position at;
    std::optional<configuration_at> configuration{};  ///< the one in force at `at`; empty if that is the founding one
    friend bool operator==(const snapshot_offer&, const snapshot_offer&) = default;
};

/// The leader hands over: the receiver stands for election at once, without a pre-vote.
struct timeout_now {
    friend bool operator==(const timeout_now&, const timeout_now&) = default;
};

using message_body = std::variant<vote_request, vote_reply, append_request, append_reply, heartbeat, heartbeat_reply,
                                  forwarded_proposal, read_request, read_reply, snapshot_offer, timeout_now>;

struct message {
    node_id from;
    node_id to;
    lockstep::term term;
    message_body body;
    friend bool operator==(const message&, const message&) = default;
};

/// Whether `m` is small, and should overtake the entries that are on their way to the same node. A heartbeat that only
/// tells the commit index is not: it shares a write with the next append.
inline bool is_urgent(const message& m) {
    if (const auto* beat = std::get_if<heartbeat>(&m.body)) return beat->round != 0;
    return !std::holds_alternative<append_request>(m.body) && !std::holds_alternative<forwarded_proposal>(m.body) &&
           !std::holds_alternative<snapshot_offer>(m.body);
}

/// Whether `m` is an append with a configuration entry, or a snapshot offer with a configuration.
inline bool carries_configuration(const message& m) {
    if (const auto* offer = std::get_if<snapshot_offer>(&m.body)) return offer->configuration.has_value();
    const auto* append = std::get_if<append_request>(&m.body);
    return append != nullptr && std::ranges::contains(append->entries, entry_kind::configuration, &entry::kind);
}

}  // namespace lockstep::raft
