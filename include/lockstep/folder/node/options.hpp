// Options and limits of a node that replicates a directory.
#pragma once

#include <lockstep/base/file_metadata.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/concepts/policies.hpp>
#include <lockstep/content/chunk.hpp>
#include <lockstep/content/pull_options.hpp>
#include <lockstep/folder/history/options.hpp>
#include <lockstep/folder/spares/options.hpp>
#include <lockstep/raft/options.hpp>

#include <optional>
#include <string>
#include <vector>

namespace lockstep {

struct node_options {
    /// `no_node` takes the id from the state directory. A new one founds a cluster with keys, or joins one by `join`.
    node_id id;
    std::string directory;  ///< the directory to replicate; for a folder_node, it must exist
    /// If empty: `.lockstep` inside `directory`. A new shared_folder with keys takes a place outside instead, below
    /// `$XDG_STATE_HOME/lockstep`.
    std::string state_directory;
    /// Declares that a moved or restored state directory is up to date, so that the node keeps its vote. Set it only
    /// if no other node has newer state. It does nothing if the last start had it too.
    bool state_moved = false;
    std::string listen;               ///< "host:port"
    std::vector<peer_address> peers;  ///< the other founders, at most 8; later it only overrides addresses
    watcher_choice watcher = watcher_choice::automatic;
    raft::options raft;
    /// Size in bytes up to which a file's content is stored in the Raft log; at most 256 KiB. Larger files are stored
    /// as chunks.
    std::uint64_t inline_max = 64 << 10;
    /// How files are cut into chunks; the same on all nodes, so that they can share chunks.
    content::chunking cuts;
    std::size_t piece_bytes = 4 << 20;  ///< bytes of a large file that are read or written at a time
    /// Grace period before a missing or moved file counts as removed or moved.
    duration settle = std::chrono::milliseconds(30);
    /// Pause between reads of a file that is open for writing, or that is saved all the time.
    duration open_file_interval = std::chrono::milliseconds(1000);
    std::uint64_t open_file_rate = 4 << 20;  ///< bytes a second; lengthens that pause for large files
    /// When the node replaces a file that a program may still have open, it keeps the old file to catch late writes.
    /// This option limits the total size of the old files. At the limit, unchanged ones are deleted unless the
    /// file system lists them as open. A later write to a deleted file is lost.
    std::uint64_t kept_bytes_max = 1 << 30;
    /// How long the node keeps a replaced, unchanged file to catch late writes by a program that may still have it open.
    duration kept_for = std::chrono::hours(24);
    /// Pause between scans of the whole directory; 0 turns them off. It grows with the tree beyond 20,000 entries.
    duration rescan_interval = std::chrono::seconds(60);
    /// Barriers and locks call stat() on every file of their path, to find changes that caused no watcher event.
    /// Only tests turn this off, since the search would hide a bug in the handling of events.
    bool barriers_search = true;
    duration resend_after = std::chrono::milliseconds(1500);  ///< time before uncommitted commands are resent
    duration retry_after = std::chrono::milliseconds(1000);   ///< time before a failed write is tried again
    /// Interval of the node's periodic work, such as querying peers while the cluster forms.
    duration formation_interval = std::chrono::milliseconds(200);
    /// Interval of the checks whether another program has removed or replaced files in `.lockstep` or in the state
    /// directory; 0 turns them off, and is for directories whose `.lockstep` no other program touches.
    duration state_check_interval = std::chrono::milliseconds(200);
    std::size_t proposals_max = 1024;            ///< limit on commands proposed but not yet applied
    std::size_t proposal_bytes_max = 24 << 20;   ///< limit on bytes proposed but not yet applied
    std::size_t content_cache_bytes = 64 << 20;  ///< memory cache for recently committed contents
    std::size_t batch_actions_max = 256;         ///< file operations in one batch of disk writes
    std::size_t batch_bytes_max = 16 << 20;
    /// Raft log size that triggers a snapshot and compaction. It grows with the tree, from 200,000 entries on.
    std::uint64_t log_bytes_max = 64 << 20;
    std::uint64_t log_tail_bytes = 16 << 20;        ///< bytes of log that a compaction keeps for slow followers
    std::uint64_t pack_bytes = 64 << 20;            ///< size of a file of the chunk store
    std::uint64_t collect_after_bytes = 256 << 20;  ///< bytes of new chunks that trigger a garbage collection
    std::uint64_t journal_bytes_min = 4 << 20;      ///< a journal below this size is not compacted
    std::uint64_t digest_interval = 1024;           ///< log entries between checks that the nodes' trees agree
    /// A file's timestamps are trusted only once they are this old: a second write within one clock tick would not
    /// change them.
    duration racy = std::chrono::milliseconds(60);
    duration unreadable = std::chrono::seconds(10);  ///< time before an unreadable file is tried again
    unsigned unsettled_looks_max = 5;                ///< scans after which a still-changing file is read anyway
    std::size_t large_files_at_once = 4;             ///< read at once; also built. Three much shorter ones may pass
    std::size_t store_group_bytes_max = 8 << 20;     ///< bytes of chunks that share one fsync
    content::pull_options pulls;                     ///< how chunks are fetched from other nodes
    /// Minimum time between snapshots, and between garbage collections, that a full disk or damaged chunks trigger.
    duration hurry_pause = std::chrono::seconds(10);
    duration collect_again_after = std::chrono::seconds(30);  ///< retry delay after a failed garbage collection
    /// Time from startup to the first garbage collection of chunks (cluster/transfer/collection.hpp).
    duration collect_first_after = std::chrono::seconds(60);
    /// Bytes of chunks that may remain of removed and replaced files; more in a large store, less on a small disk.
    std::uint64_t unused_bytes_max = 192 << 20;
    /// Disk space that the node holds back to free a full disk (storage/reserve.hpp); less on a small disk. With 0, the
    /// node has no reserve, and does not adapt to a small disk.
    std::uint64_t reserve_bytes = 40 << 20;

