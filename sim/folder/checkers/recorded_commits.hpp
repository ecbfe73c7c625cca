// Reads from a simulated disk which entries its node has recorded as committed.
// Source: docs/internals/formats/spares.md.
#pragma once

#include <sim/disk/sim_disk.hpp>

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/storage/durable_file.hpp>

#include <algorithm>
#include <cstdint>
#include <string>

namespace lockstep::sim {

/// The highest index in the synced bytes of the file `committed` in the directory `state`.
inline log_index last_recorded_commit(sim_disk& disk, const std::string& state) {
    constexpr std::size_t positions_at = storage::durable_file_format::header_size + 32, position_bytes = 16;
    const inode_ptr file = disk.find(state + "/committed");
    log_index last;
    if (!file || file->synced_bytes().size() < positions_at) return last;
    for (byte_reader in(file->synced_bytes().subspan(positions_at)); in.left() >= position_bytes;) {
        (void)in.number<std::uint64_t>();  // the term
        last = std::max(last, log_index(in.number<std::uint64_t>()));
    }
    return last;
}

}  // namespace lockstep::sim
