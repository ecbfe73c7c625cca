#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/raft/core.hpp>

#include <algorithm>
#include <iterator>
#include <utility>

namespace lockstep::raft {

LOCKSTEP_DECL output core::take_output(commit_notices notices) {
    fetch_needs_.clear();
    if (role_ == role::leader) {
        end_joint_configuration();
        if (leader_reads_.wants_round()) start_round(/*with_readers=*/false);
        const bool hold = may_hold(notices);
        for (auto& p : peers_) {
            replicate_to(p);
            tell_commit(p, hold);
        }
        continue_transfer();
        step_down_if_demoted();
    }
    form_write();
    acknowledge();
    hand_out_committed();
    forget_delivered();
    form_fetch();
    return std::exchange(out_, {});
}

/// Puts all unwritten changes into one write, unless a write is in progress.
LOCKSTEP_DECL void core::form_write() {
    const bool hard_is_durable = writes_.durable_hard() == hard_;
    if (hard_is_durable) {
        std::move(held_until_durable_.begin(), held_until_durable_.end(), std::back_inserter(out_.send));
        held_until_durable_.clear();
    }
    const bool nothing_new = hard_is_durable && writes_.handed() == log_.last_index() && !begin_anew_;
    if (writes_.outstanding() || nothing_new) return;
    persist_request request;
    request.hard = hard_;
    request.begin_anew = std::exchange(begin_anew_, std::nullopt);
    request.entries =
        log_.slice(writes_.handed() + 1, log_.last_index(), options_.persist_bytes_max, static_cast<std::size_t>(-1));
    const log_index last = writes_.handed() + request.entries.size();
    LOCKSTEP_ASSERT(!request.entries.empty() || last == log_.last_index());
    request.send_durable = std::exchange(held_until_durable_, {});
    request.ticket = writes_.begin(hard_, last, now_);
    out_.persist = std::move(request);
}

/// Acknowledges entries that are durable and match the leader's log. The reply is sent at once if earlier writes
/// suffice; otherwise it is sent when the current write is durable.
LOCKSTEP_DECL void core::acknowledge() {
    if (!owes_ack_ || leader_ == no_node) return;
    const log_index now_durable = std::min(verified_, writes_.durable());
    const bool term_is_durable = writes_.durable_hard().term == hard_.term;
    if (term_is_durable && (now_durable > acked_ || now_durable == verified_)) {
        acked_ = now_durable;
        owes_ack_ = acked_ < verified_;
        send(leader_, append_reply{.index = acked_});
    }
    if (!owes_ack_ || !out_.persist) return;
    acked_ = std::min(verified_, writes_.handed());
    owes_ack_ = acked_ < verified_;
    out_.persist->send_durable.push_back({self_, leader_, hard_.term, append_reply{.index = acked_}});
}

/// Adds committed entries to the output, in order and each once. An entry is held back until it is durable on this
/// node, and while the unapplied entries fill apply_bytes_max.
LOCKSTEP_DECL void core::hand_out_committed() {
    const log_index end = std::min(commit_, writes_.durable());
    sometimes(probe::apply_waited_for_own_disk, end < commit_ && handed_out_ == end);
    while (handed_out_ < end) {
        const log_index from = handed_out_ + 1;
        const std::size_t used = applying_.bytes();
        if (used != 0 && used >= options_.apply_bytes_max) return;
        auto entries = log_.slice(from, end, options_.apply_bytes_max - used, options_.append_entries_max);
        if (entries.empty()) {
            need_fetch(no_node, from);
            return;
        }
        std::size_t bytes = 0;
        for (const entry& e : entries) bytes += weight(e);
        handed_out_ = entries.back().index;
        applying_.add(handed_out_, bytes);
        if (out_.commit.empty()) out_.commit = std::move(entries);
        else std::move(entries.begin(), entries.end(), std::back_inserter(out_.commit));
    }
}

LOCKSTEP_DECL void core::need_fetch(node_id peer, log_index from) {
    sometimes(peer == no_node ? probe::entries_read_back_to_apply : probe::entries_read_back_for_peer);
    fetch_needs_.push_back({peer, from});
}

/// Reads old entries back from storage. Followers and the local state machine take turns, so that none of them starves.
LOCKSTEP_DECL void core::form_fetch() {
    if (fetching_) return;
    if (fetch_needs_.empty()) {
        log_.drop_block();
        return;
    }
    if (now_ < fetch_retry_) return;
    // The subtraction wraps around, so the ids behind the last turn come first.
    const auto distance = [this](const fetch_need& w) { return w.peer.value - fetched_for_.value - 1; };
    const auto next = std::ranges::min_element(fetch_needs_, {}, distance);
    fetched_for_ = next->peer;
    const log_index to = std::min(writes_.durable(), next->from + options_.append_entries_max - 1);
    LOCKSTEP_ASSERT(next->from <= to);
    const progress* const peer = find_peer(next->peer);
    fetching_ = fetch_request{next->from, to, peer ? peer->append_bytes_max(options_) : options_.append_bytes_max};
    out_.fetch = fetching_;
}

}  // namespace lockstep::raft
