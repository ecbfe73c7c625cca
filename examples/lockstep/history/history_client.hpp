// Reads records, trees and contents from a node, and waits for its barriers.
#pragma once

#include "../client/host_names.hpp"
#include "../client/node_connection.hpp"

#include <lockstep/folder/history/record.hpp>
#include <lockstep/folder/tree/entry.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace program {

/// A line of GET /tree.
struct tree_item {
    lockstep::folder::entry_type type = lockstep::folder::entry_type::file;
    std::uint32_t mode = 0;
    std::uint64_t size = 0;
    std::int64_t mtime_ns = 0;
    std::string sha256;
    lockstep::folder::shared_metadata metadata{};

    bool is_directory() const { return type == lockstep::folder::entry_type::directory; }
    friend bool operator==(const tree_item&, const tree_item&) = default;
};
/// By path, so a directory comes before its entries.
using tree_items = std::map<std::string, tree_item>;

tree_item item_of(const boost::json::object& line);
lockstep::history::record record_of(const boost::json::object& line);
/// One line for each change, for a terminal.
std::string record_text(const lockstep::history::record& record, const host_names& hosts = {});

/// Whether `path` is `top` or lies below it.
inline bool is_within(std::string_view path, std::string_view top) {
    return top.empty() || (path.starts_with(top) && (path.size() == top.size() || path[top.size()] == '/'));
}

/// Visits the entries of a map of paths that lie strictly below `top`.
template <class Map, class Visit>
void for_each_below(Map& paths, const std::string& top, Visit visit) {
    const std::string prefix = top.empty() ? top : top + "/";
    for (auto at = paths.lower_bound(prefix); at != paths.end() && at->first.starts_with(prefix); ++at)
        visit(at->first, at->second);
}

/// Like node_connection::open() and read_lines(). An incomplete answer is a `problem`.
answer read_listing(node_connection& node, const std::string& target,
                    const std::function<void(std::string_view, const boost::json::object&)>& take);

/// Like read_listing(), for the records of `path` under all its names, newest first. `limit` may be empty.
answer read_log(node_connection& node, const std::string& path, const std::string& limit,
                const std::function<void(std::string_view, const boost::json::object&)>& take);
/// Like read_log(), until `take` returns false.
answer read_log_while(node_connection& node, const std::string& path,
                      const std::function<bool(const lockstep::history::record&)>& take);

/// The name that `path` had at the moment `at`. That is `path` itself, unless it was free then, and a file or directory
/// of that time has been moved there. Says so in that case.
std::string path_at(node_connection& node, const std::string& path, const std::string& at);

struct past_listing {
    answer got;
    std::uint64_t index = 0;  ///< 0 if the node has refused the moment
    tree_items items;

    /// The moment is known. `items` is empty if the path did not exist then.
    bool is_known() const { return got.problem.empty() && (got.status == 200 || (got.status == 404 && index != 0)); }
};
enum class reach : std::uint8_t { path, all_below };
/// `at` is empty for now.
past_listing list_tree(node_connection& node, const std::string& path, const std::string& at,
                       reach how_far = reach::all_below);

/// Reads the bytes of a file, piece by piece. An incomplete answer is a `problem`.
answer read_content(node_connection& node, const std::string& path, const std::string& at,
                    const std::function<void(std::string_view)>& take);

/// Waits until the edits of this node are in the history, except those that need a person. Returns what is missing, or
/// nothing. Gives up early if the node has no leader.
std::string pass_barrier(node_connection& node);

/// The id of the node. Complains if it does not answer.
std::optional<lockstep::node_id> own_id(node_connection& node);

/// Has no names if the node does not answer.
host_names ask_host_names(node_connection& node);

void print_line(std::string_view line);

}  // namespace program
