// Recognises the replicated directory without its marker, which users may remove. A separate state directory has the
// file `root` for this: it describes the directory's inode. A bare mount point or another disk has another one.
// Blocking.
#pragma once

#include <lockstep/cluster/node/state/copied_state.hpp>
#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/storage/durable_file.hpp>

#include <cstdint>
#include <string>
#include <string_view>

namespace lockstep {

inline constexpr std::string_view root_file_name = "root";

/// A text that tells `root` from other directories. Empty if the file system says too little for that.
template <file_system FileSystem>
result<std::string> describe_root(FileSystem& fs, typename FileSystem::directory& root) {
    constexpr std::uint64_t top_inode_max = 2;  // the top directories of many file systems share these numbers
    constexpr std::int64_t second_ns = 1'000'000'000;
    const auto status = fs.status(root);
    if (!status) return status.error();
    if (status->birth_ns == 0 && (status->mount == mount_point::yes || status->inode <= top_inode_max))
        return std::string();
    // Device numbers may change at a reboot, so they are used only where the birth time is coarse, as after mkfs.
    const std::uint64_t device = status->birth_ns % second_ns == 0 ? status->device : 0;
    return std::to_string(status->inode) + " " + std::to_string(status->birth_ns) + " " +
           std::to_string(with_defaults(fs).subvolume_number(root)) + " " + std::to_string(device);
}

/// Succeeds if the state directory `state` records `root` as its replicated directory. Fails with not_found if it does
/// not, and otherwise with the error of a call.
template <file_system FileSystem>
result<> check_known_root(FileSystem& fs, typename FileSystem::directory& state, typename FileSystem::directory& root) {
    const auto known = storage::read_file(fs, state, root_file_name);
    if (!known) return known.error();
    const auto described = describe_root(fs, root);
    if (!described) return described.error();
    if (known->empty() || as_text(byte_view(*known)) != *described) return make_error_code(errc::not_found);
    return {};
}

/// Whether check_known_root() succeeds.
template <file_system FileSystem>
bool is_known_root(FileSystem& fs, typename FileSystem::directory& state, typename FileSystem::directory& root) {
    return check_known_root(fs, state, root).has_value();
}

/// Records `root`. Precondition: it is this node's directory.
template <file_system FileSystem>
result<> remember_root(FileSystem& fs, typename FileSystem::directory& state, typename FileSystem::directory& root) {
    if (is_known_root(fs, state, root)) return {};
    const auto described = describe_root(fs, root);
    if (!described) return described.error();
    return storage::replace_file_durably(fs, state, root_file_name, as_bytes(*described));
}

}  // namespace lockstep