    // For a cluster with keys. There, an empty `listen` runs a cluster of one node without a port.
    std::string advertise{};  ///< the address at which the other nodes reach this one; if empty: `listen`
    std::string join{};       ///< an invitation from folder_node::invite(); may stay set at later starts
    duration invitation_lifetime = std::chrono::hours(1);

    /// In place of `peers`: all founders, the same list on every node. It counts only for an empty state directory. A
    /// node that it omits waits to be added.
    std::vector<peer_address> founders{};

    lockstep::history::options history{};  ///< how much of the past this node keeps

    /// A name for a new cluster, which this node founds alone from its state. Each name acts once. The start first asks
    /// the former members, and fails with `refused` if one of them knows a leader or has a newer log.
    std::string found_anew{};
    bool found_anew_unasked = false;  ///< leaves that question out

    std::string machine_name{};  ///< for people; the status of every node shows it

    /// New addresses of members. Each is dialled in turn with the stored one, as a changed address in `founders` is.
    std::vector<peer_address> addresses{};

    bool may_found = true;                             ///< as in cluster_options; only for a shared_folder
    duration founding_wait = std::chrono::seconds(3);  ///< as in cluster_options; only for a shared_folder

    option_names names{};  ///< for messages

    /// The node joins and starts only as a reader, and needs no `listen`. Without it, the invitation decides.
    bool reader = false;

    /// In place of `join`: the names of the voters, as "host" or "host:port", the same list on every node. The start of
    /// a node without a state lasts until it has joined or founded their cluster (docs/operating/containers.md).
    std::vector<std::string> cluster{};
    std::string secret{};         ///< with `cluster`: 32 to 4,096 bytes that admit a newcomer
    std::string reader_secret{};  ///< admits only readers, which give it as their `secret`
    /// The budget for spare copies of the newest files, in bytes, or `all_spares`. Other large files are stored once.
    /// If empty: 8 GiB, and at most a quarter of the free space; `all_spares` for a state that has never had a budget.
    /// With a transport that has fixed peers, all spare copies stay.
    std::optional<std::uint64_t> spare_max{};
    lockstep::spares::options spares{};

    node_id preferred_leader{};  ///< as in cluster_options

    // These three are for servers: see docs/operating/servers.md.
    /// Sends and applies users, groups, ACLs and the setgid bits of directories. The process needs CAP_CHOWN,
    /// CAP_DAC_OVERRIDE, CAP_FOWNER and CAP_FSETID. Without them, the start fails with errc::permission_denied.
    owner_matching owners = owner_matching::off;
    bool xattrs = false;          ///< sends and applies the extended attributes `user.*`
    bool hide_conflicts = false;  ///< the conflict copies of this node's edits begin with a dot

    /// Bytes a second that the node sends to all its peers together: 0 for no limit, or at least `upload_limit_min`.
    /// Heartbeats go first, then small edits, then large files.
    std::uint64_t upload_limit = 0;
    /// After this time without work, the node rests: it sends and wakes as little as it can, and checks its state
    /// directory only once in this time. With 0 it never rests.
    duration rest_after = std::chrono::seconds(10);

    /// When the node joins a cluster: it makes its directory equal to the cluster's, and sends nothing that was there.
    /// Other files go to `.lockstep/aside`, as do edits until the first copy is complete. A later start goes on with
    /// that by itself, and ignores this option.
    bool take = false;

    /// For a `reader`: its directory holds only these paths, with all below them and the directories above them. They
    /// begin at the top, as in "site/public", need not exist, and follow no link. They may change between starts.
    std::vector<std::string> only{};

    /// When the node joins a cluster: it sends the files of its directory to every node, even those that the cluster has
    /// removed. With files, and neither this option nor `take`, the join fails with errc::not_empty. Founders and
    /// readers need neither, and a later start ignores both.
    bool merge = false;

    bool insecure = false;  ///< as in cluster_options; only for a shared_folder
};

/// The directory in which the node keeps its state.
inline std::string state_path(const node_options& o) {
    return o.state_directory.empty() ? o.directory + "/.lockstep" : o.state_directory;
}

}  // namespace lockstep
