// The planned restarts of a simulated cluster of the user's machine: clean stops with commands under way, and moves of
// all nodes to new addresses.
#pragma once

#include <sim/faults/fault_plan.hpp>
#include <sim/user_machine/certain_stops.hpp>
#include <sim/user_machine/machine_clients.hpp>

#include <chrono>
#include <cstdint>
#include <string>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class machine_restarts {
public:
    machine_restarts(world& w, const machine_site& site, const fault_plan& plan, machine_clients& clients,
                     call_promises& promises, lasting_reads& reads)
        : world_(w), site_(site), plan_(plan), clients_(clients), promises_(promises), reads_(reads),
          random_(w.fork("restarts")) {
        w.add_checker(stops_);
    }
    machine_restarts(const machine_restarts&) = delete;
    machine_restarts& operator=(const machine_restarts&) = delete;

    /// Takes hand_over and readdress. Returns whether the fault has an effect.
    bool carry_out(const fault& f, node_id id) {
        return f.kind == fault_kind::hand_over ? hand_over(id, f.lasts) : readdress(f.lasts);
    }

    /// Puts the present addresses into the options of a node.
    void update_addresses(cluster_options& o) const {
        if (moves_ == 0) return;
        o.listen = address_of(o.id);
        for (peer_address& founder : o.founders) founder.address = address_of(founder.node);
        for (const auto& m : site_.machines)
            if (m->id().value > o.founders.size()) o.addresses.push_back({m->id(), address_of(m->id())});
    }

    /// Stops a node at once, and ends its calls.
    void stop(node_id id) {
        machine_program& p = *site_.program_of(id);
        p.has_stopped = true;
        promises_.stop(id, [&] {
            p.node.stop();
            p.node.abandon_calls();
        });
    }

private:
    std::string address_of(node_id id) const {
        return "node" + std::to_string(id.value) + ":" + std::to_string(moves_);
    }

    /// The processes are killed, each just after a local read.
    bool readdress(duration down) {
        constexpr duration read_time = std::chrono::milliseconds(10);
        if (world_.now() + read_time >= plan_.end()) return false;
        for (const auto& m : site_.machines)
            if (site_.serving(m->id())) clients_.look_at(m->id());
        world_.after(read_time, trace_kind::fault, nullptr, 0, [this, down] {
            ++moves_;
            for (const auto& m : site_.machines) restart(*m, draw(random_, down / 2, down));
        });
        return true;
    }

    /// Stops a node as async_stop() does.
    bool hand_over(node_id id, duration down) {
        if (!site_.serving(id)) return false;
        machine& m = site_.at(id);
        clients_.send_burst(id);
        const duration delay = draw(random_, {}, std::chrono::milliseconds(2));
        world_.after(delay, trace_kind::fault, m.system()->who, 0, [this, &m, down] { begin_stop(m, down); });
        return true;
    }
    void begin_stop(machine& m, duration down) {
        machine_program* const p = site_.serving(m.id());
        if (!p || !promises_.begin_stop(m.id())) return;
        stops_.begins(m);
        p->node.hand_over([this, &m, down, who = m.system()->who] {
            world_.schedule({}, trace_kind::fault, who, 0, [this, &m, down] { end_stop(m, down); });
        });
    }
    void end_stop(machine& m, duration down) {
        if (!site_.serving(m.id())) return;
        const std::uint64_t unknown = promises_.unknown();
        stop(m.id());
        stops_.ends(m, promises_.unknown() - unknown);
        if (m.running()) reads_.must_keep(m, promises_.seen_on(m.id()));  // it may crash in its last write
        restart(m, down);
    }

    void restart(machine& m, duration down) {
        if (world_.now() >= plan_.end()) return m.crash_loop(1, duration(1), crash_kind::process);
        m.crash(crash_kind::process);
        world_.after(down, trace_kind::fault, nullptr, m.id().value, [this, &m] {
            if (world_.now() < plan_.end()) m.start();
        });
    }

    bool has_leader(node_id id) const {
        const machine_program* const p = site_.serving(id);
        return p && p->core() && p->core()->leader() != no_node;
    }

    world& world_;
    const machine_site& site_;
    const fault_plan& plan_;
    machine_clients& clients_;
    call_promises& promises_;
    lasting_reads& reads_;
    random_generator random_;
    certain_stops stops_{world_, cluster_options().stop_timeout, [this](node_id id) { return has_leader(id); }};
    std::uint64_t moves_ = 0;
};

}  // namespace lockstep::sim
