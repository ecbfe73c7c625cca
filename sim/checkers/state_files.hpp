// Reads the small files of a node's state directory from its simulated disk, as a starting process would find them.
#pragma once

#include <sim/disk/sim_disk.hpp>

#include <lockstep/cluster/codec/state.hpp>
#include <lockstep/storage/durable_file.hpp>

#include <optional>
#include <string>
#include <utility>

namespace lockstep::sim {

/// Empty if the file is missing or cannot be decoded.
template <class Value>
std::optional<Value> read_state_file(const inode_ptr& file, result<Value> (*decode)(const shared_bytes&)) {
    constexpr std::size_t header_size = storage::durable_file_format::header_size;
    if (!file || file->content.size() < header_size) return std::nullopt;
    auto value = decode(shared_bytes::copy_of(byte_view(file->content).subspan(header_size)));
    return value ? std::optional(std::move(*value)) : std::nullopt;
}

inline std::optional<node_identity> identity_on(const sim_disk& disk, const std::string& state) {
    return read_state_file(disk.find(state + "/identity"), &decode_identity);
}
inline std::optional<node_identity> identity_in(const inode_ptr& state) {
    if (!state || !state->entries.contains("identity")) return std::nullopt;
    return read_state_file(state->entries.at("identity"), &decode_identity);
}
inline std::optional<raft::configuration_at> members_on(const sim_disk& disk, const std::string& state) {
    return read_state_file(disk.find(state + "/members"), &decode_members);
}

}  // namespace lockstep::sim
