// Decides what a node does if the digest of its machine differs from another's. If serialize() leaves out a field, all
// nodes that have loaded a snapshot are wrong, even if they are the majority. So an older load is trusted more, until a
// reload_trial shows that a load changes nothing. A machine on disk gets no trial: it stops, and keeps its files.
#pragma once

#include <lockstep/cluster/machine/applied_machine.hpp>
#include <lockstep/cluster/member/digest_watch.hpp>
#include <lockstep/cluster/member/member_change.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <algorithm>
#include <chrono>
#include <deque>
#include <optional>
#include <string>

namespace lockstep {

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member, runtime Runtime>
class digest_judge {
public:
    /// An outvoted node stops this much later, so that its digest reaches the others.
    static constexpr duration stop_delay = std::chrono::milliseconds(100);

    digest_judge(Member& member, applied_machine<Member, Runtime>& machine, Runtime& rt, duration withhold_time_max)
        : member_(member), machine_(machine), rt_(rt), withhold_time_max_(withhold_time_max) {
        static_assert(detail::offers_core<Member> && detail::offers_peers<Member> && detail::offers_changes<Member> &&
                      detail::offers_monitors<Member>);
    }

    void share(const ended_window& window) {
        note(window.digest.index, window.trial);
        share(window.digest);
    }
    void share(const machine_digest& mine) {
        for (const node_id peer : member_.members().data_peers())
            if (!mine.state || member_.divergence().takes_state_hashes(peer)) member_.send(peer, mine);
        if (const auto found = member_.divergence().compare(member_.id(), mine)) act_on(*found);
    }
    void handle(node_id from, const machine_digest& theirs) {
        const auto found = member_.divergence().compare(from, theirs);
        if (!found) return;
        if (found->differing.contains(from)) member_.send(from, found->mine);  // it may have been away the first time
        act_on(*found);
    }

    /// Call when a follower asks for the snapshot. A leader whose state is in doubt hands over to a more trusted member
    /// instead. If that does not succeed in time, a doubtful state is better than a follower that never catches up.
    bool may_offer_snapshot(node_id to) {
        if (member_.divergence().is_condemned()) return false;
        const node_id trusted = member_.divergence().peer_with_older_load(to);
        if (trusted == no_node) return true;
        if (!withholds_until_ && member_.is_leader()) withhold(to, trusted);
        return withholds_until_ && rt_.now() >= *withholds_until_;
    }

    /// May fail the member.
    void turn() {
        if (!member_.is_leader()) withholds_until_.reset();
        if (stop_at_ != never && rt_.now() >= stop_at_) member_.divergence().stop_outvoted();
    }

private:
    void note(log_index window, trial_result trial) {
        if (trial == trial_result::alike) confirmed_.push_back(window);
        if (confirmed_.size() > reload_trial::windows_max) confirmed_.pop_front();
        if (trial != trial_result::differs) return;
        confirmed_.clear();
        if (has_reported_trial_) return;
        has_reported_trial_ = true;
        member_.observe(report::level::error,
                        "a saved and reloaded copy of the machine behaves differently, so serialize() probably leaves "
                        "out a field. This node goes on, and may have the only right state: read it before a restart");
    }

    void act_on(const digest_finding& found) {
        if (found.verdict == digest_verdict::upheld || member_.divergence().is_condemned()) return;
        if (found.verdict == digest_verdict::disputed) {
            if (found.mine.state) return;  // a trial compares no hashes, so it could not clear the majority
            if (!machine_.is_stored() && !std::ranges::contains(confirmed_, found.mine.index)) return begin_trial();
            const std::string loss = machine_.is_stored() ? "checkpoint() leaves out a part of the state"
                                                          : "serialize() leaves out a field that few commands use";
            member_.observe(report::level::error, "the majority has loaded newer snapshots. If " + loss +
                                                      ", only this node's state is right: keep its directory");
        }
        member_.divergence().condemn(found.mine, [this] { stop_at_ = rt_.now() + stop_delay; });
    }
    void begin_trial() {
        const auto job = [](machine_state& state) {
            state.begin_trial();
            return true;
        };
        machine_.run(job, [](bool) {});
    }

    void withhold(node_id from, node_id trusted) {
        withholds_until_ = rt_.now() + withhold_time_max_;
        member_.observe(report::level::error, "this node holds back its snapshot from " + node_text(from) +
                                                  ", because the state of " + node_text(trusted) +
                                                  " differs and is more likely right");
        if (trusted != from)
            member_.changes().change({member_change::what::transfer, trusted}, withhold_time_max_,
                                     [](const change_result&) {});
    }

    Member& member_;
    applied_machine<Member, Runtime>& machine_;
    Runtime& rt_;
    const duration withhold_time_max_;
    std::deque<log_index> confirmed_;  ///< the newest windows in which a reloaded copy behaved like the machine
    bool has_reported_trial_ = false;
    time_point stop_at_ = never;
    std::optional<time_point> withholds_until_;
};

}  // namespace lockstep
