// What a folder_node keeps only for its status: counters, conflict copies, and the progress and notes of its peers.
#pragma once

#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/node/report/conflict_copies.hpp>
#include <lockstep/folder/node/report/single_disk.hpp>
#include <lockstep/folder/node/report/stand_in.hpp>
#include <lockstep/folder/node/report/status_board.hpp>
#include <lockstep/folder/node/report/status_parts.hpp>
#include <lockstep/folder/tree/apply.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

namespace lockstep::detail {

/// `Member` is a lockstep::member, and `Condition` a node_condition. Runs on the event loop. All objects passed by
/// reference must outlive it.
template <class Member, runtime Runtime, file_system FileSystem, class Condition>
class folder_reporter {
public:
    folder_reporter(Member& member, Runtime& rt, FileSystem& fs, const Condition& condition)
        : member_(member), rt_(rt), fs_(fs), condition_(condition) {
        static_assert(detail::offers_log<Member> && detail::offers_membership<Member>);
    }

    /// The status without the figures of the node's other parts.
    node_status status() const {
        node_status s = status_of_member(member_, peer_disks_, rt_.now());
        s.set_state(condition_.state());
        s.waiting_for = condition_.waiting_for();
        s.synced = condition_.synced_index();
        if (s.works() && s.synced < missed_up_to_ && rt_.now() < ready_by_) {
            s.set_state(node_state::starting);
            s.waiting_for = "the edits that it has missed to be written";
        }
        s.stand_in_waits_for = stand_in_.waits_for();
        s.behind = peer_disks_.behind(condition_.options.id, rt_.now());
        s.blocked = peer_disks_.blocked(condition_.options.id, rt_.now());
        s.on_one_disk = single_disk_.holds_edits();
        if (s.on_one_disk) s.members.may_fail = std::min(s.members.may_fail, 0);
        s.commands = commands_;
        s.conflicts = conflicts_;
        s.leader_changes = leader_changes_;
        conflict_copies_.fill(s, committed(), fs_.clock_ns());
        return s;
    }
    /// Adds what the peers' notes say. Call last, once the other parts have filled `s`.
    void add_notes(node_status& s) const { board_.fill(s, rt_.now()); }

    // --- events of the node ------------------------------------------------------------------------------------------

    void log_opened() {
        conflict_copies_.find_in(committed());
        conflict_copies_.start(member_.log().last_index());
    }
    void work_begun() {
        missed_up_to_ = member_.log().applied_index();
        ready_by_ = rt_.now() + first_writes_max;
    }
    void leader_elected() noexcept { ++leader_changes_; }
    void submitted(const folder::command& command) { board_.names().see(command); }
    void applied(log_index index, const folder::command& command, const folder::outcome& outcome) {
        const bool is_new = !conflict_copies_.is_replayed(index);
        if (is_new) ++commands_;
        board_.names().see(command);
        if (is_new && outcome.kind == folder::outcome_kind::conflict_copy) ++conflicts_;
        for (auto& line : conflict_copies_.applied(index, outcome.touched, committed(), fs_.clock_ns()))
            member_.observe(report::level::warning, std::move(line));
    }
    void installed() { conflict_copies_.find_in(committed()); }

    /// Call in each turn.
    void watch_contact() { stand_in_.turn(); }
    /// Call in each turn once the consensus core runs.
    void watch_witness() { single_disk_.turn(member_, peer_disks_); }

    // --- the peers ---------------------------------------------------------------------------------------------------

    /// See folder_node::ask_peers(). Precondition: the consensus core runs.
    /// Returns whether this node has a trouble that it must tell unasked, since peers at rest do not ask.
    [[nodiscard]] bool ask_peers() {
        stand_in_.check();
        peer_disks_.ask(member_.members().known().peers(), member_.log().commit_index(), rt_.now(),
                        [this](node_id to, const synced_query& query) { ask(to, query); });
        const node_id self = condition_.options.id;
        const synced_report own{peer_disks::progress_query, condition_.synced_index(), condition_.blocked_by()};
        const bool is_news = own.synced < peer_disks_.synced(self).value_or(log_index{}) ||
                             own.unwritable != peer_disks_.waiting_for(self);
        peer_disks_.answered(self, own, rt_.now());
        return condition_.options.rest_after != duration::zero() && (is_news || member_.leader() == no_node);
    }
    bool is_note_due() const { return board_.is_due(rt_.now()); }
    void send_note(const node_status& own) {
        const auto note = board_.update(own, rt_.now());
        if (!note) return;
        const bool is_repeated = std::exchange(last_note_, *note) == *note;
        for (const node_id peer : member_.members().peers())
            if (!is_repeated || !member_.links().rests(peer)) member_.send(peer, *note, channel::urgent);
    }
    /// Both return false for a report of another kind.
    bool takes_note(node_id from, const synced_report& r) { return board_.heard(from, r, rt_.now()); }
    bool takes_progress(node_id from, const synced_report& r) { return peer_disks_.answered(from, r, rt_.now()); }

private:
    /// A node counts as starting until its directory has the edits that it has missed, but no longer than this.
    static constexpr duration first_writes_max = std::chrono::seconds(2);

    /// At rest, the last answer of a peer without troubles holds until that peer tells otherwise.
    void ask(node_id peer, const synced_query& query) {
        const log_index synced = peer_disks_.synced(peer).value_or(log_index{});
        const bool is_well = synced >= member_.log().commit_index() && peer_disks_.waiting_for(peer).empty();
        if (is_well && member_.links().rests(peer)) peer_disks_.answered(peer, {query.id, synced, {}}, rt_.now());
        else member_.send(peer, query, channel::urgent);
    }

    const folder::tree& committed() const noexcept { return condition_.tree.committed(); }

    Member& member_;
    Runtime& rt_;
    FileSystem& fs_;
    const Condition& condition_;
    conflict_copies conflict_copies_;
    peer_disks peer_disks_;
    single_disk single_disk_;
    stand_in<Member, Condition> stand_in_{member_, condition_};
    status_board board_{condition_.options.machine_name};
    synced_report last_note_;
    log_index missed_up_to_;  ///< the applied index when the mirror began
    time_point ready_by_{};
    std::uint64_t commands_ = 0;
    std::uint64_t conflicts_ = 0;
    std::uint64_t leader_changes_ = 0;
};

}  // namespace lockstep::detail
