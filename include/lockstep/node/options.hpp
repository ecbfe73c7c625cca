// Options and limits of a node that replicates a directory.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/concepts/policies.hpp>
#include <lockstep/content/chunk.hpp>
#include <lockstep/content/pull_plan.hpp>
#include <lockstep/raft/options.hpp>

#include <string>
#include <vector>

namespace lockstep {

struct node_options {
    node_id id;
    std::string directory;        ///< the directory to replicate; must exist
    std::string state_directory;  ///< if empty: <directory>/.lockstep
    /// The state was moved or restored, and no other node has newer state, so this node keeps its vote. Applies to one
    /// start.
    bool state_moved = false;
    std::string listen;               ///< "host:port"
    std::vector<peer_address> peers;  ///< the other members, at most 8
    watcher_choice watcher = watcher_choice::automatic;
    raft::options raft;
    /// The newest log format that the node reads and writes. An older format keeps a downgrade possible.
    std::uint8_t log_format = newest_log_format;
    /// Bytes, at most 256 KiB. Larger contents are stored as chunks, outside the log.
    std::uint64_t inline_max = 64 << 10;
    /// How files are cut into chunks; the same on all nodes, so that they can share chunks.
    content::chunking cuts;
    std::size_t piece_bytes = 4 << 20;  ///< bytes of a large file that are read or written at a time
    /// Grace period before a missing or moved file counts as removed or moved.
    duration settle = std::chrono::milliseconds(30);
    /// Pause between reads of a file that is open for writing.
    duration open_file_interval = std::chrono::milliseconds(1000);
    std::uint64_t open_file_rate = 4 << 20;  ///< bytes a second; limits how often large open files are read
    /// Space for replaced files that may still be open. If it is used up, replacing files waits.
    std::uint64_t kept_bytes_max = 1 << 30;
    duration kept_for = std::chrono::hours(24);  ///< how long a replaced file is kept if it does not change
    /// Pause between scans of the whole directory; 0 turns them off.
    duration rescan_interval = std::chrono::seconds(60);
    /// Up to this number of entries, a barrier checks the status of each file, which takes microseconds. In larger
    /// directories, it relies on events.
    std::size_t barrier_files_max = 50'000;
    duration resend_after = std::chrono::milliseconds(1500);       ///< time before undecided commands are sent again
    duration retry_after = std::chrono::milliseconds(1000);        ///< time before a failed write is tried again
    duration formation_interval = std::chrono::milliseconds(200);  ///< time before peers are asked again
    std::size_t proposals_max = 1024;                              ///< commands that may be undecided at a time
    std::size_t proposal_bytes_max = 24 << 20;                     ///< total size of undecided commands
    std::size_t content_cache_bytes = 64 << 20;                    ///< committed contents that are cached in memory
    std::size_t batch_actions_max = 256;                           ///< entries written in one batch
    std::size_t batch_bytes_max = 16 << 20;
    std::uint64_t log_bytes_max = 64 << 20;          ///< log size at which the tree is saved and the log is cut
    std::uint64_t log_tail_bytes = 16 << 20;         ///< log entries that remain for slow followers
    std::uint64_t pack_bytes = 64 << 20;             ///< size of a file of the chunk store
    std::uint64_t collect_after_bytes = 256 << 20;   ///< bytes of new chunks that trigger a collection
    std::uint64_t journal_bytes_min = 4 << 20;       ///< a journal below this size is not rewritten
    std::uint64_t digest_interval = 1024;            ///< entries between comparisons of state digests
    duration racy = std::chrono::milliseconds(60);   ///< minimum age of a trusted time stamp
    duration unreadable = std::chrono::seconds(10);  ///< time before an unreadable file is tried again
    unsigned unsettled_looks_max = 5;                ///< scans that wait for a file to stop changing
    std::size_t large_files_at_once = 4;             ///< number of large files read at a time, and of those written
    std::size_t store_group_bytes_max = 8 << 20;     ///< size of chunks that are written and synced together
    content::pull_options pulls;                     ///< how chunks are fetched from other nodes
    /// Pause between urgent snapshots, and between urgent collections.
    duration hurry_pause = std::chrono::seconds(10);
    duration collect_again_after = std::chrono::seconds(30);  ///< time before a failed collection is tried again
    /// Time from the start to the first collection (transfer/collection.hpp).
    duration collect_first_after = std::chrono::seconds(60);
};

}  // namespace lockstep
