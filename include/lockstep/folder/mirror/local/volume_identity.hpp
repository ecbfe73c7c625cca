// Identifies each volume (a file system mounted below the root) by a number. A stat is not enough: the top directories
// of two volumes may have the same inode number and timestamps. The number is stored in `.lockstep/volume` on the
// volume, and in the local record of its top directory. Blocking.
#pragma once

#include <lockstep/base/parse_number.hpp>
#include <lockstep/folder/mirror/local/root.hpp>

#include <cstdint>
#include <string>
#include <string_view>

namespace lockstep::sync {

inline constexpr std::string_view volume_identity_name = "volume";
inline constexpr std::string_view volume_identity_head = "lockstep volume 1\n";

inline std::string volume_identity_text(std::uint64_t number) {
    return std::string(volume_identity_head) + std::to_string(number) + "\n";
}

/// Reads the number of the volume whose top directory is `top`. Errors: not_found if the volume has no number, corrupt
/// if the file cannot be parsed.
template <file_system FileSystem>
result<std::uint64_t> volume_identity(FileSystem& fs, typename FileSystem::directory& top) {
    auto control = fs.open_directory_at(top, control_directory);
    if (!control) return control.error();
    const auto bytes = read_small_file(fs, *control, volume_identity_name, marker_text_bytes_max);
    if (!bytes) return bytes.error();
    const std::string_view text = as_text(byte_view(*bytes));
    if (!text.starts_with(volume_identity_head)) return make_error_code(errc::corrupt);
    const std::string_view line = text.substr(volume_identity_head.size());
    const std::uint64_t number = parse_number<std::uint64_t>(line.substr(0, line.find('\n'))).value_or(0);
    if (number == 0 || text != volume_identity_text(number)) return make_error_code(errc::corrupt);
    return number;
}

/// Whether the file system at the path `volume` has a number other than `number`, or none. Returns false if `number` is
/// 0 (unknown).
template <file_system FileSystem>
bool is_other_volume(FileSystem& fs, typename FileSystem::directory& root, const std::string& volume,
                     std::uint64_t number) {
    if (volume.empty() || number == 0) return false;
    auto top = fs.open_directory_at(root, volume);
    const auto found = top ? volume_identity(fs, *top) : result<std::uint64_t>(top.error());
    return found ? *found != number : found.error() == errc::not_found;
}

/// Returns the number of the volume at `top`. If the volume has no valid number, writes `fresh` as its number first.
/// Precondition: `top` contains `.lockstep`.
template <file_system FileSystem>
result<std::uint64_t> give_volume_identity(FileSystem& fs, typename FileSystem::directory& top, std::uint64_t fresh) {
    auto known = volume_identity(fs, top);
    if (known || (known.error() != errc::not_found && known.error() != errc::corrupt)) return known;
    auto control = fs.open_directory_at(top, control_directory);
    if (!control) return control.error();
    LOCKSTEP_TRY(write_small_file(fs, *control, volume_identity_name, volume_identity_text(fresh)));
    return fresh;
}

}  // namespace lockstep::sync
