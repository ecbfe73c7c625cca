// Notices that a peer's log lacks entries that this member knows to be committed. Raft rules that out, unless a voter has
// forgotten what it had stored, for example because its virtual machine was rolled back. It can then elect a leader
// without those entries, and this member may have their last copy. No I/O.
//
// Appends show such a fork where the leader's log reaches back far enough. A snapshot hides it, and so does a term that
// both sides have used. So members also tell each other their committed_terms.
#pragma once

#include <lockstep/cluster/member/committed_terms.hpp>
#include <lockstep/cluster/member/may_send.hpp>
#include <lockstep/raft/core.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <span>
#include <utility>
#include <variant>
#include <vector>

namespace lockstep {

enum class fork_verdict : std::uint8_t {
    none,
    ignore,  ///< the message must not reach the consensus core
    stop,    ///< the cluster has gone on without entries that this member has
};

class fork_watch {
public:
    /// `noted` is what earlier runs knew. `nonce` is a random number for the terms in which this run leads.
    void open(const std::vector<term_span>& noted, std::uint64_t nonce) {
        for (const term_span& span : noted) own_.add(span);
        nonce_ = nonce;
    }
    const std::vector<term_span>& terms() const noexcept { return own_.spans(); }
    /// Rises whenever terms() has news for the peers.
    std::uint64_t revision() const noexcept { return revision_; }

    /// Takes what the core has committed since the last call.
    void follow(const raft::core& core) {
        const log_index commit = core.commit_index();
        if (commit == followed_) return;
        followed_ = commit;
        add({core.base().term, core.base().index, core.base().index});
        const std::span<const raft::term_run> runs = core.runs();
        for (std::size_t i = runs.size() - std::min(runs.size(), term_spans_max); i < runs.size(); ++i) {
            const log_index last = i + 1 < runs.size() ? runs[i + 1].first - 1 : core.last_index();
            const bool leads = core.state_role() == raft::role::leader && runs[i].term == core.current_term();
            add({runs[i].term, runs[i].first, std::min(last, commit), leads ? nonce_ : 0});
        }
        learn_from(core.leader());
    }

    /// Takes the terms of a peer's standing report. `leader` is the one that this member follows.
    void hear(node_id peer, std::vector<term_span> told, node_id leader) {
        const bool is_forked = own_.contradicts(told);
        peers_[peer] = {std::move(told), is_forked};
        if (peer == leader) learn_from(leader);
    }
    void forget(node_id peer) { peers_.erase(peer); }
    bool is_forked(node_id peer) const { return peers_.contains(peer) && peers_.at(peer).is_forked; }

    /// Only one side of a fork has a majority. So a member that has another leader stays, whatever a peer claims.
    fork_verdict judge(const raft::core& core, const raft::message& m) {
        const fork_verdict found = is_forked(m.from) ? judge_forked(m) : judge_positions(core, m);
        const bool has_other_leader = core.leader() != no_node && core.leader() != m.from;
        return found == fork_verdict::stop && has_other_leader ? fork_verdict::ignore : found;
    }

private:
    struct peer_terms {
        std::vector<term_span> told;
        bool is_forked = false;
    };

    void add(const term_span& span) {
        if (own_.add(span)) ++revision_;
    }

    /// The leader knows the nonces, and the terms that a snapshot has skipped.
    void learn_from(node_id leader) {
        const auto found = peers_.find(leader);
        if (found == peers_.end() || own_.contradicts(found->second.told)) return;
        for (term_span span : found->second.told) {
            span.last = std::min(span.last, followed_);
            add(span);
        }
    }

    /// Its votes and its term are ignored too. If the two elected each other, the majority would have to stop.
    static fork_verdict judge_forked(const raft::message& m) {
        const bool leads = detail::is_one_of<raft::heartbeat, raft::append_request, raft::snapshot_offer>(m.body);
        return leads ? fork_verdict::stop : fork_verdict::ignore;
    }

    fork_verdict judge_positions(const raft::core& core, const raft::message& m) {
        if (const auto* offer = std::get_if<raft::snapshot_offer>(&m.body)) {
            follow(core);
            return own_.contradicts(offer->at) ? fork_verdict::stop : fork_verdict::none;
        }
        const auto* const append = std::get_if<raft::append_request>(&m.body);
        const log_index conflict = append ? first_conflict(*append) : log_index{};
        if (conflict == log_index{}) return fork_verdict::none;
        if (conflict <= append->commit) return fork_verdict::stop;
        // A deposed leader may have other entries that it has not committed. The core tells it of the newer term.
        return m.term < core.current_term() ? fork_verdict::none : fork_verdict::ignore;
    }

    /// 0 if there is none.
    log_index first_conflict(const raft::append_request& append) const {
        const log_position previous{append.prev_index, append.prev_term};
        if (own_.ends_by(previous)) return {};
        if (own_.contradicts(previous)) return previous.index;
        for (const raft::entry& e : append.entries)
            if (own_.contradicts(log_position{e.index, e.term})) return e.index;
        return {};
    }

    committed_terms own_;
    std::map<node_id, peer_terms> peers_;
    log_index followed_;  ///< the core's commit index at the last follow()
    std::uint64_t nonce_ = 0;
    std::uint64_t revision_ = 0;
};

}  // namespace lockstep
