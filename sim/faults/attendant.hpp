// Simulates an operator. Restarts a node that stopped because of an injected fault. If damaged state keeps a node from
// starting, wipes that state and keeps the users' files. A stop for any other reason fails the run.
#pragma once

#include <sim/faults/fault_plan.hpp>

#include <lockstep/base/errc.hpp>

#include <functional>
#include <map>
#include <string>
#include <utility>

namespace lockstep::sim {

struct attendant_counts {
    std::uint64_t stops_for_room = 0;    ///< the disk had no space for the node's state
    std::uint64_t stops_for_io = 0;      ///< a file-system call failed
    std::uint64_t stops_for_damage = 0;  ///< the node found its state damaged
};

/// Lifetime: outlives the events of the world.
class attendant {
public:
    attendant(world& w, fault_plan& plan) : world_(w), plan_(plan) {}
    attendant(const attendant&) = delete;
    attendant& operator=(const attendant&) = delete;

    /// Optional. Tells that a node has no damage to find, although the atlas would permit some.
    std::function<bool(node_id)> is_intact;

    /// Called when a node has started successfully.
    void started(machine& m) {
        refusals_[m.id()] = 0;
        if (m.disk().ignores_rename_flags())
            world_.fail(exit_class::correctness, "node " + std::to_string(m.id().value) +
                                                     " started on a file system whose renames overwrite files");
    }

    /// Called when a node stopped itself with message `why`. Returns false if no injected fault explains the stop.
    bool ended(machine& m, const std::string& why) { return see_to(m, why, false); }
    /// Called when a node refused to start. Returns false if no injected fault explains the refusal.
    bool refused(machine& m, error_code code, const std::string& why) {
        if (code == errc::unsupported && m.disk().ignores_rename_flags()) {
            m.disk().ignore_rename_flags(false);  // the operator chooses another file system
            begin_anew(m);
            return true;
        }
        return see_to(m, why + ": " + code.message(), true);
    }

    /// Ends the node's process and restarts it after a delay. If `wipes`, wipes its state before the restart.
    void begin_anew(machine& m, bool wipes = false) {
        world_.schedule(world_.now(), trace_kind::fault, nullptr, m.id().value, [this, &m, wipes] {
            m.crash(crash_kind::process);
            start_again(m, wipes);
        });
    }

    const attendant_counts& counts() const noexcept { return counts_; }

private:
    /// The number of refused starts after which the state is wiped. A single refusal may be due to a transient read
    /// error.
    static constexpr std::uint64_t refusals_max = 2;

    bool see_to(machine& m, const std::string& why, bool at_start) {
        const auto says = [&](errc e) { return why.contains(error_code(e).message()); };
        std::uint64_t& explained = failed_calls_[m.id()];
        const bool damaged = plan_.atlas().is_damaged(m.id()) && !(is_intact && is_intact(m.id()));
        bool wipes = false;
        if (says(errc::no_space) &&
            std::exchange(refused_for_room_[m.id()], m.disk().refused_for_room()) != m.disk().refused_for_room()) {
            ++counts_.stops_for_room;
        } else if (names_call_error(why) && m.counts().failed_calls != explained) {
            explained = m.counts().failed_calls;
            ++counts_.stops_for_io;
        } else if (damaged && (says(errc::corrupt) || says(errc::truncated) || says(errc::io_error))) {
            ++counts_.stops_for_damage;
            wipes = at_start && ++refusals_[m.id()] >= refusals_max && !m.damage().rots_reads();
        } else if (damaged && says(errc::no_content)) {
            ++counts_.stops_for_damage;
        } else if (plan_.was_rolled_back(m.id()) && why.contains("was rolled back")) {
            ++counts_.stops_for_damage;
        } else {
            return false;
        }
        begin_anew(m, wipes);
        return true;
    }

    void start_again(machine& m, bool wipes) {
        world_.after(std::chrono::milliseconds(500), trace_kind::fault, nullptr, m.id().value, [this, &m, wipes] {
            if (m.running() || !m.in_service()) return;  // already restarted, or switched off
            if (wipes) {
                refusals_[m.id()] = 0;
                plan_.disks().wipe(m);
            } else if (!m.start()) {
                start_again(m, false);
            }
        });
    }

    world& world_;
    fault_plan& plan_;
    std::map<node_id, std::uint64_t> refusals_;          ///< consecutive refused starts
    std::map<node_id, std::uint64_t> failed_calls_;      ///< count of failed calls at the last stop that they explained
    std::map<node_id, std::uint64_t> refused_for_room_;  ///< likewise for calls that failed on a full disk
    attendant_counts counts_;
};

}  // namespace lockstep::sim
