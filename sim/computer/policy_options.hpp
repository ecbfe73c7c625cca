// Options of the log and the watcher. A node constructs these policies itself, and node_options does not cover them.
#pragma once

#include <lockstep/storage/wal.hpp>
#include <lockstep/watch/inotify_watcher.hpp>

#include <cstddef>
#include <cstdint>

namespace lockstep::sim {

struct policy_options {
    /// Small segments, so that runs cross segment boundaries.
    storage::wal_options log{std::uint64_t{128} << 10, std::size_t{1} << 20};
    inotify_watcher_options watcher;
};

}  // namespace lockstep::sim
