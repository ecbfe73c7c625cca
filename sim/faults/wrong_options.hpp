// Simulates an operator who forgets the peers at the first start of a restored node. The node must refuse that start,
// and must not vote after the next one.
#pragma once

#include <sim/machine/machine.hpp>

#include <lockstep/codec/state.hpp>
#include <lockstep/node/options.hpp>
#include <lockstep/storage/durable_file.hpp>

#include <set>

namespace lockstep::sim {

class wrong_options {
public:
    void restored(node_id node) { restored_.insert(node); }

    /// Call for each start. Returns true if `options` were made wrong.
    bool spoil(machine& m, node_options& options) {
        if (restored_.erase(m.id()) == 0 || options.peers.empty() || !knows_members(m)) return false;
        options.peers.clear();
        return true;
    }

private:
    /// A node without a founding record cannot notice the mistake: it would found a cluster of its own.
    static bool knows_members(machine& m) {
        constexpr std::size_t header_size = storage::durable_file_format::header_size;
        const inode_ptr file = m.disk().find(m.options().state + "/identity");
        if (!file || file->content.size() < header_size) return false;
        const auto identity = decode_identity(shared_bytes::copy_of(byte_view(file->content).subspan(header_size)));
        return identity && identity->founding;
    }

    std::set<node_id> restored_;
};

}  // namespace lockstep::sim
