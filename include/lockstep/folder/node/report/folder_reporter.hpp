// What a folder_node keeps only for its status: counters, conflict copies, warnings, the progress of long work, and
// the progress and notes of its peers.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/codec/folder_wire.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/folder/node/report/access_board.hpp>
#include <lockstep/folder/node/report/conflict_copies.hpp>
#include <lockstep/folder/node/report/download_progress.hpp>
#include <lockstep/folder/node/report/git_advice.hpp>
#include <lockstep/folder/node/report/rule_survey.hpp>
#include <lockstep/folder/node/report/single_disk.hpp>
#include <lockstep/folder/node/report/stand_in.hpp>
#include <lockstep/folder/node/report/status_board.hpp>
#include <lockstep/folder/node/report/status_parts.hpp>
#include <lockstep/folder/node/report/top_reader.hpp>
#include <lockstep/folder/node/report/unsent_edits.hpp>
#include <lockstep/folder/tree/apply.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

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
        s.owners = condition_.options.owners;
        s.xattrs = condition_.options.xattrs;
        s.hide_conflicts = condition_.options.hide_conflicts;
        s.commands = commands_;
        s.conflicts = conflicts_;
        s.leader_changes = leader_changes_;
        const auto& members = member_.members().known().newest().members;
        s.stays_learner = members.contains(s.id) && members.at(s.id).goal == raft::member_goal::learner;
        if (condition_.mirror())
            for (const auto& [sequence, proposal] : condition_.mirror()->tracker().proposals())
                if (proposal.bytes != 0) s.proposed_bytes += proposal.command.size;
        conflict_copies_.fill(s, committed(), fs_.clock_ns());
        return s;
    }
    /// Adds what the peers' notes say, and what follows from the rest. Call last, once the other parts have filled `s`.
    void add_notes(node_status& s) const {
        board_.fill(s, rt_.now());
        download_.fill(s);
        unsent_.fill(s);
        if (const std::string& why = condition_.top.obstacle; !why.empty())
            s.unwritable.add(".", "more open than on the other nodes, and " + why);
        for (std::string& text : access_.warnings(s.id, condition_.options.names))
            s.warnings.push_back(std::move(text));
        for (skipped_path& left : s.left_over.first)
            if (!part().shows(left.path, folder::entry_type::directory))
                left.why = "not in this reader's part, but it holds ignored files here";
        if (s.kind != member_kind::data) return;
        for (const auto& texts : {git_advice(s.conflict_copies), rule_survey_.warnings(committed())})
            s.warnings.append_range(texts);
    }

    // --- events of the node ------------------------------------------------------------------------------------------

    void log_opened(sync::root_location root) {
        top_.start(root);
        unsent_.start(std::move(root));
        download_.start(member_.log().last_index(), committed().bytes());
        conflict_copies_.find_in(committed());
        conflict_copies_.start(member_.log().last_index());
    }
    void work_begun() {
        missed_up_to_ = member_.log().applied_index();
        ready_by_ = rt_.now() + first_writes_max;
        // After a typing error, the directory would become empty without a word.
        for (const std::string& top : part().tops())
            if (!committed().resolve(top))
                member_.observe(report::level::warning,
                                top + " is in this reader's part, but the cluster has no such path");
    }
    void leader_elected() noexcept { ++leader_changes_; }
    void hinted(const std::vector<hint>& hints) {
        unsent_.hinted(hints);
        top_.hinted(hints);
    }
    void submitted(const folder::command& command) { board_.names().see(command); }
    /// `shown` are the entries that the command has changed in the shown tree.
    void applied(log_index index, const folder::command& command, const folder::outcome& outcome,
                 const std::vector<entry_id>& shown) {
        const bool is_new = !conflict_copies_.is_replayed(index);
        if (is_new) ++commands_;
        const std::uint64_t bytes = command.content.empty() ? 0 : command.size;
        download_.applied(index, part().contains(command.path) ? bytes : 0, command.chunked);
        if (command.session.node == condition_.options.id) unsent_.committed(bytes);
        board_.names().see(command);
        if (is_new && outcome.kind == folder::outcome_kind::conflict_copy) ++conflicts_;
        for (auto& line : conflict_copies_.applied(index, shown, committed(), fs_.clock_ns()))
            member_.observe(report::level::warning, std::move(line));
    }
    void installed() {
        conflict_copies_.find_in(committed());
        download_.installed();
    }

    /// Call in each turn.
    void watch_contact() { stand_in_.turn(); }
    /// Call in each turn once the consensus core runs.
    void watch_witness() { single_disk_.turn(member_, peer_disks_); }

    /// Follows long work and the ignore rules. Call about once a second, with the whole status.
    void measure(const node_status& own) {
        if (own.kind == member_kind::witness) return;
        const auto coming = condition_.tree.coming_snapshot();
        download_.fetches(coming.at.index, coming.tree, condition_.tree.committed(), part());
        download_.log_cut(member_.log().base_index());
        const auto question = download_.update(own, condition_.works(), rt_.now());
        // The leader knows only the size of all edits. For a part, the size stays unknown.
        if (question && part().is_whole()) member_.send(own.leader, to_wire(*question), channel::urgent);
        if (own.kind != member_kind::data) return;
        unsent_.update(own);
        if (!condition_.mirror() || condition_.mirror()->is_first_scan()) return;
        const bool was_done = rule_survey_.is_done();
        rule_survey_.follow(committed(), condition_.mirror()->ignore_rules());
        if (was_done) survey_rules();
    }

    // --- the peers ---------------------------------------------------------------------------------------------------

    /// See folder_node::ask_peers(). Precondition: the consensus core runs.
    /// Returns whether this node has a trouble that it must tell unasked, since peers at rest do not ask.
    [[nodiscard]] bool ask_peers() {
        stand_in_.check();
        const log_index commit = member_.log().commit_index();
        peer_disks_.asked(commit, rt_.now());
        for (const peer_address& peer : member_.members().known().peers()) ask(peer.node, commit);
        const node_id self = condition_.options.id;
        const progress_report own{condition_.synced_index(), condition_.blocked_by()};
        const bool is_news = own.synced < peer_disks_.synced(self).value_or(log_index{}) ||
                             own.waiting_for != peer_disks_.waiting_for(self);
        peer_disks_.answered(self, own, rt_.now());
        return condition_.options.rest_after != duration::zero() && (is_news || member_.leader() == no_node);
    }
    bool is_note_due() const { return board_.is_due(rt_.now()); }
    void send_note(const node_status& own) {
        board_.update(own, rt_.now());
        for (const node_id peer : member_.members().peers())
            if (const auto note = board_.note_for(peer, member_.links().rests(peer)))
                member_.send(peer, *note, channel::urgent);
        if (own.kind != member_kind::witness) send_access_note(own);
    }
    void handle(node_id from, const progress_report& m) { peer_disks_.answered(from, m, rt_.now()); }
    void handle(node_id from, const trouble_report& m) { peer_disks_.answered(from, m, rt_.now()); }
    void handle(node_id from, const status_note& m) { board_.heard(from, m, rt_.now()); }
    void handle(node_id from, const access_note& m) { access_.heard(from, m); }
    void handle(node_id from, const backlog_query& m) {
        const backlog_answer answer = download_.answer(m, member_.log().applied_index(), committed().bytes());
        member_.send(from, to_wire(answer), channel::urgent);
    }
    void handle(node_id, const backlog_answer& m) { download_.answered(m); }

