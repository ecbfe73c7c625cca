// The messages between nodes that are not part of Raft, and the records that they contain. Plain values.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/cluster/codec/state_hash.hpp>
#include <lockstep/content/chunk.hpp>
#include <lockstep/content/plain_files.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// A cluster from whose state `found_anew` has made another one.
struct predecessor {
    cluster_id cluster;
    log_index rewound_to{};  ///< `found_anew_at`, as it was then
    friend bool operator==(const predecessor&, const predecessor&) = default;
};
inline constexpr std::size_t predecessors_max = 4096;

/// Defines a cluster: its id and the disk of each founding member. It never changes.
struct founding_record {
    cluster_id cluster;
    std::vector<std::pair<node_id, disk_id>> members;
    std::vector<predecessor> predecessors{};  ///< oldest first
    friend bool operator==(const founding_record&, const founding_record&) = default;

    /// Whether `found_anew` has left the former cluster, and not founded the new one yet. `cluster` is then temporary.
    bool is_unfinished() const { return !predecessors.empty() && predecessors.back().cluster == cluster; }

    std::set<node_id> ids() const {
        std::set<node_id> nodes;
        for (const auto& [node, disk] : members) nodes.insert(node);
        return nodes;
    }
};

/// Identifies the file that stores a node_identity. The values differ in a copy of the state directory.
struct identity_file {
    std::uint64_t inode = 0;
    std::int64_t birth_ns = 0;    ///< creation time; if unavailable, the negated inode generation, or 0
    std::uint64_t subvolume = 0;  ///< the Btrfs subvolume that holds the file; 0: not on Btrfs, or not recorded
    friend bool operator==(const identity_file&, const identity_file&) = default;
};

/// The durable identity of a node, stored in its state directory.
struct node_identity {
    node_id node;
    disk_id disk;
    std::uint64_t session = 0;  ///< number of the last session that was opened
    bool marked = false;        ///< the replicated directory has been marked with this disk id
    std::optional<founding_record> founding;
    identity_file written_to;
    disk_id copied_from;     ///< the previous disk id, if this state directory was found to be a copy; else empty
    bool unmatched = false;  ///< the records of synced files may describe another copy of the replicated directory
    /// The state may hold configurations, or a key. Programs that would ignore them cannot read this identity.
    bool configured = false;
    /// The state may lack spares. False for one that was made without a budget, until its user sets a budget.
    bool has_budget = false;
    friend bool operator==(const node_identity&, const node_identity&) = default;
};

/// Asks a node whether it already belongs to a cluster. Sent by nodes without a cluster.
struct founding_query {
    friend bool operator==(const founding_query&, const founding_query&) = default;
};
struct founding_state {
    bool empty = false;  ///< the node has no log, term or cluster
    std::optional<founding_record> record;
    friend bool operator==(const founding_state&, const founding_state&) = default;
};

/// The leader asks whether the folder of a node has all changes up to `index`. The node answers once it has them,
/// or cannot get them.
struct synced_query {
    std::uint64_t id = 0;
    log_index index;
    friend bool operator==(const synced_query&, const synced_query&) = default;
};
struct synced_report {
    std::uint64_t id = 0;
    log_index synced;
    std::string unwritable;  ///< a path that the node cannot write; empty if there is none
    friend bool operator==(const synced_report&, const synced_report&) = default;
};

/// A node asks the leader whether the folders of all reachable nodes have all changes up to `index`.
struct barrier_query {
    std::uint64_t id = 0;
    log_index index;
    bool with_readers = false;
    friend bool operator==(const barrier_query&, const barrier_query&) = default;
};
/// Whether a barrier has passed. `missing` is text for the user: the nodes and files that the barrier waits for. Nodes
/// of release 0.6 search that text for some words: see barrier_verdict. If `ok`, it lists the ids of the nodes
/// that are in sync, such as "1 3".
struct barrier_answer {
    std::uint64_t id = 0;
    bool ok = false;
    std::string missing;
    friend bool operator==(const barrier_answer&, const barrier_answer&) = default;
};

