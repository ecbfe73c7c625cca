// Decides which files need a watch of their own, besides the watch of their directory. inotify reports a write under
// the name by which the file was opened. If that name is gone or outside the replicated directory, no usable event
// comes.
#pragma once

#include <lockstep/concepts/file_system.hpp>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace lockstep::sync {

/// `by_other_name`: a program may have opened the file under another name, before it got its current one. `writers`:
/// whether a program has the file open for writing; empty if the kernel does not say.
inline bool needs_own_watch(const file_status& disk, bool by_other_name, std::optional<bool> writers) noexcept {
    if (disk.type != file_type::regular) return false;
    return disk.links > 1 || (by_other_name && writers.value_or(true));
}

/// A file that needs a watch of its own, and then one more scan.
template <class Directory>
struct file_to_watch {
    std::string path;
    std::shared_ptr<Directory> parent;
    std::string name;
    std::uint64_t inode = 0;
};

}  // namespace lockstep::sync
