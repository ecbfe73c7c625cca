// The messages with which nodes join a cluster and change its members, or track their proposals. Plain values. Format:
// docs/internals/formats/members.md.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/keys.hpp>
#include <lockstep/raft/configuration.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

namespace lockstep {

/// Sent to each peer that connects, and to all peers when the sender's committed configuration changes.
struct members_notice {
    raft::configuration_at committed;
    std::string address;  ///< where the sender can be reached; empty if it does not know
    friend bool operator==(const members_notice&, const members_notice&) = default;
};

/// Asks the leader for a change. The leader remembers nothing, so the sender repeats it until it is done or refused.
struct change_request {
    enum class what : std::uint8_t {
        add = 0,  ///< a newcomer with a key, for which the leader chooses an id
        remove = 1,
        transfer = 2,
        add_named = 3,  ///< a newcomer of an open cluster, with the id `node`
        promote = 4,
        demote = 5,
        secure = 6,        ///< list the key of each member of an open cluster
        raise_format = 7,  ///< to shapes_log_format
    };
    std::uint64_t id = 0;
    what kind = what::add;
    node_id node{};  ///< the member that the request is about; for `add`, the one that the newcomer replaces
    /// For `remove`, as in member_change. For `promote`: a voter that does not answer is taken to have its listed disk.
    /// For `add`: the newcomer takes the place of the members at its address, and `node` is not used.
    bool force = false;
    /// Keeps a late copy of the request from acting twice. For `add`, the highest id that the sender knows. For
    /// `transfer`, the leader at the first attempt.
    node_id seen{};
    public_key key{};  ///< of the newcomer
    std::string address{};
    node_id replaces{};  ///< for `add_named`; for `add` with `force`, the highest id that may be displaced
    /// The index of the sender's committed configuration. The request is done only once the sender knows the result.
    /// `promote` and `demote` undo each other, so they act only on this configuration.
    log_index known{};
    newcomer_role role = newcomer_role::member;  ///< for `add`; each other role raises the format
    friend bool operator==(const change_request&, const change_request&) = default;

    bool changes_role() const noexcept { return kind == what::promote || kind == what::demote; }
    bool raises_format() const noexcept {
        return kind == what::raise_format || role != newcomer_role::member || (kind == what::add && force);
    }
};

struct change_answer {
    enum class what : std::uint8_t { done = 0, refused = 1, waiting = 2 };
    std::uint64_t id = 0;
    what outcome = what::waiting;
    std::string text;  ///< the reason of a refusal, what the change waits for, or a warning about a finished one
    friend bool operator==(const change_answer&, const change_answer&) = default;
};

/// The leader asks a member how far it has come, while a change waits.
struct readiness_query {
    log_index index;     ///< of the leader's configuration
    bool audit = false;  ///< check that every content is stored, and fetch those that are not
    bool flush = false;  ///< commit the edits that were made so far, since the member is about to be dropped
    bool key = false;    ///< make a key, unless the member has one
    friend bool operator==(const readiness_query&, const readiness_query&) = default;
};

struct readiness_report {
    log_index index;       ///< of the query
    bool in_sync = false;  ///< its state, or its directory, has everything up to `index`
    bool has_room = false;
    bool audited = false;  ///< it stores every content of its state at `index` or later
    bool flushed = false;
    bool encrypts = false;         ///< it admits only the members' keys, also after a restart
    public_key key{};              ///< its own, once that is durable
    std::string leader_address{};  ///< where it dials the sender of the query
    friend bool operator==(const readiness_report&, const readiness_report&) = default;
};

struct join_request {
    enum class sender : std::uint8_t {
        untold = 0,    ///< the first request of a 0.6 node; it counts as `upgraded`
        reader = 1,    ///< it takes no other role, and needs no address
        upgraded = 2,  ///< any other newcomer
    };
    invitation_secret secret;
    std::string address;
    bool has_cluster = false;  ///< the sender's state already belongs to a cluster
    sender from = sender::untold;
    friend bool operator==(const join_request&, const join_request&) = default;
};

enum class join_verdict : std::uint8_t {
    admitted = 0,
    unknown = 1,  ///< the inviter has no such invitation
    used = 2,
    expired = 3,
    has_cluster = 4,  ///< the invitation is valid, and stays so, but needs a new state directory
    refused = 5,      ///< by the leader
    waiting = 6,      ///< the leader has not added the key yet, and may still do so
};

struct join_answer {
    join_verdict verdict = join_verdict::unknown;
    std::string text{};                  ///< for `refused` and `waiting`, as in change_answer
    raft::configuration_at committed{};  ///< only if admitted; it lists the newcomer's key
    friend bool operator==(const join_answer&, const join_answer&) = default;
};

/// Sent to the leader behind proposals: see cluster/member/commands/proposal_receipts.hpp.
struct log_end_query {
    std::uint64_t number = 0;
    friend bool operator==(const log_end_query&, const log_end_query&) = default;
};

struct log_end_answer {
    std::uint64_t number = 0;  ///< of the query
    log_index end;             ///< 0 from a node that does not lead
    friend bool operator==(const log_end_answer&, const log_end_answer&) = default;
};

/// The answer to a founding_query of a node that belongs to no cluster.
struct founding_wish {
    bool empty = false;           ///< as in founding_state
    std::vector<node_id> listed;  ///< the sender and its configured peers
    friend bool operator==(const founding_wish&, const founding_wish&) = default;
};

/// What a member says about the need for the witness. Always `none` in a cluster without one.
enum class witness_need : std::uint8_t {
    none = 0,
    cannot_store = 1,  ///< this member's disk is full, or a write stalls
    relied_on = 2,     ///< this member leads, and the witness takes the place of a data voter
};

/// How a member stands, in its own view.
struct member_standing {
    std::vector<node_id> linked{};  ///< the peers that it is connected to
    node_id leader{};
    bool disk_hangs = false;
    witness_need need = witness_need::none;
    friend bool operator==(const member_standing&, const member_standing&) = default;
};

/// What a voter's disk is known to have stored.
struct stored_promises {
    disk_id disk{};
    std::uint64_t session = 0;
    log_position acknowledged{};  ///< to the leader of `term`
    lockstep::term term{};
    friend bool operator==(const stored_promises&, const stored_promises&) = default;
};

/// Committed entries of one term. The term may have more.
struct term_span {
    lockstep::term term{};
    log_index first{};
    log_index last{};
    /// A random number of the term's leader, or 0 if it is unknown. A voter that was rolled back can elect a second one.
    std::uint64_t nonce = 0;
    friend bool operator==(const term_span&, const term_span&) = default;
};
inline constexpr std::size_t term_spans_max = 64;

/// Sent only to peers whose hello has a `run`: see cluster/member/peer_standings.hpp.
struct standing_report {
    member_standing sender{};
    stored_promises receiver{};  ///< empty for a receiver that does not vote
    bool wants_answer = false;
    std::vector<term_span> terms{};  ///< the sender's committed_terms; only to peers that read terms_log_format
    friend bool operator==(const standing_report&, const standing_report&) = default;
};

/// The position of a type in this list is its number on the wire. Only append to the list.
using member_message_body =
    std::variant<members_notice, change_request, change_answer, readiness_query, readiness_report, join_request,
                 join_answer, log_end_query, log_end_answer, founding_wish, standing_report>;

struct member_message {
    member_message_body body;
    friend bool operator==(const member_message&, const member_message&) = default;
};

}  // namespace lockstep
