// Checks that the bytes of a large file hold up no log once the node has heard that the file is committed. The node
// then needs only its own disk, however slow its links are. It may still wait for small files. Files whose chunk list is in
// pieces are not judged, since the node must fetch that list first.
// Source: docs/internals/decisions/0024-slow-links.md.
#pragma once

#include <sim/checkers/durable_log.hpp>
#include <sim/core/world.hpp>

#include <lockstep/content/manifest.hpp>
#include <lockstep/folder/transfer/named_manifest.hpp>
#include <lockstep/raft/message.hpp>

#include <algorithm>
#include <cstdint>
#include <string>

namespace lockstep::sim {

/// Watches one node.
class flowing_log {
public:
    /// `limit` is the time that the disk may take.
    flowing_log(world& w, node_id node, std::uint64_t large_bytes_min, duration limit)
        : world_(w), node_(node), large_bytes_min_(large_bytes_min), limit_(limit) {}

    /// Call with each append that the node receives.
    void heard(term of_leader, const raft::append_request& append) {
        if (of_leader < offer_.of_leader) return;
        if (of_leader > offer_.of_leader) offer_ = {.of_leader = of_leader};
        offer_.commit = std::max(offer_.commit, append.commit);
        for (const raft::entry& e : append.entries) note(e);
    }

    /// Call after each event if no append waits on the node, or if the node has an excuse.
    void rest() noexcept { offer_.due = never; }
    /// Call after each other event.
    void check(const durable_log& log) {
        const bool must_flow =
            !log.holds(offer_.last_large) && offer_.last_large.index <= offer_.commit && log.holds(offer_.last_other);
        if (must_flow) world_.judged(checker_id::flowing_log);
        if (!must_flow || logged_ != log.last()) offer_.due = never;
        else offer_.due = std::min(offer_.due, world_.now() + limit_);
        logged_ = log.last();
        if (world_.now() <= offer_.due) return;
        world_.fail(exit_class::liveness, "the log of " + node_name(node_) +
                                              " waits for the bytes of a committed file after index " +
                                              std::to_string(logged_.value));
    }

private:
    /// What the newest leader has sent.
    struct offer {
        term of_leader{};
        log_index commit{};
        log_position last_large{};
        log_position last_other{};  ///< of the entries that may wait for chunks
        time_point due = never;     ///< when the log must have grown
    };

    void note(const raft::entry& e) {
        if (e.kind != raft::entry_kind::command) return;
        const auto manifest = manifest_named_by(e.data);
        if (!manifest) return;
        const content::manifest list = content::decode_manifest(manifest->view()).value();
        log_position& last = list.level == 1 && list.bytes >= large_bytes_min_ ? offer_.last_large : offer_.last_other;
        if (e.index > last.index) last = {e.index, e.term};
    }

    world& world_;
    node_id node_;
    std::uint64_t large_bytes_min_;
    duration limit_;
    offer offer_;
    log_index logged_;
};

}  // namespace lockstep::sim
