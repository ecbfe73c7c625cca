// What the mirror reports about the replicated directory and about barriers. A part of folder/node/status.hpp.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/member_kind.hpp>
#include <lockstep/base/sha256.hpp>
#include <lockstep/base/time.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// Other nodes fetch a file that is `sending` before it is proposed, and one that is `serving` afterwards.
enum class transfer_kind : std::uint8_t { reading, sending, serving, receiving, writing };

/// A large file that is being read, sent, received or written.
struct transfer_status {
    std::string path;    ///< empty while a receiver does not know it
    std::string what{};  ///< the name of `kind`
    std::uint64_t bytes = 0;
    std::uint64_t done = 0;     ///< bytes that are read or written on this node
    std::uint64_t arrived = 0;  ///< bytes that the slowest receiver is known to have
    std::uint64_t rate = 0;     ///< of progress(), in bytes a second; 0 if it is unknown or nothing moves
    std::uint64_t content = 0;  ///< between nodes: content_of() its manifest
    node_id source{};           ///< on a receiver: the node that it asks first
    transfer_kind kind = transfer_kind::reading;

    bool is_between_nodes() const { return kind != transfer_kind::reading && kind != transfer_kind::writing; }
    std::uint64_t progress() const { return is_between_nodes() ? arrived : done; }
    std::optional<std::uint64_t> left_ms() const {
        if (rate == 0) return std::nullopt;
        return (bytes - std::min(bytes, progress())) * 1000 / rate;
    }
    /// The first eight bytes of the hash, big-endian.
    static std::uint64_t content_of(const content_hash& manifest) {
        std::uint64_t number = 0;
        for (std::size_t i = 0; i < sizeof number; ++i)
            number = number << 8 | static_cast<std::uint64_t>(manifest.bytes[i]);
        return number;
    }
};

struct skipped_path {
    std::string path;
    std::string why;
};

/// A list of paths, each with a reason. Stores the first `named_max` paths, and only counts the rest.
struct named_paths {
    static constexpr std::size_t named_max = 100;

    /// Returns false once the list is full.
    bool add(std::string path, std::string why) {
        ++count;
        if (first.size() < named_max) first.push_back({std::move(path), std::move(why)});
        return first.size() < named_max;
    }

    /// Text for a message: ten paths with their reasons, and the number of the others. The empty path is the replicated
    /// directory.
    std::string text() const {
        constexpr std::size_t shown_max = 10;
        std::string text;
        for (std::size_t i = 0; i < std::min(first.size(), shown_max); ++i)
            text += (i == 0 ? "" : "; ") + (first[i].path.empty() ? std::string("the directory") : first[i].path) +
                    ": " + first[i].why;
        return count > shown_max ? text + "; and " + std::to_string(count - shown_max) + " more" : text;
    }

    std::vector<skipped_path> first;
    std::uint64_t count = 0;  ///< number of all paths, stored or not
};

/// The oldest barrier that still waits.
struct waiting_barrier {
    duration age{};
    std::string missing;  ///< what the barrier waits for, as text
};

struct mirror_status {
    // queue depths
    std::uint64_t hints = 0;        ///< paths to scan
    std::uint64_t proposals = 0;    ///< edits that this node proposed and that are not committed yet
    std::uint64_t large_edits = 0;  ///< edited large files that are being read or sent, and are not proposed yet
    std::uint64_t to_write = 0;     ///< files and directories whose committed state is not on this disk yet
    std::uint64_t displaced = 0;    ///< replaced files in staging that may contain an uncommitted edit

