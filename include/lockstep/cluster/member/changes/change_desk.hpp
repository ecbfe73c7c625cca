// The leader's part in a change of members: it answers requests, asks the members how far they have come, and proposes
// the moves that next_move() decides. It keeps nothing that the next leader would need.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/cluster/codec/member_messages.hpp>
#include <lockstep/cluster/member/changes/grant.hpp>
#include <lockstep/cluster/member/changes/next_move.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/cluster/member/roster.hpp>
#include <lockstep/raft/core.hpp>

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace lockstep {

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member>
class change_desk {
public:
    explicit change_desk(Member& member) : member_(member) {
        static_assert(detail::offers_core<Member> && detail::offers_log<Member> && detail::offers_membership<Member> &&
                      detail::offers_changes<Member> && detail::offers_monitors<Member>);
    }

    /// Call regularly, and when the configuration has changed.
    void turn(time_point now) {
        if (!member_.is_leader()) return reports_.clear();
        if (core().configuration().index != seen_configuration_) {
            seen_configuration_ = core().configuration().index;
            links_expected_by_ = now + linking_max;
        }
        if (now >= links_expected_by_) linked_configuration_ = seen_configuration_;
        if (now >= sample_at_) {
            recent_commit_ = std::exchange(sampled_commit_, member_.log().commit_index());
            sample_at_ = now + lag_max;
        }
        if (!advance()) return;
        ask();
        advance();  // the leader's own report may have been the last one missing
    }

    /// Precondition: this node leads, and the request is no transfer.
    change_answer decide(const change_request& request) {
        if (request.kind == change_request::what::secure) return secure(request);
        if (is_done(request)) {
            if (request.known == core().committed_configuration().index)
                return {request.id, outcome::done, warning_for(request)};
            return {request.id, outcome::waiting, agreement};
        }
        if (!Member::can_change_members) return {request.id, outcome::refused, "the transport has fixed peers"};
        if (is_as_founded() && !present().members.contains(request.node) &&
            request.kind == change_request::what::remove)
            return {request.id, outcome::refused, node_text(request.node) + " is not a member"};
        if (request.kind == change_request::what::add_named && !present().keyed && !member_.listens())
            return {request.id, outcome::refused, node_text(member_.id()) + " listens on no address"};
        const progress_map known = progress();
        granted_request granted = grant(basis_for(request), request, known);
        if (!granted.refusal.empty()) return {request.id, outcome::refused, std::move(granted.refusal)};
        if (!granted.waits_for.empty()) return {request.id, outcome::waiting, std::move(granted.waits_for)};
        if (may_be_late(request)) granted.next.reset();
        std::string waits;
        if (granted.next) propose(std::move(*granted.next));
        else if (core().may_change_configuration()) waits = next_move(present(), known).waits_for;
        return {request.id, outcome::waiting, waits.empty() ? "a majority of the voters" : std::move(waits)};
    }

    void handle(node_id from, const readiness_report& report) {
        if (!member_.is_leader()) return;
        reports_[from] = report;
        if (Member::is_address(report.leader_address)) dialled_at_ = report.leader_address;
        advance();
    }
    /// Call when a peer connects or is dropped. It may have restarted, perhaps with another disk.
    void forget(node_id peer) { reports_.erase(peer); }

private:
    using outcome = change_answer::what;
    /// A member follows if it has the entries that were committed this long ago, or at most twice as long.
    static constexpr duration lag_max = std::chrono::seconds(1);
    /// How long the members of a new configuration get to connect to each other, before an addition ends without a vote.
    static constexpr duration linking_max = std::chrono::seconds(3);
    static constexpr const char* agreement = "this node and the leader to agree on the members";

    const raft::core& core() const { return *member_.core(); }
    bool has_changed() const { return core().configuration().index != log_index{}; }
    /// The founding configuration lacks addresses and keys, which the first entry takes from this node's roster.
    const raft::configuration& present() const {
        return has_changed() ? core().configuration().value : member_.members().known().committed().value;
    }

    bool is_as_founded() const { return !has_changed() || only_raises_format(present()); }

    /// The configuration that a request changes. A new format fixes no addresses that the nodes have in their options.
    raft::configuration basis_for(const change_request& request) const {
        const roster& known = member_.members().known();
        raft::configuration c = present();
        if (request.kind != change_request::what::raise_format) return known.with_addresses(std::move(c));
        if (!has_changed() && !c.keyed && !known.has_founders() && c.members.size() > 1)
            for (auto& [node, member] : c.members) member.address.clear();
        return c;
    }

    bool is_done(const change_request& request) const {
        if (is_as_founded() && request.kind == change_request::what::remove) return false;  // no id was ever removed
        const raft::configuration committed = has_changed() ? core().committed_configuration().value : present();
        if (!is_fulfilled(member_.members().known().with_addresses(committed), request)) return false;
        if (request.kind == change_request::what::add_named) return !is_about_to_vote(request.node);
        // A new leader may not know yet that a later configuration of its log is committed.
        const node_id node = request.node;
        if (request.kind == change_request::what::demote) return !present().is_voter(node);
        if (request.kind != change_request::what::promote) return true;
        if (!present().voters.contains(node)) return false;
        // A voter that has just started with a wiped disk may not have shown it yet.
        const bool is_there = member_.links().is_connected(node) && member_.links().reachable().contains(node);
        return member_.members().counts(node) && (is_there || request.force);
    }

    /// Whether a new member gets its vote as soon as the members that answer have reported.
    bool is_about_to_vote(node_id node) const {
        const raft::configuration committed = core().committed_configuration().value;
        if (committed.is_joint()) return true;
        if (committed.voters.contains(node)) return false;
        progress_map hoped = progress();
        for (auto& [id, p] : hoped) {
            p.follows = p.stored = p.report.has_room = true;
            if (linked_configuration_ != core().configuration().index) p.standing.reset();
            p.report.in_sync = committed.members.contains(id) && !committed.members.at(id).joining;
        }
        const member_move move = next_move(committed, hoped);
        return move.next && move.next->voters.contains(node);
    }

    /// Whether the request could undo one that was made after it. Its sender repeats it if it still wants it.
    bool may_be_late(const change_request& request) const {
        return request.changes_role() && request.known != core().configuration().index;
    }

    std::string address_in_use(node_id node) const {
        std::string address = node == member_.id() ? dialled_at_ : member_.members().known().address_of(node);
        return Member::is_address(address) ? address : std::string();
    }

    progress_map progress() const {
        const auto reachable = member_.links().reachable();
        progress_map all;
        for (const auto& [node, record] : present().members) {
            if (record.kind == member_kind::reader && !reachable.contains(node))
                all[node].silent_for = member_.links().silence_of(node);
            if (!reachable.contains(node)) continue;
            const raft::progress* const replication = member_.progress_of(node);
            member_progress& p = all[node];
            p.answers = true;
            p.disk = member_.members().disk_of(node);
            p.address = member_.members().known().address_told_by(node);
            // A member that listens on all addresses knows none of its own, and a newcomer has no option that names it.
            if (p.address.empty() && record.address.empty()) p.address = address_in_use(node);
            p.follows = !replication || replication->match >= recent_commit_;
            p.stored = (replication ? replication->match : core().durable_index()) >= core().configuration().index;
            p.standing = member_.standings().of(node);
            const auto report = reports_.find(node);
            if (report != reports_.end() && report->second.index == core().configuration().index)
                p.report = report->second;
        }
        return all;
    }

    /// Makes the next move, if there is one. Returns whether a change waits for a member.
    bool advance() {
        if (is_as_founded() || !core().may_change_configuration()) return false;
        member_move move = next_move(present(), progress());
        if (move.next) propose(std::move(*move.next));
        return !move.waits_for.empty();
    }

    void propose(raft::configuration next) {
        // A leader that has heard of a newer configuration than its own is deposed, and does not know it yet.
        if (member_.members().known().committed().index > core().configuration().index) return;
        note_drops(next);
        if (member_.may_store_configurations()) member_.step(raft::input::change_configuration{std::move(next)});
    }

    void note_drops(const raft::configuration& next) {
        for (const auto& [node, record] : present().members) {
            if (next.members.contains(node) || record.kind != member_kind::data) continue;
            const bool was_asked = record.goal == raft::member_goal::gone && reports_.contains(node);
            if (was_asked && reports_.at(node).flushed) unflushed_.erase(node);
            else unflushed_.insert(node);
        }
        while (unflushed_.size() > raft::members_max) unflushed_.erase(unflushed_.begin());
    }

    std::string warning_for(const change_request& request) const {
        const node_id gone = request.kind == change_request::what::remove ? request.node : request.replaces;
        if (!unflushed_.contains(gone)) return {};
        return node_text(gone) + " has not confirmed that it has sent its last edits. Edits that only this node has "
                                 "are not replicated";
    }

    void ask(bool for_keys = false) {
        const raft::configuration_at c = core().configuration();
        const bool drops = awaits_drop(c.value);
        for (const auto& [node, record] : c.value.members) {
            if (record.kind == member_kind::reader && !record.joining && record.replaces == no_node && !for_keys)
                continue;
            const bool votes = c.value.is_voter(node);
            const readiness_query query{c.index, drops && votes, !votes && record.goal == raft::member_goal::gone,
                                        for_keys};
            if (node == member_.id()) reports_[node] = member_.readiness(query);
            else member_.send(node, member_message{query});
        }
    }

    /// Unlike the other changes, this one writes no goal: one entry lists all keys.
    change_answer secure(const change_request& request) {
        if (!Member::can_have_keys) return {request.id, outcome::refused, "the leader's streams cannot be encrypted"};
        if (!member_.options().certificates.empty())
            return {request.id, outcome::refused, "this cluster has certificates, and needs no keys"};
        // A request that only waits for an absent member leaves the disks as they are.
        if (present().keyed || progress().size() == present().members.size()) ask(/*for_keys=*/true);
        granted_request granted = grant(basis_for(request), request, progress());
        if (granted.next) {
            propose(std::move(*granted.next));
            return {request.id, outcome::waiting, "a majority of the voters"};
        }
        if (!granted.waits_for.empty()) return {request.id, outcome::waiting, std::move(granted.waits_for)};
        if (request.known != core().committed_configuration().index) return {request.id, outcome::waiting, agreement};
        return {request.id, outcome::done, {}};
    }

    Member& member_;
    std::map<node_id, readiness_report> reports_;
    std::string dialled_at_;  ///< where another member reaches this one
    log_index recent_commit_;
    log_index sampled_commit_;
    time_point sample_at_{};
    std::set<node_id> unflushed_;  ///< the members that this node has dropped without their last edits
    log_index seen_configuration_;
    time_point links_expected_by_{};
    log_index linked_configuration_;  ///< the newest one that is older than linking_max
};

}  // namespace lockstep
