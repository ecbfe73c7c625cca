// Options of the log, the watcher and the transport. A node constructs these policies itself, and node_options does not cover them.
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
    bool reports_gone = false;            ///< the transport tells its node when the process of a peer has ended
    std::uint64_t false_gone_one_in = 0;  ///< odds that it says so after any broken connection; 0: never
};

}  // namespace lockstep::sim
