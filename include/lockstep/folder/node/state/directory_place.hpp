// Detects that the replicated directory was restored from a backup while its separate state directory was not. The file
// `.lockstep/place` stores its own birth time and Btrfs subvolume. No copy preserves both. Blocking.
#pragma once

#include <lockstep/base/parse_number.hpp>
#include <lockstep/cluster/node/state/copied_state.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/folder/mirror/local/shortage.hpp>
#include <lockstep/storage/durable_file.hpp>

#include <cstdint>
#include <string>
#include <string_view>

namespace lockstep {

inline constexpr std::string_view place_file_name = "place";

/// Replaces `.lockstep/place` with a new file. Earlier backups then contain an outdated birth time, so restoring one is
/// detected even if it overwrites the file in place.
template <file_system FileSystem>
result<> write_place(FileSystem& fs, typename FileSystem::directory& control) {
    return storage::replace_file_durably_with(
        fs, control, place_file_name, [&](const auto& file, const file_status& status) {
            const auto [inode, birth_ns, subvolume] = identify_file(fs, control, file, status);
            return shared_bytes::copy_of(std::to_string(birth_ns) +
                                         (subvolume == 0 ? "" : " " + std::to_string(subvolume)));
        });
}

/// Whether the replicated directory was restored from a copy. Returns false if `.lockstep/place` is missing, or if the
/// file system has no stable birth times. Throws sync::detail::shortage.
template <file_system FileSystem>
bool was_put_back(FileSystem& fs, typename FileSystem::directory& control) {
    const auto written = sync::detail::conclusive(storage::read_file(fs, control, place_file_name));
    if (!written) return false;
    const std::string_view text = as_text(byte_view(*written));
    const auto space = text.find(' ');
    identity_file written_to;
    parse_into(text.substr(0, space), written_to.birth_ns);
    if (space != text.npos) parse_into(text.substr(space + 1), written_to.subvolume);
    return sync::detail::conclusive(detail::find_origin(fs, control, place_file_name, written_to)) ==
           detail::file_origin::copy;
}

}  // namespace lockstep