/// The state of a barrier, as the leader sees it. The numbers are sent to other nodes.
enum class barrier_state : std::uint8_t {
    waits = 0,       ///< some reachable nodes are not in sync yet
    in_step = 1,     ///< all reachable nodes are in sync
    unwritable = 2,  ///< all reachable nodes are in sync, except for paths that they cannot write
};
/// Ends a barrier that cannot pass until a user acts. A node of release 0.6 also detects that state by the words
/// "cannot write" in the barrier_answer that follows.
struct barrier_verdict {
    std::uint64_t id = 0;
    barrier_state state = barrier_state::waits;
    std::string missing;
    friend bool operator==(const barrier_verdict&, const barrier_verdict&) = default;
};

/// The digest of the sender's state after it applied `index`.
struct digest_report {
    log_index index;
    std::uint64_t digest = 0;
    friend bool operator==(const digest_report&, const digest_report&) = default;
};

/// Takes the place of digest_report in a `cluster` whose log has a mark.
struct machine_digest {
    log_index index;
    std::uint64_t digest = 0;
    log_index loaded{};  ///< the index of the snapshot that the sender's state comes from; 0 if it has loaded none
    /// If set, the message is about the state at a state mark instead of the answers, and `digest` only names this hash.
    std::optional<state_hash> state{};
    friend bool operator==(const machine_digest&, const machine_digest&) = default;
};

/// Requests chunks. The answer is sent on the bulk channel.
struct chunk_query {
    /// Set in the id if the chunks are not for the asker's packs. It means nothing to the peer.
    static constexpr std::uint64_t unstored = std::uint64_t{1} << 62;

    std::uint64_t id = 0;
    std::vector<content::chunk_ref> chunks;
    friend bool operator==(const chunk_query&, const chunk_query&) = default;
};
struct chunk_answer {
    std::uint64_t id = 0;
    /// In the order of the query; an element is empty if the node does not have the chunk.
    std::vector<shared_bytes> chunks;
    friend bool operator==(const chunk_answer&, const chunk_answer&) = default;
};

/// Asks which of some chunks a node could send.
struct holdings_query {
    static constexpr std::size_t chunks_max = 64;

    std::uint64_t id = 0;
    bool reads = false;  ///< a chunk outside the packs counts only if its bytes are read and right
    std::vector<content_hash> chunks;
    friend bool operator==(const holdings_query&, const holdings_query&) = default;
};
struct holdings_answer {
    std::uint64_t id = 0;
    std::vector<content_hash> held;
    friend bool operator==(const holdings_answer&, const holdings_answer&) = default;
};

/// Before a node proposes a large content, it asks others to fetch the chunks. They answer once the chunks are durable.
struct prepare_query {
    /// The id of a query that lists only a part of a content, and needs no answer.
    static constexpr std::uint64_t ahead = 0;
    /// From this id on, a query is like `ahead`, for a new file. The rest of the id is the number of its first chunk.
    static constexpr std::uint64_t ahead_in_order = std::uint64_t{1} << 63;

    std::uint64_t id = 0;
    /// Empty to withdraw the query with this id, or with the id `ahead` all that were sent ahead for `file`.
    shared_bytes manifest;
    content::file_label file{};  ///< only once the log format is raised

    bool is_ahead() const noexcept { return id == ahead || id >= ahead_in_order; }
    bool is_withdrawal() const noexcept { return manifest.empty(); }
    friend bool operator==(const prepare_query&, const prepare_query&) = default;
};
struct prepare_answer {
    std::uint64_t id = 0;
    friend bool operator==(const prepare_answer&, const prepare_answer&) = default;
};

/// Requests the snapshot at a position. Sent by a node that lacks entries up to there. The answer has the manifest of
/// the snapshot, whose chunks are then requested with a chunk_query.
struct snapshot_query {
    log_position at;
    friend bool operator==(const snapshot_query&, const snapshot_query&) = default;
};
struct snapshot_answer {
    log_position at;
    shared_bytes manifest;  ///< empty if the node does not have this snapshot any more
    friend bool operator==(const snapshot_answer&, const snapshot_answer&) = default;
};

/// Never sent. The type remains so that the message numbers on the wire do not change.
struct problem_report {
    std::string text;
    friend bool operator==(const problem_report&, const problem_report&) = default;
};

}  // namespace lockstep
