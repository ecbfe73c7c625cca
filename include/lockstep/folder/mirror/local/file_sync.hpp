// Fsyncs a file that users may have written to. Blocking.
#pragma once

#include <lockstep/concepts/file_system.hpp>
#include <lockstep/concepts/with_defaults.hpp>

namespace lockstep::sync {

/// After an error, the node must stop. The kernel has then marked the pages clean that it could not write, so the next
/// run would read them from the cache, and its fsync would succeed without writing them. So they are marked dirty again.
/// The node's own files need none of this, since the next run builds them anew.
template <file_system FileSystem>
result<> sync_users_file(FileSystem& fs, typename FileSystem::file& file) {
    const result<> synced = fs.sync_file(file);
    if (!synced) with_defaults(fs).dirty_again(file);
    return synced;
}

}  // namespace lockstep::sync
