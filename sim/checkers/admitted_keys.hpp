// Checks that a node of a cluster with keys sends data only to keys that it admits. The key must be one that a
// configuration has listed, and the sender's own file `members` must not show that its owner was removed. Anybody else
// gets only a refusal, a join request or the answer to one. No configuration lists a removed key under a new id.
// A node with certificates never sends without encryption.
// Source: docs/internals/formats/frames.md.
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/raft_record.hpp>
#include <sim/network/sim_network.hpp>

#include <lockstep/transport/frame.hpp>

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::sim {

class admitted_keys final : public onlooker {
public:
    /// Reads the file `members` from a node's disk.
    using read_members = std::function<std::optional<raft::configuration_at>(node_id)>;

    admitted_keys(world& w, const raft_record& record, read_members stored)
        : onlooker(w), record_(record), stored_(std::move(stored)) {}

    void persisted(const seen_write& w) override {
        for (const auto& [index, c] : w.what.configurations)
            for (const auto& [id, member] : c.members) {
                const node_id former = std::exchange(owners_[member.key], id);
                if (!member.key.empty() && former != no_node && former < id &&
                    record_.committed_configuration().value.has_removed(former))
                    wrong(id, "is listed with the key of the removed node " + std::to_string(former.value), index);
            }
    }

    void wrote(const link_write& what) {
        if (is_for_strangers(what.opening)) return;
        world_.judged(checker_id::admitted_keys);
        if (what.to.empty()) return wrong(what.from, "sends on a connection without encryption");
        const auto owner = owners_.find(what.to);
        if (owner == owners_.end()) return wrong(what.from, "sends to a key that no configuration lists");
        if (!record_.committed_configuration().value.has_removed(owner->second)) return;
        if (const auto known = stored_(what.from); known && known->value.has_removed(owner->second))
            wrong(what.from,
                  "sends to node " + std::to_string(owner->second.value) + ", although it knows of its removal");
    }

    /// For an open cluster that gets keys: the rules hold for a node once it has stored them.
    void wrote_if_keyed(const link_write& what) {
        if (const auto known = stored_(what.from); known && known->value.keyed) wrote(what);
    }

    void wrote_with_certificates(const link_write& what) {
        world_.judged(checker_id::admitted_keys);
        if (what.to.empty()) wrong(what.from, "sends on a connection without encryption");
    }

private:
    /// A connection that opens with one of these frames carries no other.
    static bool is_for_strangers(byte_view opening) {
        using framing::frame_type;
        constexpr std::size_t type_at = 5;
        if (opening.size() <= type_at) return false;
        const auto type = static_cast<frame_type>(opening[type_at]);
        return type == frame_type::refusal || type == frame_type::join_request || type == frame_type::join_answer;
    }

    const raft_record& record_;
    read_members stored_;
    std::map<public_key, node_id> owners_;
};

}  // namespace lockstep::sim
