// Asks another member for a snapshot if this node has lost its machine, and makes one for a member that asks. The Raft
// core cannot do that, because the log of such a node lacks nothing.
//
// For a machine on disk, that snapshot is a checkpoint. It is made only on request, even if the core has offered it.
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
#include <cstddef>
#include <string>
#include <vector>

namespace lockstep {

/// `Member` is a lockstep::member, and `Keeper` a snapshot_keeper of machine_snapshots. Runs on the event loop.
template <class Member, runtime Runtime, class Keeper>
class snapshot_requests {
public:
    snapshot_requests(Member& member, applied_machine<Member, Runtime>& machine, Keeper& keeper, Runtime& rt)
        : member_(member), machine_(machine), keeper_(keeper), rt_(rt) {
        static_assert(detail::offers_life_cycle<Member> && detail::offers_core<Member> &&
                      detail::offers_peers<Member> && detail::offers_changes<Member>);
    }

    /// A query of term 0 is for any snapshot from its index on. The member repeats its query until it has an answer.
    void handle(node_id from, const snapshot_query& query) {
        const machine_snapshot& newest = machine_.newest_snapshot();
        const bool takes_any = query.at.term == term{};
        if (machine_.is_lost()) return;
        if (!takes_any && !machine_.is_stored()) return keeper_.handle(from, query);
        if (!member_.core()) return;
        if (machine_.applied().index < query.at.index) return hand_over_if_busy(from);
        keeper_.snapshots().asked();
        if (!takes_any && query.at != newest.at) return keeper_.handle(from, query);
        if (!newest.manifest.empty() && newest.at.index >= query.at.index)
            member_.send(from, snapshot_answer{newest.at, newest.manifest});
        else if (!keeper_.is_saving()) save();
        else if (keeper_.snapshots().store().waits_for_machine()) hand_over_if_busy(from);
    }

    /// Call after the keeper has seen the answer. Begins a fetch if ask() has found another snapshot.
    void handle(node_id from, const snapshot_answer& answer) {
        if (answer.at == log_position{}) return holders_.lacks_machine(from, rt_.now());
        if (!member_.core() || !needs_snapshot()) return;
        if (answer.at.term == term{})
            return report_seldom(report::level::error,
                                 node_text(from) + " runs a release that makes no snapshot on request, so this node "
                                                   "waits. Upgrade that node, or let an upgraded one lead");
        const machine_snapshot fetching = keeper_.fetching();
        if (answer.manifest.empty() || answer.manifest == fetching.manifest) return;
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
        if (!needs_snapshot()) return;
        if (member_.members().data_peers().empty()) {
            if (machine_.is_lost()) stop_alone();
        } else if (rt_.now() >= ask_at_) {
            ask();
        }
    }

private:
    static constexpr duration ask_interval = std::chrono::seconds(1);
    /// How long one job of the machine may keep a member waiting for a checkpoint.
    static constexpr duration busy_time_max = std::chrono::seconds(5);
    static constexpr duration transfer_time_max = std::chrono::seconds(5);
    static constexpr duration report_pause = std::chrono::minutes(1);

    bool needs_snapshot() const {
        if (machine_.is_installing()) return false;
        return machine_.is_lost() || (machine_.is_stored() && !keeper_.fetching().manifest.empty());
    }

    void report_seldom(report::level level, const std::string& text) {
        if (rt_.now() < report_at_) return;
        report_at_ = rt_.now() + report_pause;
        member_.observe(level, text);
    }

    // --- giving ------------------------------------------------------------------------------------------------------

    void save() {
        if (!machine_.is_stored()) {
            if (!keeper_.is_cutting_log()) keeper_.cut_log(log_index{}, [] {});  // unlike save_again(), without a pause
            return;
        }
        if (keeper_.snapshots().take_failed_checkpoint()) hand_over();
        keeper_.snapshots().want_checkpoint();
        keeper_.save_again();
    }

    /// Members ask only the leader for a checkpoint, as long as it has a machine.
    void hand_over() {
        const node_id next = member_.is_leader() ? holders_.successor(rt_.now()) : no_node;
        if (next != no_node)
            member_.changes().change({member_change::what::transfer, next}, transfer_time_max,
                                     [](const change_result&) {});
    }
    void hand_over_if_busy(node_id waiting) {
        if (!machine_.is_stored() || machine_.busy_time() < busy_time_max) return;
        report_seldom(report::level::warning,
                      node_text(waiting) +
                          " waits for a checkpoint, but a long read or command keeps this node's machine busy");
        hand_over();
    }

    // --- asking ------------------------------------------------------------------------------------------------------

    /// Goes on during a fetch: the giver then keeps its snapshot, or tells of the one that has replaced it. Asks only
    /// one member, since each makes a copy of its machine. A leader without a machine makes way for a voter with one.
    void ask() {
        ask_at_ = rt_.now() + ask_interval;
        if (machine_.is_lost()) tell_lack();
        if (!keeper_.is_catching_up()) ++unanswered_;
        const bool leader_lacks = member_.is_leader() || holders_.lacks(member_.leader(), rt_.now());
        const node_id giver = leader_lacks ? next_holder() : member_.leader();
        const log_index wanted = std::max(member_.core()->snapshot().index, keeper_.fetching().at.index);
        if (giver != no_node) member_.send(giver, snapshot_query{{wanted, term{}}});
        if (holders_.successor(rt_.now()) != no_node) member_.yield_leadership();
    }

    /// A member may fail to make a copy, so each gets its turn.
    node_id next_holder() const {
        constexpr std::size_t queries_each = 10;
        const std::vector<node_id> holders = holders_.all(rt_.now());
        return holders.empty() ? no_node : holders[unanswered_ / queries_each % holders.size()];
    }

    void tell_lack() {
        for (const node_id peer : member_.members().data_peers()) member_.send(peer, snapshot_answer{});
        if (member_.leader() == no_node || !holders_.all(rt_.now()).empty()) return;
        report_seldom(report::level::error,
                      "no member that this node reaches has the machine, so the cluster waits" + backup_advice());
    }

    void stop_alone() {
        const std::string loss =
            machine_.is_stored()
                ? "the machine in " + keeper_.snapshots().store().path() + " is older than the Raft log"
                : "the snapshot in " + member_.options().directory + " is damaged";
        member_.life().fail(loss + ", and no other member has it: this node stops" + backup_advice(), errc::corrupt);
    }

    std::string backup_advice() const {
        return std::string(". To go on from a backup of ") + (machine_.is_stored() ? "the machine" : "a directory") +
               ", stop all nodes, and start one with a new name in `found_anew`";
    }

    Member& member_;
    applied_machine<Member, Runtime>& machine_;
    Keeper& keeper_;
    Runtime& rt_;
    machine_holders<Member> holders_{member_};
    time_point ask_at_{};
    time_point report_at_{};
    std::size_t unanswered_ = 0;
};

}  // namespace lockstep