private:
    /// A node counts as starting until its directory has the edits that it has missed, but no longer than this.
    static constexpr duration first_writes_max = std::chrono::seconds(2);

    /// At rest, the last answer of a peer without troubles holds until that peer tells otherwise.
    void ask(node_id peer, log_index commit) {
        const log_index synced = peer_disks_.synced(peer).value_or(log_index{});
        const bool is_well = synced >= commit && peer_disks_.waiting_for(peer).empty();
        if (is_well && member_.links().rests(peer)) return handle(peer, progress_report{synced});
        member_.send(peer, to_wire(progress_query{}), channel::urgent);
        if (peer_disks_.synced(peer).value_or(commit) < commit)
            member_.send(peer, to_wire(trouble_query{commit}), channel::urgent);
    }

    void send_access_note(const node_status& own) {
        top_.update(access_.do_tops_differ(own.id));
        const bool is_server = own.kind == member_kind::data && !own.stays_learner;
        access_.update(own.id, {is_server, own.owners, own.xattrs, own.hide_conflicts, top_.rights()}, own.peers,
                       rt_.now());
        for (const node_id peer : member_.members().peers())
            if (const auto note = access_.note_for(peer, member_.links().rests(peer)))
                member_.send(peer, *note, channel::urgent);
    }

    const folder::tree& committed() const noexcept { return condition_.tree.shown(); }
    const folder::tree_part& part() const noexcept { return condition_.tree.part(); }

    void survey_rules() {
        rule_survey_.work();
        if (!rule_survey_.is_done()) rt_.post(alive_.guard([this] { survey_rules(); }));
    }

    Member& member_;
    Runtime& rt_;
    FileSystem& fs_;
    const Condition& condition_;
    conflict_copies conflict_copies_;
    peer_disks peer_disks_;
    single_disk single_disk_;
    stand_in<Member, Condition> stand_in_{member_, condition_};
    status_board board_{condition_.options.machine_name};
    access_board access_;
    top_reader<Runtime, FileSystem> top_{rt_, fs_, condition_.options.owners};
    download_progress download_;
    unsent_edits<Runtime, FileSystem, Condition> unsent_{rt_, fs_, condition_};
    rule_survey rule_survey_;
    log_index missed_up_to_;  ///< the applied index when the mirror began
    time_point ready_by_{};
    std::uint64_t commands_ = 0;
    std::uint64_t conflicts_ = 0;
    std::uint64_t leader_changes_ = 0;
    lifetime alive_;
};

}  // namespace lockstep::detail
