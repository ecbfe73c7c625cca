// Saves the read of a very large file that the node has just put into the directory, or has given other rights. A user's
// write in the clock tick of that step need not change the timestamps. Only a read, or a watch on the file, rules that
// out. Blocking.
#pragma once

#include <lockstep/folder/mirror/local/local_record.hpp>

#include <string_view>

namespace lockstep::sync {

/// A smaller file is read in less time than a watch takes.
inline constexpr std::uint64_t watched_bytes_min = 32 << 20;

/// Call before the step, while the file `built` is in `parent`. Returns a function that takes the file's status after
/// the step. It says whether the file still has its bytes, and any later write changes its ctime and its mtime.
template <file_system FileSystem>
auto watch_placement([[maybe_unused]] FileSystem& fs, [[maybe_unused]] typename FileSystem::directory& parent,
                     [[maybe_unused]] std::string_view name, [[maybe_unused]] const file_status& built) {
    if constexpr (watches_writes<FileSystem>) {
        auto begun =
            built.size >= watched_bytes_min ? fs.watch_writes(parent, name) : make_error_code(errc::unsupported);
        return [&fs, watch = std::move(begun)](const file_status& placed) {
            if (!watch || placed.mtime_ns > placed.ctime_ns) return false;
            const auto now = fs.unwritten_status(*watch);
            return now && same_state(*now, placed);
        };
    } else {
        return [](const file_status&) { return false; };
    }
}

}  // namespace lockstep::sync
