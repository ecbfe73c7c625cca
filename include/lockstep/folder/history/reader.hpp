// How a program reads the history of a node. See docs/operating/history.md.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/folder/history/path_names.hpp>
#include <lockstep/folder/history/record.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::history {

/// Why a node does not give what was asked for.
enum class refusal : std::uint8_t {
    none,
    too_old,   ///< before the oldest record
    in_gap,    ///< this node skipped that index when it installed a snapshot; another node may have it
    not_yet,   ///< this node has not applied that index
    not_kept,  ///< the content has expired, was thinned out or was purged
    busy,      ///< the node has not started, cannot read its state now, or has too many requests
};

/// With neither field: now. A time means the last record that is not after it.
struct moment {
    std::optional<log_index> index{};
    std::optional<std::int64_t> time_ms{};  ///< since the Unix epoch
};

/// The trees at `from` and at `to` are known, and none between them.
struct gap {
    log_index from;
    log_index to;
    friend bool operator==(const gap&, const gap&) = default;
};

struct extent {
    log_index oldest{};  ///< the oldest index whose tree is known; all records after it are there
    std::int64_t oldest_time_ms = 0;
    log_index newest{};  ///< the applied index
    std::uint64_t bytes = 0;
    std::vector<gap> gaps{};
};

/// Selects the records with `after` < index < `before`. With a path, each has only its changes at or below that path
/// (by old or new path) and the moves of directories above it. Records without such changes are left out, except gaps.
struct record_query {
    static constexpr std::size_t limit_max = 1000;

    std::string path{};
    log_index after{};
    log_index before{UINT64_MAX};
    bool newest_first = true;
    std::size_t limit = limit_max;
    /// Only for newest first. If set, it selects the changes instead of `path`. Take it from each page for the next.
    std::optional<path_names> names{};
};

/// A page may be short, or empty, without being the last: each reads a bounded part of the history.
struct record_page {
    refusal refused = refusal::none;
    std::vector<record> records{};
    log_index next{};  ///< where to go on: the next `before` if newest first, else the next `after`
    bool is_last = true;
    std::optional<path_names> names{};  ///< those of the query, as they were before `next`
};

struct past_tree {
    refusal refused = refusal::none;
    log_index index{};
    folder::tree tree{};
};

/// Gives the next piece of a content, of about 1 MiB at most, and an empty one at the end. Gives nullopt if the content
/// was dropped or found damaged meanwhile. Call it again only after its answer. It may outlive the node.
using content_pieces = unique_function<void(unique_function<void(std::optional<shared_bytes>)>)>;

struct past_content {
    refusal refused = refusal::none;
    content_pieces next{};
    std::vector<node_id> silent{};  ///< with `not_kept`: the members that may have the content, and did not answer
};

struct purge_result {
    std::string refusal{};               ///< why nothing was purged; or empty
    std::string waiting_for{};           ///< what was unfinished at the timeout; or empty
    std::vector<node_id> absent{};       ///< unreachable nodes, which purge when they are back
    std::vector<std::string> holders{};  ///< current files that have such a content, which therefore stays
    /// Why nodes that have purged may still have such a content, for a person: an absent disk, or files that are aside.
    std::map<node_id, std::string> left{};
};

/// Use it on the node's event loop. No callback runs inside the call that was given it, and none after the node stops.
class reader {
public:
    virtual extent range() const = 0;

    /// Oldest first, an `after` below range().oldest is refused as too old.
    virtual void records(record_query query, unique_function<void(record_page)> done) = 0;

    /// Like records(), oldest first, but only those that have reached this node's directory. Waits until there is one,
    /// or gives an empty page after `patience`. Returns a function that ends the wait without calling `done`.
    /// A reader with a part of the tree gives only the changes in that part.
    virtual unique_function<void()> follow(log_index after, std::string path, duration patience,
                                           unique_function<void(record_page)> done) = 0;

    /// Takes time in proportion to the changes since `at`. Asking again for the same index is quick.
    virtual void tree_at(moment at, unique_function<void(past_tree)> done) = 0;

    /// Opens the bytes of a file, or the target of a link, from a tree of tree_at(). Refuses unless all of it is kept.
    /// For a file that may be thin, and on a reader with a part, the chunks that other members keep count too.
    virtual void open(const folder::entry& file, unique_function<void(past_content)> done) = 0;

    /// Like open(), for a file of the present tree. Also refuses if this node's directory may have the last copy.
    virtual void open_copy(const folder::entry& file, unique_function<void(past_content)> done) {
        open(file, std::move(done));
    }

    /// Applies the limits now, and gives the space back.
    virtual void trim(unique_function<void()> done) = 0;

    /// Destroys, on every node, all former contents of the files at or below `path`.
    virtual void purge(std::string path, duration timeout, unique_function<void(purge_result)> done) = 0;

    /// Gives true once range() has all that the cluster had committed before the call. Gives false if no leader has
    /// confirmed that. Unlike the other callbacks, `done` may run inside the call.
    virtual void catch_up(unique_function<void(bool)> done) { done(false); }

protected:
    ~reader() = default;
};

}  // namespace lockstep::history
