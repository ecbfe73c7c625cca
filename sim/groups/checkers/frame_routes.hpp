// Checks that no frame crosses groups or runs. A frame reaches only the member that it was sent to, and no later run of
// that member. It comes from the run of its sender that `connected` has announced last. Each frame carries a label.
// Source: docs/internals/formats/group_links.md.
#pragma once

#include <sim/core/world.hpp>
#include <sim/groups/group_place.hpp>

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/concepts/transport.hpp>

#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace lockstep::sim {

/// One run of one member.
class frame_routes {
public:
    frame_routes(world& w, group_place place) : world_(w), place_(place) {}

    void started(const hello& self) {
        LOCKSTEP_ASSERT(self.run != 0);
        self_ = self;
        started_in_ = world_.events_executed();
    }
    void connected(const hello& peer) { runs_[peer.node] = peer.run; }

    shared_bytes with_label(node_id to, const shared_bytes& frame) const {
        byte_buffer bytes;
        append_bytes(bytes,
                     bytes_le(place_.group.value, self_.node.value, to.value, self_.run, world_.events_executed()));
        append_bytes(bytes, frame.view());
        return shared_bytes(std::move(bytes));
    }

    /// Returns the frame without its label.
    shared_bytes arrived(node_id from, const shared_bytes& labelled) {
        byte_reader in(labelled.view());
        const group_id group(in.number<std::uint64_t>());
        const node_id sender(in.number<std::uint64_t>());
        const node_id receiver(in.number<std::uint64_t>());
        const auto run = in.number<std::uint64_t>();
        const auto sent_in = in.number<std::uint64_t>();
        world_.judged(checker_id::frame_routes);
        if (group != place_.group) wrong("of group " + std::to_string(group.value));
        if (sender != from || receiver != self_.node) wrong("between other members");
        if (run != runs_[from]) wrong("from another run of node " + std::to_string(from.value));
        if (sent_in < started_in_) wrong("for an earlier run");
        return labelled.slice(labelled.size() - in.left(), in.left());
    }

private:
    void wrong(const std::string& what) {
        world_.fail(exit_class::correctness, place_.name() + " gets a frame " + what);
    }

    world& world_;
    group_place place_;
    hello self_;
    std::uint64_t started_in_ = 0;  ///< the number of that event
    std::map<node_id, std::uint64_t> runs_;
};

}  // namespace lockstep::sim
