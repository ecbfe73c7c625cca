// Invariants of a single node, checked at each step against its disk and its previous state. Each rule is one function.
// The rules for the whole cluster are in properties.hpp.
#pragma once

#include <lockstep/raft/core.hpp>

#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace lockstep::sim::explore {

/// The state that survives a crash.
struct disk_image {
    raft::hard_state hard;
    std::vector<raft::entry> entries;  ///< from index 1 on
};

/// A vote is durable before it is sent. A vote request counts as a vote for its sender (Ongaro 3.8; etcd's raw node).
inline bool vote_is_durable(const disk_image& disk, const raft::message& m) {
    const auto* reply = std::get_if<raft::vote_reply>(&m.body);
    const auto* request = std::get_if<raft::vote_request>(&m.body);
    node_id given_to = no_node;
    if (reply && reply->granted && !reply->pre) given_to = m.to;
    if (request && !request->pre) given_to = m.from;
    return given_to == no_node || disk.hard.term > m.term || disk.hard == raft::hard_state{m.term, given_to};
}

/// Entries are durable before they are acknowledged, and so is the term that the acknowledgement is given in (Ongaro
/// 3.8).
inline bool acknowledgement_is_durable(const disk_image& disk, const raft::message& m) {
    const auto* reply = std::get_if<raft::append_reply>(&m.body);
    if (!reply || reply->rejected) return true;
    return disk.entries.size() >= reply->index.value && disk.hard.term >= m.term;
}

inline std::string check_said(const disk_image& disk, const raft::message& m) {
    if (!vote_is_durable(disk, m)) return "a vote is sent before it is durable";
    if (!acknowledgement_is_durable(disk, m))
        return "an acknowledgement is sent before its entries and term are durable";
    return {};
}

/// An entry is on the node's own disk before it is applied, so that a restart finds all applied entries.
inline std::string check_applied(const disk_image& disk, const raft::entry& e) {
    const bool there =
        e.index.value <= disk.entries.size() && disk.entries[static_cast<std::size_t>(e.index.value - 1)] == e;
    return there ? std::string() : "a node applies an entry that is not on its own disk";
}

struct before_step {
    lockstep::term term;
    node_id voted_for;
    log_index commit;
    static before_step of(const raft::core& core) {
        return {core.current_term(), core.voted_for(), core.commit_index()};
    }
};

/// While a process runs, its term and commit index never decrease (Raft, figure 2).
inline bool is_monotone(const before_step& before, const raft::core& after) {
    return after.current_term() >= before.term && after.commit_index() >= before.commit;
}

/// A node votes at most once per term, even if its role changes (Raft, figure 2; CCF #8094).
inline bool keeps_its_vote(const before_step& before, const raft::core& after) {
    return after.current_term() != before.term || before.voted_for == no_node || after.voted_for() == before.voted_for;
}

/// A pre-vote request changes neither the term nor the vote of its receiver (Ongaro 9.6). Nodes adopt a term only from
/// a pre-vote refusal, not from a grant, but this function checks only requests.
inline bool pre_vote_changes_nothing(const before_step& before, const raft::core& after,
                                     const raft::message* received) {
    if (received == nullptr) return true;
    const auto* request = std::get_if<raft::vote_request>(&received->body);
    if (request == nullptr || !request->pre) return true;
    return after.current_term() == before.term && after.voted_for() == before.voted_for;
}

/// Terms in a durable log never decrease and never exceed the durable term, even after a crash (see
/// openraft's write ordering).
inline bool is_in_order(const disk_image& disk) {
    lockstep::term last;
    for (const raft::entry& e : disk.entries) {
        if (e.term < last) return false;
        last = e.term;
    }
    return last <= disk.hard.term;
}

inline std::string check_step(const before_step& before, const raft::core& after, const disk_image& disk,
                              const raft::message* received, bool restarted) {
    if (!is_in_order(disk)) return "the terms of a durable log are not in order";
    if (restarted) return {};
    if (!is_monotone(before, after)) return "a term or a commit index went back";
    if (!keeps_its_vote(before, after)) return "a vote was changed within its term";
    if (!pre_vote_changes_nothing(before, after, received)) return "a pre-vote changed a term or a vote";
    return {};
}

}  // namespace lockstep::sim::explore
