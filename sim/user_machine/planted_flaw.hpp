// Plants the machine_flaw of a run. A wrong state shows only in digest(), so that all other checkers stay in force.
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/user_machine/machine_flaw.hpp>
#include <sim/user_machine/machine_program.hpp>
#include <sim/user_machine/relayed_machine.hpp>
#include <sim/user_machine/same_machine.hpp>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class planted_flaw final : public onlooker {
public:
    struct process {
        bool has_changed_command = false;
        bool has_loaded = false;
    };

    planted_flaw(world& w, const scenario& what, const machine_site& site, const machine_subject& subject,
                 const machine_history& history)
        : onlooker(w), site_(site), subject_(subject), history_(history), kind_(flaw_of(what, subject)),
          founders_(founders_of(what).size()), end_(w.now() + what.faulty - duration(1)) {
        random_generator random = w.fork("planted flaw");
        victim_ = node_id(random.between(1, founders_));
        const auto some_time = [&] { return w.now() + draw(random, {}, what.faulty - duration(1)); };
        if (kind_ == machine_flaw::damage) begins_at_ = some_time();
        if (kind_ == machine_flaw::changed_command)
            for (const time_point at : {some_time(), end_}) restart(victim_, at);
        if (kind_ == machine_flaw::restarts)
            for (const node_id id : founders_of(what)) restart(id, some_time());
    }

    machine_flaw kind() const noexcept { return kind_; }
    node_id victim() const noexcept { return victim_; }
    const process& process_of(node_id id) const { return processes_.at(id); }

    /// Call for each new process. `kind` makes a watched_machine.
    void plant(node_id id, machine_kind& kind) {
        process& p = processes_[id];
        if (!subject_.takes_flaws) return;
        const machine_kind& real = kind.version == subject_.kind.version ? subject_.kind : *subject_.older;
        kind.shape = real.shape;
        kind.older_answer = real.older_answer;
        if (kind.open)
            kind.open = [this, id, open = kind.open](const std::string& directory) {
                return std::make_unique<flawed_machine>(*this, id, open(directory));
            };
        else kind.make = [this, id, make = kind.make] { return std::make_unique<flawed_machine>(*this, id, make()); };
        p.has_changed_command = kind_ == machine_flaw::changed_command && id == victim_ && world_.now() < end_ &&
                                have_told_.size() > founders_ / 2;
        if (p.has_changed_command) kind.shape = [](std::uint32_t) { return command_shape{{0, 0}}; };
    }

    /// From the next command on, all states are right. A replay does not repeat damage.
    void cure() { last_wrong_ = std::min(last_wrong_, history_.size()); }
    bool is_cured() const noexcept { return last_wrong_ != no_command; }

    void started(node_id id, log_position from) override { processes_[id].has_loaded = from.index != log_index{}; }
    void installed(node_id id, log_position, std::uint64_t) override { processes_[id].has_loaded = true; }
    void applied(const seen_apply& a) override {
        if (kind_ == machine_flaw::none || a.entry.kind != raft::entry_kind::command) return;
        const auto mark = decode_mark(a.entry.data.view());
        if (mark && mark->shapes.contains(subject_.kind.version)) have_told_.insert(mark->member);
        if (first_wrong_ == no_command && may_begin()) first_wrong_ = history_.size() + 1;
    }

private:
    static constexpr std::size_t no_command = std::numeric_limits<std::size_t>::max();

    class flawed_machine final : public relayed_machine {
    public:
        flawed_machine(const planted_flaw& flaw, node_id node, std::unique_ptr<any_machine> sound)
            : relayed_machine(std::move(sound)), flaw_(flaw), node_(node) {}

        std::uint64_t digest() const override {
            const std::size_t commands = static_cast<const machine_copy*>(get())->commands;
            return relayed_machine::digest() ^ flaw_.error_in(node_, commands, is_loaded_);
        }
        void load(byte_source& from, std::uint32_t version) override {
            is_loaded_ = true;
            relayed_machine::load(from, version);
        }

    private:
        const planted_flaw& flaw_;
        node_id node_;
        bool is_loaded_ = false;
    };

    /// Most flaws need a majority of sound voters throughout.
    static machine_flaw flaw_of(const scenario& what, const machine_subject& subject) {
        const auto wanted = static_cast<machine_flaw>(what.tuned.machine_flaw);
        const bool fits = wanted >= machine_flaw::restarts || (what.nodes >= 3 && what.founders == 0);
        return subject.takes_flaws && fits && what.faulty > duration::zero() ? wanted : machine_flaw::none;
    }

    void restart(node_id id, time_point at) {
        world_.schedule(at, trace_kind::fault, nullptr, id.value, [&m = site_.at(id)] {
            if (m.running()) m.crash_loop(1, duration(1), crash_kind::process);
        });
    }

    /// A lost field waits until the nodes that lack it are the majority.
    bool may_begin() const {
        if (have_told_.empty() || world_.now() < begins_at_) return false;
        const auto loaded = std::ranges::count_if(processes_, [](const auto& p) { return p.second.has_loaded; });
        return kind_ != machine_flaw::lost_field || static_cast<std::size_t>(loaded) > founders_ / 2;
    }
    std::uint64_t error_in(node_id node, std::size_t commands, bool is_loaded) const {
        if (commands < first_wrong_ || commands > last_wrong_) return 0;
        if (kind_ == machine_flaw::clock) return node.value;
        if (kind_ == machine_flaw::lost_field) return is_loaded ? 1 : 0;
        return kind_ == machine_flaw::damage && node == victim_ && !is_cured() ? 1 : 0;
    }

    const machine_site& site_;
    const machine_subject& subject_;
    const machine_history& history_;
    const machine_flaw kind_;
    const std::size_t founders_;
    const time_point end_;  ///< of the faults
    node_id victim_;
    time_point begins_at_{};
    std::map<node_id, process> processes_;
    std::set<node_id> have_told_;                                     ///< the shapes of the newest version
    std::size_t first_wrong_ = no_command, last_wrong_ = no_command;  ///< counted in commands of the history
};

}  // namespace lockstep::sim
