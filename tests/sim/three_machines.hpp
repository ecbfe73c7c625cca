// Three machines with empty programs: the base of the fixtures for transport conformance.
#pragma once

#include <tests/catch.hpp>

#include <sim/computer/machine.hpp>
#include <sim/computer/sim_transport.hpp>

#include <cstdint>
#include <map>
#include <memory>
#include <string>

namespace lockstep::sim::test {

struct three_machines {
    explicit three_machines(std::uint64_t seed, link_options delays = {}, network_options width = {},
                            message_options frames = {})
        : w(seed), cables(w, delays), network(w, cables, width), messages(w, cables, frames) {
        for (std::uint64_t id = 1; id <= 3; ++id) {
            auto& box = boxes[node_id(id)];
            box = std::make_unique<machine>(w, cables, network, &messages, node_id(id));
            box->set_program([](node_system&) { return std::make_shared<int>(0); });
            REQUIRE(box->start());
        }
    }
    std::string address(node_id id) { return "node" + std::to_string(id.value) + ":1"; }
    public_key key(node_id id) { return boxes.at(id)->system()->streams.key(); }
    /// A transport on the machine's streams, which get a new key.
    template <class Transport>
    std::unique_ptr<Transport> make_with_key(node_id id) {
        node_system& s = *boxes.at(id)->system();
        s.streams.set_key(s.streams.new_key());
        return std::make_unique<Transport>(s.runtime, s.streams);
    }
    template <class Predicate>
    bool drive(Predicate p, duration most) {
        return w.run_until(p, w.now() + most);
    }

    world w;
    links cables;
    sim_network network;
    message_network messages;
    std::map<node_id, std::unique_ptr<machine>> boxes;
};

}  // namespace lockstep::sim::test
