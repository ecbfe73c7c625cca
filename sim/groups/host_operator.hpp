// Simulates the operator of the hosts themselves: keeps their lists of hosts and keys, and stops them cleanly.
#pragma once

#include <sim/groups/host_program.hpp>

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class host_operator {
public:
    host_operator(world& w, const scenario& what, const host_site& site)
        : world_(w), what_(what), site_(site), random_(w.fork("host operator")) {}

    std::vector<peer_address> list_for(node_id host) {
        std::vector<peer_address> list;
        for (node_id id(1); id.value <= what_.nodes; ++id)
            if (world_.now() >= unlisted_until_[{host, id}]) list.push_back({id, machine_address(id.value), keys_[id]});
        return list;
    }

    /// Only a new or restored directory is asked for its key. So a host that loses its key is never linked again.
    void started(host_program& p, bool has_new_directory) {
        if (has_new_directory && keys_[p.id()] != p.host.key()) {
            keys_[p.id()] = p.host.key();
            for (node_id id(1); id.value <= what_.nodes; ++id) give_list(id);
        } else {
            give_list(p.id());  // it may have changed during the start
        }
    }

    // --- faults, which return whether they have an effect ---

    bool unlist(node_id host, node_id other, duration lasts) {
        if (other == host || other.value > what_.nodes) return false;
        time_point& until = unlisted_until_[{host, other}];
        until = std::clamp(world_.now() + lasts, until, time_point(what_.faulty));
        give_list(host);
        world_.schedule(until, trace_kind::fault, nullptr, host.value, [this, host] { give_list(host); });
        return true;
    }

    /// Like async_stop(), or like the destructor of a `group_host`. Also hits a host that is starting.
    bool stop(node_id host, duration down) {
        host_program* const p = site_.program_of(host);
        if (!p || p->is_stopping) return false;
        p->is_stopping = true;
        const bool awaits_members = random_.one_in(2);
        p->system.runtime.post([=, this] { go_on_stopping(*p, awaits_members, down); });
        return true;
    }

private:
    static constexpr duration look_every = std::chrono::milliseconds(2);

    void give_list(node_id host) {
        host_program* const p = site_.program_of(host);
        if (!p) return;
        p->system.runtime.post([this, p] {
            if (p->host.is_open()) p->host.set_hosts(list_for(p->id()));
        });
    }

    void go_on_stopping(host_program& p, bool awaits_members, duration down) {
        if (p.is_ending) return;
        if (awaits_members && !p.members.empty()) {
            world_.after(look_every, trace_kind::fault, p.system.who, 0,
                         [=, this, &p] { go_on_stopping(p, awaits_members, down); });
            return;
        }
        p.shut_down();
        machine& m = p.watch.box();
        world_.after(down + duration(1), trace_kind::fault, nullptr, m.id().value, [&m] { m.start(); });
    }

    world& world_;
    const scenario& what_;
    const host_site& site_;
    random_generator random_;
    std::map<node_id, public_key> keys_;
    std::map<std::pair<node_id, node_id>, time_point> unlisted_until_;  ///< the first host does not list the second
};

}  // namespace lockstep::sim
