// Finds out whether a volume stores modes. NTFS, FAT and many network shares show one fixed mode for all paths, and
// may even report success for a chmod. Blocking.
#pragma once

#include <lockstep/concepts/metadata.hpp>
#include <lockstep/folder/mirror/local/volumes.hpp>

#include <string>

namespace lockstep::sync::detail {

/// The volume's staging directory is the probe, because the node keeps it at 0700. That needs no free space, and
/// usually no write, so each scan can ask again and notices when a disk is mounted with other options.
template <file_system FileSystem>
result<bool> stores_modes(FileSystem& fs, open_root_result<FileSystem>& root, const std::string& volume) {
    const auto failed = [](error_code why) { return result<bool>(boost::system::in_place_error, why); };
    auto top = fs.open_directory_at(root.root, volume);
    if (!top) return failed(top.error());
    auto staging = open_staging(fs, root, volume, /*make=*/true);
    if (!staging) return failed(staging.error());
    const auto outer = fs.status(*top), inner = fs.status(*staging);
    if (!outer || !inner) return failed(outer ? inner.error() : outer.error());
    if ((inner->mode & 0777) != 0700) return false;
    if (((outer->mode ^ inner->mode) & 01777) != 0) return true;
    // 0700 may be the fixed mode. The sticky bit tells, and lets nobody in.
    if (const auto set = fs.set_mode(*staging, inner->mode ^ folder::sticky_bit); !set)
        return lockstep::detail::is_transient(set.error()) ? failed(set.error()) : result<bool>(false);
    const auto after = fs.status(*staging);
    return after ? result<bool>(after->mode != inner->mode) : failed(after.error());
}

}  // namespace lockstep::sync::detail
