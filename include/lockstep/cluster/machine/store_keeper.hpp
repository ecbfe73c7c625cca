// The routine of a node whose machine is on disk: commits it, makes a checkpoint for a member that asks for one, and asks
// for one itself if its machine is older than its log. Does nothing for a machine in memory.
//
// The snapshot of such a node is usually just a durable commit, and has no bytes.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/cluster/machine/applied_machine.hpp>
#include <lockstep/cluster/machine/machine_holders.hpp>
#include <lockstep/cluster/member/member_change.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace lockstep {

/// `Member` is a lockstep::member, and `Keeper` a snapshot_keeper of machine_snapshots. Runs on the event loop.
template <class Member, runtime Runtime, class Keeper>
class store_keeper {
public:
    store_keeper(Member& member, applied_machine<Member, Runtime>& machine, Keeper& keeper, Runtime& rt,
                 duration commit_interval)
        : member_(member), machine_(machine), keeper_(keeper), rt_(rt), commit_interval_(commit_interval) {
        static_assert(detail::offers_life_cycle<Member> && detail::offers_core<Member> && detail::offers_log<Member> &&
                      detail::offers_peers<Member> && detail::offers_changes<Member>);
    }

    /// Call once the consensus core runs. The entries up to the bookmark are never applied again, so compaction gets an
    /// estimate of them. Otherwise a node that restarts often would never cut its log.
    void begun() {
        constexpr std::uint64_t parts_max = 64;
        if (!machine_.is_stored() || machine_.is_lost()) return;
        committed_ = machine_.applied().index;
        const std::uint64_t base = member_.log().base_index().value, count = committed_.value - base;
        const std::uint64_t parts = std::min(count, parts_max);
        for (std::uint64_t i = 1; i <= parts; ++i)
            keeper_.applied(log_index(base + count * i / parts),
                            static_cast<std::size_t>(member_.log().bytes() / parts));
    }

    /// A query of term 0 is for any checkpoint from its index on.
    void handle(node_id from, const snapshot_query& query) {
        const machine_snapshot& newest = machine_.newest_snapshot();
        if (!member_.core() || machine_.is_lost()) return;
        if (machine_.applied().index < query.at.index) return hand_over_if_busy(from);
        keeper_.snapshots().asked();
        if (query.at.term != term{} && query.at != newest.at) return keeper_.handle(from, query);
        if (!newest.manifest.empty() && newest.at.index >= query.at.index) {
            member_.send(from, snapshot_answer{newest.at, newest.manifest});
        } else if (!keeper_.is_saving()) {  // the member repeats its query
            if (keeper_.snapshots().take_failed_checkpoint()) hand_over();
            keeper_.snapshots().want_checkpoint();
            keeper_.save_again();
        } else if (keeper_.snapshots().store().waits_for_machine()) {
            hand_over_if_busy(from);
        }
    }

    /// Call after the keeper has seen the answer. Begins a fetch if ask() has found another checkpoint.
    void handle(node_id from, const snapshot_answer& answer) {
        if (answer.at == log_position{}) return holders_.lacks_machine(from, rt_.now());
        if (!machine_.is_stored() || !member_.core() || !needs_checkpoint() || answer.manifest.empty()) return;
        const machine_snapshot fetching = keeper_.fetching();
        if (answer.manifest == fetching.manifest) return;
        if (answer.at == fetching.at) return keeper_.fetch({answer.at, from, fetching.configuration});

        // The leader offers no snapshot whose position is in this node's log. That log also tells its members.
        const raft::core& core = *member_.core();
        const bool is_logged = answer.at.index >= core.snapshot().index && answer.at.index <= core.commit_index();
        if (!machine_.is_lost() || !is_logged || core.term_at(answer.at.index) != answer.at.term) return;
        raft::install_request wanted{answer.at, from};
        const raft::configuration_at& members = core.configuration_of(answer.at.index);
        if (members.index != log_index{}) wanted.configuration = members;
        keeper_.fetch(wanted);
    }

