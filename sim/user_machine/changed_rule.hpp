// Plants a release whose apply() treats an old command differently. A node is stopped or killed, starts once with that
// release, and then gets the former program back. The rule changes only where the manual promises a refusal:
//
//   in an answer          after a clean stop or a kill
//   only in the state     after a clean stop, or after a kill if the state is small
//
// Neither holds once the node's power or disk has failed.
#pragma once

#include <sim/user_machine/lasting_reads.hpp>
#include <sim/user_machine/machine_restarts.hpp>
#include <sim/user_machine/planted_flaw.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class changed_rule final : public onlooker {
public:
    changed_rule(world& w, const scenario& what, const planted_flaw& flaw, const machine_site& site, fault_plan& plan,
                 machine_restarts& restarts, const machine_history& history)
        : onlooker(w), site_(site), plan_(plan), restarts_(restarts), history_(history),
          is_in_answer_(flaw.kind() == machine_flaw::changed_answer) {
        if (!is_in_answer_ && flaw.kind() != machine_flaw::changed_state) return;
        if (std::ranges::contains(what.faults, fault_kind::restore, &fault::kind)) return;  // a backup lacks records
        victim_ = flaw.victim();
        random_generator random = w.fork("changed rule");
        for (std::size_t i = 0; i < deployments; ++i) {
            const duration at = draw(random, {}, what.faulty - duration(1));
            w.after(at, trace_kind::fault, nullptr, victim_.value,
                    [this, is_clean = random.one_in(2)] { deploy(is_clean); });
        }
    }

    /// Call for each new process.
    void plant(node_id id, machine_kind& kind) {
        if (id != victim_) return;
        process_ = {std::exchange(next_, {}), history_.last_index(), lasting_reads::mishaps_of(site_.at(id))};
        kind.make = [this, make = kind.make, version = kind.version] {
            return std::make_unique<changed_machine>(*this, make(), version);
        };
    }
    /// Whether the node's present process has treated an old command differently.
    bool has_changed_past(node_id id) const noexcept { return id == victim_ && process_.has_changed_past; }

    void applied(const seen_apply& a) override {
        const history_step* const step = history_.find(a.entry.index);
        if (a.node == victim_ && step && !step->is_timer && a.entry.index > process_.known_at_start)
            process_.last_command = a.entry.index;
    }

private:
    static constexpr std::size_t deployments = 3;
    static constexpr std::uint64_t small_bytes_max = 2048;

    struct change {
        log_index command{};
        std::uint64_t mishaps = 0;  ///< before the node first applied that command
    };
    struct process {
        std::optional<change> release{};
        log_index known_at_start{};
        std::uint64_t mishaps_at_start = 0;
        log_index last_command{};  ///< among those that no earlier process can have applied
        bool was_large = false;
        bool has_changed_past = false;
    };

    class changed_machine final : public relayed_machine {
    public:
        changed_machine(changed_rule& rule, std::unique_ptr<any_machine> sound, std::uint32_t version)
            : relayed_machine(std::move(sound)), rule_(rule), version_(version) {}

        void apply(const apply_context& at, const shared_bytes& command, std::uint32_t version,
                   byte_sink& answer) override {
            relayed_machine::apply(at, command, version, answer);
            note_size();
            if (!rule_.changes(at.index)) return;
            rule_.process_.has_changed_past = true;
            if (rule_.is_in_answer_) answer.write(extra);
            else has_other_state_ = true;
        }
        void save(byte_sink& to, std::uint32_t version) const override {
            relayed_machine::save(to, version);
            if (has_other_state_) to.write(extra);
        }
        void load(byte_source& from, std::uint32_t version) override {
            relayed_machine::load(from, version);
            note_size();
        }

    private:
        static constexpr std::byte extra[]{std::byte{1}};

        void note_size() {
            byte_sink state;
            relayed_machine::save(state, version_);
            if (state.size() > small_bytes_max) rule_.process_.was_large = true;
        }

        changed_rule& rule_;
        std::uint32_t version_;
        bool has_other_state_ = false;
    };

    bool changes(log_index command) const {
        machine& m = site_.at(victim_);
        const std::optional<change>& release = process_.release;
        return release && release->command == command && release->mishaps == lasting_reads::mishaps_of(m) &&
               !lasting_reads::is_damaged(m) && !plan_.atlas().is_damaged(victim_);
    }

    /// Waits until the node's own log has all that it may have applied.
    void deploy(bool is_clean) {
        constexpr duration look_every = std::chrono::milliseconds(50);
        if (world_.now() >= plan_.end()) return;
        const machine_program* const p = site_.serving(victim_);
        if (!p || !p->core() || p->core()->durable_index() < p->core()->commit_index() ||
            process_.last_command <= p->node.brief_status().snapshot || p->version < p->node.brief_status().version) {
            world_.after(look_every, trace_kind::fault, nullptr, victim_.value, [this, is_clean] { deploy(is_clean); });
            return;
        }
        machine& m = site_.at(victim_);
        if (is_clean || (!is_in_answer_ && process_.was_large)) restarts_.stop(victim_);
        if (!m.running()) return;  // it has crashed in its last write
        next_ = change{process_.last_command, process_.mishaps_at_start};
        m.crash_loop(1, duration(1), crash_kind::process);
    }

    const machine_site& site_;
    fault_plan& plan_;
    machine_restarts& restarts_;
    const machine_history& history_;
    const bool is_in_answer_;
    node_id victim_ = no_node;
    process process_;
    std::optional<change> next_;  ///< the release of the next process
};

}  // namespace lockstep::sim
