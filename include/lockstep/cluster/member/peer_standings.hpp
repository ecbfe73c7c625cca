// Exchanges standing reports with the peers: whom each member reaches, whom it follows, and whether its disk hangs.
// A report also tells a voter what its disk is known to have stored, which reveals a rollback (rollback_watch.hpp).
// And it has the sender's committed terms, which reveal a fork (fork_watch.hpp).
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/cluster/codec/member_messages.hpp>
#include <lockstep/cluster/member/fork_watch.hpp>
#include <lockstep/cluster/member/may_send.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/raft/core.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

namespace lockstep {

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member>
class peer_standings {
public:
    /// A report may be lost, so it is repeated even if nothing has changed. At rest it is not: a loss ends the rest,
    /// and each rest begins with a report, since the link may have been awake for less than this time.
    static constexpr duration repeat_after = std::chrono::seconds(5);

    peer_standings(Member& member, const fork_watch& forks) : member_(member), forks_(forks) {
        static_assert(detail::offers_core<Member> && detail::offers_membership<Member> &&
                      detail::offers_storage<Member>);
    }

    /// What a member, which may be this one, has last reported: no links before its first report. Returns nothing for
    /// a peer that has not connected, or whose transport does not carry hello::run.
    std::optional<member_standing> of(node_id node) const {
        if (node == member_.id()) return own();
        if (!peers_.contains(node)) return std::nullopt;
        return peers_.at(node).said.value_or(member_standing{});
    }

    /// A node neither votes with a peer nor follows it before that peer's first report, which may prove a rollback of
    /// this node. A heartbeat can overtake the report, and would commit entries that the leader has since replaced.
    bool bars_receiving(const raft::message& m) const {
        return detail::is_one_of<raft::vote_request, raft::vote_reply, raft::heartbeat, raft::append_request,
                                 raft::snapshot_offer, raft::timeout_now>(m.body) &&
               peers_.contains(m.from) && !peers_.at(m.from).said;
    }

    void connected(const hello& peer) {
        if (peer.run == 0) return forget(peer.node);
        if (peers_[peer.node].run != peer.run) peers_[peer.node] = {peer.run, std::nullopt, false};
        peers_[peer.node].takes_terms = peer.log_format >= terms_log_format;
        tell(peer.node, channel::control);  // ahead of all entries
    }
    void forget(node_id peer) { peers_.erase(peer); }

    void handle(node_id from, const standing_report& report) {
        if (!peers_.contains(from)) return;
        peers_.at(from).said = report.sender;
        if (report.wants_answer) tell(from, channel::urgent);
    }

    /// Call a few times a second.
    void turn(time_point now) {
        member_standing present = own();
        const bool has_changed = present != told_ || forks_.revision() != told_revision_;
        const bool is_due = has_changed || now >= repeat_at_;
        told_ = std::move(present);
        told_revision_ = forks_.revision();
        if (is_due) repeat_at_ = now + repeat_after;
        for (auto& [node, peer] : peers_) {
            const bool has_rested = std::exchange(peer.rests, member_.links().rests(node));
            const bool is_owed = has_changed || !peer.said || (peer.rests ? !has_rested : is_due);
            if (is_owed && member_.links().is_connected(node)) tell(node, channel::urgent);
        }
    }

private:
    struct reporting_peer {
        std::uint64_t run = 0;
        std::optional<member_standing> said{};
        bool rests = false;  ///< its link, at the last turn
        bool takes_terms = false;
    };

    member_standing own() const {
        member_standing mine{{}, member_.leader(), member_.disk().hangs(), own_need()};
        for (const member_kind kind : {member_kind::data, member_kind::witness})
            for (const node_id peer : member_.members().peers_of(kind))
                if (member_.links().is_connected(peer)) mine.linked.push_back(peer);
        return mine;
    }

    witness_need own_need() const {
        if (member_.members().peers_of(member_kind::witness).empty()) return witness_need::none;
        if (member_.core() && member_.core()->relies_on_witness()) return witness_need::relied_on;
        return member_.is_full() || member_.disk().stalls_commits() ? witness_need::cannot_store : witness_need::none;
    }

    stored_promises promises_of(node_id peer) const {
        if (!member_.members().proven(peer) || member_.kind() == member_kind::reader) return {};
        stored_promises known{member_.members().disk_of(peer), member_.session_of(peer)};
        if (const raft::progress* const replication = member_.progress_of(peer); replication && replication->counts) {
            known.acknowledged = {replication->match, member_.core()->term_at(replication->match).value_or(term{})};
            known.term = member_.core()->current_term();
        }
        return known;
    }

    void tell(node_id peer, channel on) {
        standing_report report{own(), promises_of(peer), !peers_.at(peer).said};
        if (peers_.at(peer).takes_terms) report.terms = forks_.terms();
        member_.send(peer, member_message{std::move(report)}, on);
    }

    Member& member_;
    const fork_watch& forks_;
    std::map<node_id, reporting_peer> peers_;
    member_standing told_;
    std::uint64_t told_revision_ = 0;
    time_point repeat_at_{};
};

}  // namespace lockstep
