// Short ways to write configurations in tests.
#pragma once

#include <lockstep/raft/configuration.hpp>
#include <lockstep/raft/entry.hpp>

#include <cstdint>
#include <initializer_list>

namespace lockstep::raft::test {

using ids = std::initializer_list<std::uint64_t>;

inline disk_id first_disk(node_id node) { return disk_id::from(node.value, 1); }

/// The members are the nodes 1 to `members`. Each voter has its first disk.
inline configuration configuration_of(std::uint64_t members, ids voters, ids outgoing = {}) {
    configuration c;
    c.highest = node_id(members);
    for (node_id id(1); id <= c.highest; ++id) c.members[id] = {};
    for (const std::uint64_t id : voters) c.voters[node_id(id)] = first_disk(node_id(id));
    for (const std::uint64_t id : outgoing) c.outgoing[node_id(id)] = first_disk(node_id(id));
    return c;
}

inline entry entry_of(std::uint64_t index, std::uint64_t t, const configuration& c) {
    return {log_index(index), term(t), entry_kind::configuration, encode_configuration(c)};
}

inline configuration_at configuration_in(const entry& e) {
    return {e.index, decode_configuration(e.data.view()).value()};
}

}  // namespace lockstep::raft::test