    std::uint64_t rescans = 0;  ///< scans of the whole directory
    /// Files that scans had to read, because the stat result did not show whether the content had changed.
    std::uint64_t files_read = 0;
    std::vector<transfer_status> transfers;
    std::uint64_t kept_files = 0;  ///< replaced files in staging that programs may still have open
    std::uint64_t kept_bytes = 0;  ///< disk space used by `kept_files`
    named_paths held;              ///< paths missing here without evidence of a removal; other nodes keep them
    std::uint64_t held_files = 0;  ///< number of files and symlinks at or below the `held` paths
    named_paths skipped;           ///< not replicated: too large, special, unreadable, …
    named_paths unwritable;        ///< committed, but cannot be written to this disk
    std::uint64_t unreadable = 0;  ///< number of `skipped` paths that this node cannot read; they fail barriers
    std::optional<waiting_barrier> barrier;
    named_paths left_over;     ///< directories that the cluster removed, and that stay here for their ignored files
    std::string ignore_error;  ///< why `.lockstepignore` cannot be used; or empty
    /// Options and ignore rules that may not do what a person meant.
    std::vector<std::string> warnings{};
    named_paths aside{};               ///< the local versions that a reader or a taking has moved aside
    std::uint64_t to_write_bytes = 0;  ///< size of the files of `to_write` whose contents this disk lacks
    bool is_taking = false;            ///< see node_options::take

    void add_transfer(transfer_kind kind, transfer_status one) {
        static constexpr const char* names[] = {"reading", "sending", "serving", "receiving", "writing"};
        one.kind = kind;
        one.what = names[static_cast<std::size_t>(kind)];
        transfers.push_back(std::move(one));
    }
};

/// What to do with files and directories that are missing on a node without evidence of a removal.
enum class removal_choice : std::uint8_t {
    accept,   ///< remove them from the cluster, unless somebody edited them since
    restore,  ///< write them to that node's disk again
};

/// The edits on this disk that a barrier or a flush waits for.
struct covered_edits {
    std::string path{};    ///< those at, above and below it; empty for the whole directory
    bool searches = true;  ///< also those that caused no event, which costs a stat of each file
};

/// The nodes that a barrier waits for.
enum class barrier_scope : std::uint8_t {
    reachable_nodes,  ///< those that the leader has heard from within the last election timeout
    all_members,      ///< without the readers
    reachable_nodes_and_readers,
    all_members_and_readers,
};

constexpr bool has_all_members(barrier_scope scope) noexcept {
    return scope == barrier_scope::all_members || scope == barrier_scope::all_members_and_readers;
}
constexpr bool has_readers(barrier_scope scope) noexcept { return scope >= barrier_scope::reachable_nodes_and_readers; }
constexpr barrier_scope scope_with(bool all_members, bool readers) noexcept {
    if (readers)
        return all_members ? barrier_scope::all_members_and_readers : barrier_scope::reachable_nodes_and_readers;
    return all_members ? barrier_scope::all_members : barrier_scope::reachable_nodes;
}

/// Why a node of this kind has no such barrier. Empty if it has. A reader has no link to other readers.
inline std::string refusal_of(member_kind kind, barrier_scope scope) {
    return kind == member_kind::witness || has_readers(scope) ? refusal_of(kind) : std::string();
}

/// Why a barrier failed. Every reason except `late` needs a user to act, and is reported only after all other edits are
/// on every reachable node.
enum class barrier_failure : std::uint8_t {
    late,          ///< the timeout has passed
    unwritable,    ///< a node cannot write a path
    unreadable,    ///< this node cannot read a path
    disk_absent,   ///< a path's file system is not mounted, or is hidden by another mount
    removal_held,  ///< a path is missing here, without evidence that somebody removed it
    ignore_error,  ///< `.lockstepignore` cannot be used, so this node may ignore other paths than it should
    too_large,     ///< a file on this node is larger than sync::file_bytes_max
};

struct barrier_result {
    bool ok = false;
    std::string missing;                          ///< what is still missing, and why
    barrier_failure why = barrier_failure::late;  ///< valid if not ok
    /// The unreachable nodes, which may lack the edits. Empty if the barrier was late.
    std::vector<node_id> not_waited_for{};
};

}  // namespace lockstep
