// The messages that only the nodes of a replicated directory exchange. Plain values. folder_wire.hpp encodes them.
#pragma once

#include <lockstep/base/file_metadata.hpp>
#include <lockstep/base/ids.hpp>

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace lockstep {

/// Asks how far a node's directory is. The node answers at once.
struct progress_query {};
struct progress_report {
    log_index synced;
    std::string waiting_for{};  ///< what keeps the node from replicating; empty if nothing does
};

/// The node answers when its directory has reached `index`, or when it cannot write a path.
struct trouble_query {
    log_index index;
};
struct trouble_report {
    log_index synced;
    std::string unwritable{};
};

/// Asks up to which index a node has carried out the purges.
struct purged_query {
    log_index index;
};
struct purged_report {
    log_index purged;
    std::string left{};  ///< why the node may still have a content of the purge that was asked for
};

/// Asks which versions of the large contents a node has had.
struct spares_query {};
struct spares_report {
    static constexpr std::size_t lacking_max = 1024;

    log_index up_to;
    std::set<log_index> lacking{};  ///< the exceptions
};

/// Asks a node with a request for a lock for a sign of life. Only the arrival of the answer counts.
struct life_query {};
struct life_report {
    log_index synced;
    std::string waiting_for{};
};

/// The leader's word that a request of the receiver still holds its lock. It overtakes the entries and the contents
/// that the receiver has yet to get.
struct renewal_note {
    std::uint64_t session = 0;  ///< of the request, like the next
    std::uint64_t sequence = 0;
    std::uint64_t decided = 0;  ///< the lock is held after the session's commands up to this number
};

/// A node that is behind asks its leader how much lies ahead, for its status.
struct backlog_query {
    log_index at;                   ///< the node has the log up to here, or is fetching a snapshot
    std::uint64_t taken_bytes = 0;  ///< a counter of the node's own
    std::uint64_t tree_bytes = 0;   ///< the size of the files in its committed tree
};
struct backlog_answer {
    log_index applied;
    std::uint64_t goal_bytes = 0;  ///< what `taken_bytes` will be at that index
};

/// How fast a leader with an upload limit can send its log to each peer.
struct log_rate {
    std::uint64_t bytes_per_second = 0;
};

/// Limits the `Query` that follows to a path. If the note is lost, the answer is for the whole directory, which covers
/// the path too.
template <class Query>
struct path_note {
    std::uint64_t query_id = 0;
    std::string path;
};

/// The sender's disk has all changes of `path` up to `index`, though it lacks others. It names no query, because a late
/// answer must not count for a later barrier with the same number and another path.
struct path_arrival {
    log_index index;
    std::string path;

    bool covers(const std::string& of, log_index up_to) const { return !of.empty() && of == path && up_to <= index; }
};

/// What a node tells its peers for their status: its machine's name and its transfers.
struct status_note {
    static constexpr std::size_t name_bytes_max = 255;
    /// An encoded note of this size gets no further transfer, so that notes cannot fill a slow link.
    static constexpr std::size_t full_bytes = 512;

    struct transfer {
        std::uint64_t content = 0;  ///< as in transfer_status
        node_id source;             ///< the note's own node if that sends the file
        std::uint64_t bytes = 0;
        std::uint64_t arrived = 0;
        std::string path;
    };
    std::string machine;
    std::vector<transfer> transfers{};
};

/// The rights of a top directory, as texts for people. They are equal on two nodes if, and only if, the rights are.
struct top_rights {
    static constexpr std::size_t field_bytes_max = 200;

    std::string mode{};   ///< such as "2770"; empty if the directory has not been read
    std::string owner{};  ///< such as "root:team"; empty on a node that does not replicate owners
    std::string acl{};    ///< in the syntax of setfacl; empty if there is none
    friend bool operator==(const top_rights&, const top_rights&) = default;
};

/// What decides on one node who may read and write, and is not replicated. The status warns of differences.
struct access_note {
    bool is_server = false;  ///< a data member that votes, or is meant to
    owner_matching owners = owner_matching::off;
    bool xattrs = false;
    bool hide_conflicts = false;
    top_rights top{};
};

}  // namespace lockstep
