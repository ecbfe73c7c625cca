// The routine of a node whose machine is on disk: commits it, and drops a checkpoint that no member needs. Does nothing
// for a machine in memory.
//
// The snapshot of such a node is usually just a durable commit, and has no bytes.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/cluster/machine/applied_machine.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace lockstep {

/// `Member` is a lockstep::member, and `Keeper` a snapshot_keeper of machine_snapshots. Runs on the event loop.
template <class Member, runtime Runtime, class Keeper>
class store_keeper {
public:
    store_keeper(Member& member, applied_machine<Member, Runtime>& machine, Keeper& keeper, Runtime& rt,
                 duration commit_interval)
        : member_(member), machine_(machine), keeper_(keeper), rt_(rt), commit_interval_(commit_interval) {
        static_assert(detail::offers_log<Member>);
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

    /// Call once the consensus core runs.
    void turn() {
        if (!machine_.is_stored()) return;
        keeper_.snapshots().store().turn();
        if (machine_.is_lost()) return;
        if (machine_.applied().index != committed_ && rt_.now() >= commit_at_) commit();
        if (has_idle_checkpoint()) keeper_.save_again();
    }

private:
    bool is_replacing() const { return keeper_.is_catching_up() || machine_.is_installing(); }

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

    Member& member_;
    applied_machine<Member, Runtime>& machine_;
    Keeper& keeper_;
    Runtime& rt_;
    const duration commit_interval_;
    log_index committed_;
    time_point commit_at_{};
};

}  // namespace lockstep
