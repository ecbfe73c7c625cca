// The routine of a node whose machine is on disk: commits it, makes a checkpoint for a member that asks for one, and asks
// for one itself if its machine is older than its log. Does nothing for a machine in memory.
//
// The snapshot of such a node is usually just a durable commit, and has no bytes.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/codec/node_messages.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/machine/applied_machine.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <iterator>
#include <set>

namespace lockstep {

/// `Member` is a lockstep::member, and `Keeper` a snapshot_keeper of machine_snapshots. Runs on the event loop.
template <class Member, runtime Runtime, class Keeper>
class store_keeper {
public:
    store_keeper(Member& member, applied_machine<Member, Runtime>& machine, Keeper& keeper, Runtime& rt,
                 duration commit_interval)
        : member_(member), machine_(machine), keeper_(keeper), rt_(rt), commit_interval_(commit_interval) {}

    /// Call once the consensus core runs. The entries up to the bookmark are never applied again, so compaction gets an
    /// estimate of them. Otherwise a node that restarts often would never cut its log.
    void begun() {
        constexpr std::uint64_t parts_max = 64;
        if (!machine_.is_stored() || machine_.is_lost()) return;
        committed_ = machine_.applied().index;
        const std::uint64_t base = member_.log_base().value, count = committed_.value - base;
        const std::uint64_t parts = std::min(count, parts_max);
        for (std::uint64_t i = 1; i <= parts; ++i)
            keeper_.applied(log_index(base + count * i / parts), static_cast<std::size_t>(member_.log_bytes() / parts));
    }

    /// A query of term 0 is for any checkpoint from its index on.
    void handle(node_id from, const snapshot_query& query) {
        const machine_snapshot& newest = machine_.newest_snapshot();
        if (!member_.core() || machine_.is_lost() || machine_.applied().index < query.at.index) return;
        keeper_.snapshots().asked();
        if (query.at.term != term{} && query.at != newest.at) return keeper_.handle(from, query);
        if (!newest.manifest.empty() && newest.at.index >= query.at.index) {
            member_.send(from, snapshot_answer{newest.at, newest.manifest});
        } else if (!keeper_.is_saving()) {  // the member repeats its query
            keeper_.snapshots().want_checkpoint();
            keeper_.save_again();
        }
    }

    /// Call after the keeper has seen the answer. Begins a fetch if ask() has found another checkpoint.
    void handle(node_id from, const snapshot_answer& answer) {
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
        if (machine_.is_lost() && member_.peers().empty())
            return member_.fail("the machine in " + keeper_.snapshots().store().path() +
                                    " is older than the Raft log, and no other member has it: this node stops",
                                errc::corrupt);
        if (rt_.now() >= ask_at_ && needs_checkpoint() && !member_.peers().empty()) ask();
        if (machine_.is_lost()) return;
        if (machine_.applied().index != committed_ && rt_.now() >= commit_at_) commit();
        if (has_idle_checkpoint()) keeper_.save_again();
    }

private:
    static constexpr duration ask_interval = std::chrono::seconds(1);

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

    /// Goes on during a fetch: the giver then keeps its checkpoint, or tells of the one that has replaced it. Asks only
    /// one member, since each makes a copy of its machine. A leader without a machine first finds a successor.
    void ask() {
        ask_at_ = rt_.now() + ask_interval;
        member_.yield_leadership();
        if (!keeper_.is_catching_up()) ++unanswered_;
        const node_id giver = member_.is_leader() ? next_learner() : member_.leader();
        const log_index wanted = std::max(member_.core()->snapshot().index, keeper_.fetching().at.index);
        if (giver != no_node) member_.send(giver, snapshot_query{{wanted, term{}}});
    }

    /// For the only voter. A learner may lack the machine too, so each gets its turn.
    node_id next_learner() const {
        constexpr std::size_t queries_each = 10;
        const std::set<node_id> peers = member_.peers();
        const auto turn = static_cast<std::ptrdiff_t>(unanswered_ / queries_each % peers.size());
        return *std::next(peers.begin(), turn);
    }

    Member& member_;
    applied_machine<Member, Runtime>& machine_;
    Keeper& keeper_;
    Runtime& rt_;
    const duration commit_interval_;
    log_index committed_;
    time_point commit_at_{};
    time_point ask_at_{};
    std::size_t unanswered_ = 0;
};

}  // namespace lockstep