    /// Call once the consensus core runs. May fail the member.
    void turn() {
        if (!machine_.is_stored()) return;
        keeper_.snapshots().store().turn();
        if (machine_.is_lost() && member_.members().data_peers().empty())
            return member_.life().fail("the machine in " + keeper_.snapshots().store().path() +
                                           " is older than the Raft log, and no other member has it: this node stops" +
                                           backup_advice,
                                       errc::corrupt);
        if (rt_.now() >= ask_at_ && needs_checkpoint() && !member_.members().data_peers().empty()) ask();
        if (machine_.is_lost()) return;
        if (machine_.applied().index != committed_ && rt_.now() >= commit_at_) commit();
        if (has_idle_checkpoint()) keeper_.save_again();
    }

private:
    static constexpr duration ask_interval = std::chrono::seconds(1);
    /// How long one job of the machine may keep a member waiting for a checkpoint.
    static constexpr duration busy_time_max = std::chrono::seconds(5);
    static constexpr duration transfer_time_max = std::chrono::seconds(5);
    static constexpr duration report_pause = std::chrono::minutes(1);
    static constexpr const char* backup_advice =
        ". To go on from a backup of the machine, start one node with a new name in `found_anew`";

    bool is_replacing() const { return keeper_.is_catching_up() || machine_.is_installing(); }
    bool needs_checkpoint() const {
        return !machine_.is_installing() && (machine_.is_lost() || !keeper_.fetching().manifest.empty());
    }

    /// Its chunks take as much room as the machine.
    bool has_idle_checkpoint() {
        return !machine_.newest_snapshot().manifest.empty() && !keeper_.is_saving() && !is_replacing() &&
               !keeper_.snapshots().is_in_demand();
    }

    void commit() {
        commit_at_ = never;
        machine_.commit(
            /*durable=*/false, [](const machine_state&) { return true; },
            [this](log_position at, bool) {
                committed_ = at.index;
                commit_at_ = rt_.now() + commit_interval_;
            });
    }

    void report_seldom(report::level level, const std::string& text) {
        if (rt_.now() < report_at_) return;
        report_at_ = rt_.now() + report_pause;
        member_.observe(level, text);
    }

    /// Members ask only the leader for a checkpoint.
    void hand_over() {
        const node_id next = member_.is_leader() ? holders_.successor(rt_.now()) : no_node;
        if (next != no_node)
            member_.changes().change({member_change::what::transfer, next}, transfer_time_max,
                                     [](const change_result&) {});
    }
    void hand_over_if_busy(node_id waiting) {
        if (machine_.busy_time() < busy_time_max) return;
        report_seldom(report::level::warning,
                      node_text(waiting) +
                          " waits for a checkpoint, but a long read or command keeps this node's machine busy");
        hand_over();
    }

    /// Goes on during a fetch: the giver then keeps its checkpoint, or tells of the one that has replaced it. Asks only
    /// one member, since each makes a copy of its machine. A leader without a machine makes way for a voter with one.
    void ask() {
        ask_at_ = rt_.now() + ask_interval;
        if (machine_.is_lost()) tell_lack();
        if (holders_.successor(rt_.now()) != no_node) member_.yield_leadership();
        if (!keeper_.is_catching_up()) ++unanswered_;
        const node_id giver = member_.is_leader() ? next_holder() : member_.leader();
        const log_index wanted = std::max(member_.core()->snapshot().index, keeper_.fetching().at.index);
        if (giver != no_node) member_.send(giver, snapshot_query{{wanted, term{}}});
    }

    void tell_lack() {
        for (const node_id peer : member_.members().data_peers()) member_.send(peer, snapshot_answer{});
        if (member_.leader() == no_node || !holders_.all(rt_.now()).empty()) return;
        const std::string lack = "no member that this node reaches has the machine, so the cluster waits";
        report_seldom(report::level::error, lack + backup_advice);
    }

    /// For a leader without a successor. A learner may fail to make a copy, so each gets its turn.
    node_id next_holder() const {
        constexpr std::size_t queries_each = 10;
        const std::vector<node_id> holders = holders_.all(rt_.now());
        return holders.empty() ? no_node : holders[unanswered_ / queries_each % holders.size()];
    }

    Member& member_;
    applied_machine<Member, Runtime>& machine_;
    Keeper& keeper_;
    Runtime& rt_;
    const duration commit_interval_;
    machine_holders<Member> holders_{member_};
    log_index committed_;
    time_point commit_at_{};
    time_point ask_at_{};
    time_point report_at_{};
    std::size_t unanswered_ = 0;
};

}  // namespace lockstep
