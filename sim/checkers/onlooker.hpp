// The base class of consensus checkers, and the events that they observe. A checker overrides the callbacks it needs.
// Nodes are observed from outside, through their disks and frames, and never through the core's own state.
#pragma once

#include <sim/checkers/durable_log.hpp>
#include <sim/core/world.hpp>

#include <lockstep/cluster/codec/envelope.hpp>
#include <lockstep/raft/message.hpp>

#include <cstdint>
#include <source_location>
#include <span>
#include <string>

namespace lockstep::sim {

/// A message with the marks of the entries in it.
struct seen_message {
    const raft::message& what;
    std::span<const entry_mark> marks;

    template <class Body>
    const Body* get() const noexcept {
        return std::get_if<Body>(&what.body);
    }
};

struct seen_write {
    node_id node;
    const durable_log& log;  ///< the log after the write
    const durable_write& what;
    const durable_log::cut& gone;
};

struct seen_apply {
    node_id node;
    const raft::entry& entry;
    entry_mark mark;
    std::uint64_t state;  ///< digest of the resulting state
};

/// Checks one property and reports violations through wrong(). Only the first failure of a run is kept.
class onlooker {
public:
    explicit onlooker(world& w) : world_(w) {}
    virtual ~onlooker() = default;
    onlooker(const onlooker&) = delete;
    onlooker& operator=(const onlooker&) = delete;

    /// A process starts from the snapshot at this position. Precedes all other events of that process.
    virtual void started(node_id, log_position) {}
    /// The process goes on from this bookmark of its machine on disk instead. Precedes its messages.
    virtual void resumed(node_id, log_index) {}
    virtual void ended(node_id) {}
    /// The transport accepted a message for sending.
    virtual void said(const seen_message&) {}
    /// The transport refused a message because it has no connection or its queue is full.
    virtual void refused(const seen_message&) {}
    /// The transport delivered a message to the node.
    virtual void heard(const seen_message&) {}
    /// said() and heard() for the messages that are not part of Raft.
    virtual void said_other(node_id /*from*/, node_id /*to*/, const envelope_body&) {}
    virtual void heard_other(node_id /*from*/, node_id /*to*/, const envelope_body&) {}
    /// The transport told the node that a peer has connected with this disk.
    virtual void connected(node_id, node_id /*peer*/, disk_id) {}
    /// The transport told the node the round trip to a peer.
    virtual void told_round_trip(node_id, node_id /*peer*/, duration) {}
    /// The transport told the node when a part of a frame last arrived from a peer, by the node's clock.
    virtual void told_arrival(node_id, node_id /*peer*/, time_point) {}
    /// The transport told the node that the process of a peer has ended. That may be false.
    virtual void told_gone(node_id, node_id /*peer*/) {}
    /// A log write has just become durable.
    virtual void persisted(const seen_write&) {}
    /// The node has permanently lost all its stored state.
    virtual void wiped(node_id) {}
    virtual void applied(const seen_apply&) {}
    /// The node replaced its applied state with a peer's snapshot at this position. The snapshot is durable.
    virtual void installed(node_id, log_position, std::uint64_t /*state*/) {}

protected:
    void wrong(node_id node, const std::string& what, log_index at = {},
               const std::source_location& by = std::source_location::current()) {
        const std::string where = at.value ? " at index " + std::to_string(at.value) : std::string();
        world_.fail(exit_class::correctness, "node " + std::to_string(node.value) + " " + what + where, by);
    }
    static std::string in_term(lockstep::term t) { return " in term " + std::to_string(t.value); }

    world& world_;
};

}  // namespace lockstep::sim
