// The file `diverged` of a state directory: this node's digest that a majority has contradicted. Blocking.
// Format: docs/internals/formats/machines.md.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/cluster/member/member_options.hpp>
#include <lockstep/storage/durable_file.hpp>

#include <cstdint>
#include <optional>

namespace lockstep {

/// Fails with not_found if there is no verdict.
template <file_system FileSystem>
result<digest_report> read_verdict(FileSystem& fs, typename FileSystem::directory& state) {
    const auto bytes = storage::read_file(fs, state, verdict_file_name);
    if (!bytes) return bytes.error();
    byte_reader from(*bytes);
    return digest_report{log_index(from.number<std::uint64_t>()), from.number<std::uint64_t>()};
}

/// Durably replaces the file, or removes it if `outvoted` is empty.
template <file_system FileSystem>
result<> write_verdict(FileSystem& fs, typename FileSystem::directory& state,
                       const std::optional<digest_report>& outvoted) {
    if (outvoted)
        return storage::replace_file_durably(fs, state, verdict_file_name,
                                             bytes_le(outvoted->index.value, outvoted->digest));
    LOCKSTEP_TRY(fs.remove_file(state, verdict_file_name));
    return fs.sync_directory(state);
}

}  // namespace lockstep
