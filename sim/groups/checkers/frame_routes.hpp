// Checks that no frame crosses groups or runs. A frame reaches only the member that it was sent to, and no later run of
// that member. It comes from the run of its sender that `connected` has announced last. Each frame carries a label.
// Control frames arrive without a gap, unless their sender has got `disconnected` in between.
// Source: docs/formats/group_links.md.
#pragma once

#include <sim/groups/group_place.hpp>
#include <sim/world.hpp>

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

    void disconnected(node_id peer) { sent_[peer] = {sent_[peer].link + 1, 0}; }
    void accepted(node_id to, channel on) {
        if (on == channel::control) ++sent_[to].frames;
    }

    shared_bytes with_label(node_id to, const shared_bytes& frame, channel on = channel::control) const {
        byte_buffer bytes;
        append_bytes(bytes,
                     bytes_le(place_.group.value, self_.node.value, to.value, self_.run, world_.events_executed()));
        const count before = sent_.contains(to) ? sent_.at(to) : count();
        append_bytes(bytes, bytes_le(before.link, on == channel::control ? before.frames + 1 : 0));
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
        const auto link = in.number<std::uint64_t>();
        const auto serial = in.number<std::uint64_t>();
        world_.judged(checker_id::frame_routes);
        if (group != place_.group) wrong("of group " + std::to_string(group.value));
        if (sender != from || receiver != self_.node) wrong("between other members");
        if (run != runs_[from]) wrong("from another run of node " + std::to_string(from.value));
        if (sent_in < started_in_) wrong("for an earlier run");
        if (serial != 0 && serial != ++arrived_[{run, link}]) wrong("out of turn, on a link that has not broken");
        return labelled.slice(labelled.size() - in.left(), in.left());
    }

private:
    struct count {
        std::uint64_t link = 0;
        std::uint64_t frames = 0;  ///< control frames on that link
    };

    void wrong(const std::string& what) {
        world_.fail(exit_class::correctness, place_.name() + " gets a frame " + what);
    }

    world& world_;
    group_place place_;
    hello self_;
    std::uint64_t started_in_ = 0;  ///< the number of that event
    std::map<node_id, std::uint64_t> runs_;
    std::map<node_id, count> sent_;
    std::map<std::pair<std::uint64_t, std::uint64_t>, std::uint64_t> arrived_;  ///< by the sender's run and link
};

}  // namespace lockstep::sim
