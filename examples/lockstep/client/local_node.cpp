#include "local_node.hpp"

#include "../printable.hpp"
#include "../state_place.hpp"
#include "admin_client.hpp"

#include <lockstep/folder/tree/path.hpp>
#include <lockstep/os/admin_socket.hpp>
#include <lockstep/os/trusted_path.hpp>

#include <cstdlib>
#include <filesystem>

namespace program {
namespace {

/// The current directory may be the one that was removed by mistake. The shell still knows its name.
lockstep::result<std::string> start_directory(const node_target& target) {
    auto real = real_directory(target.directory.value_or("."));
    const char* const named = std::getenv("PWD");
    if (real || target.directory || !named || *named != '/') return real;
    std::error_code error;
    const std::filesystem::path removed = std::filesystem::weakly_canonical(named, error);
    return error ? real : removed.string();
}

/// The part of `path` below `top`. Links are followed only on the way to `top`.
std::optional<std::string> part_below(const std::string& top, const std::filesystem::path& path) {
    std::filesystem::path above;
    std::optional<std::string> below;
    for (const std::filesystem::path& name : path) {
        std::error_code ignored;
        above /= name;
        if (below) below = lockstep::folder::join(*below, name.string());
        else if (above == top || std::filesystem::equivalent(above, top, ignored)) below = "";
    }
    return below;
}

/// Follows the links of an absolute path until it enters a replicated directory, where links are ordinary entries.
std::filesystem::path with_outer_links_followed(const std::filesystem::path& path) {
    std::filesystem::path followed;
    bool is_replicated = false;
    for (const std::filesystem::path& name : path) {
        if (name.empty()) continue;
        std::error_code error;
        const bool is_link = std::filesystem::is_symlink(followed / name, error);
        if (is_link && !is_replicated) {
            const found_state above = find_state_upwards(followed);
            is_replicated = above.is_usable() || above.serves_users;
        }
        followed /= name;
        if (!is_link || is_replicated) continue;
        if (auto real = std::filesystem::weakly_canonical(followed, error); !error) followed = std::move(real);
    }
    return followed;
}

/// The part of the user's path below the node's directory.
std::optional<std::string> part_in(const local_node& node, const std::string& given) {
    const std::filesystem::path whole = (std::filesystem::path(node.here) / given).lexically_normal();
    const auto part = part_below(node.directory, whole);
    return part ? part : part_below(node.directory, with_outer_links_followed(whole));
}

/// Where the search for the node of `path` begins: before its first file or link. Removed directories are kept,
/// since the replicated directory may be one of them.
std::string directory_part(const std::filesystem::path& path) {
    std::filesystem::path directory;
    for (const std::filesystem::path& name : with_outer_links_followed(path)) {
        std::error_code ignored;
        const auto status = std::filesystem::symlink_status(directory / name, ignored);
        if (exists(status) && !is_directory(status)) break;
        directory /= name;
    }
    return directory.string();
}

local_node node_of_state(const std::string& state, ::uid_t user) {
    std::string served = recorded_directory(state);  // only the node's user and root can read it
    if (served.empty()) served = ask_directory({state, state, state, user});
    if (served.empty()) served = state;
    return {served, state, served, user};
}

/// A caller who cannot read the state cannot tell a copy of the directory from the original. The node can.
node_search confirmed(local_node node) {
    const std::string served = ask_directory(node);
    if (std::error_code ignored; served.empty() || std::filesystem::equivalent(served, node.directory, ignored))
        return {std::move(node)};
    return {.problem = "the .lockstep of " + node.directory + " leads to a node that replicates " + served};
}

node_search search_upwards(const std::string& start, const node_target& target, bool takes_admin) {
    const found_state found = find_state_upwards(start);
    if (found.is_usable()) {
        const local_node node{found.directory, found.state, start, found.user};
        const bool is_checked = found.kind == found_state::what::inside || found.user == ::geteuid() ||
                                recorded_directory(found.state) == found.directory;
        return is_checked ? node_search{node} : confirmed(node);
    }
    if (found.serves_users && target.is_for_users)
        return {local_node{found.directory, found.state, start, found.user, false, /*is_for_user=*/true}};
    // A first start writes the marker a moment before it names the state.
    if (found.kind != found_state::what::none)
        return {.problem = problem_of(found), .is_hopeless = !found.state.empty()};
    if (holds_machine_state(start))
        if (const auto user = owner_of(start)) return {local_node{start, start, start, *user, /*is_of_machine=*/true}};
    if (target.directory && holds_state(start))
        if (const auto user = owner_of(start)) return {node_of_state(start, *user)};
    // The first start of a node may be under way in a directory that the user has named.
    return {.problem = start + " is not in a replicated directory. Name one with -C DIR" +
                       (takes_admin ? ", or a node with --admin" : ""),
            .is_hopeless = !target.directory};
}

}  // namespace

const char* local_node::socket_name() const {
    return is_for_user ? lockstep::admin_socket::user_name : lockstep::admin_socket::name;
}

node_search search_local_node(const node_target& target, bool takes_admin) {
    const auto start = start_directory(target);
    const node_search of_start =
        start ? search_upwards(*start, target, takes_admin)
              : node_search{.problem = target.directory.value_or(".") + ": " + start.error().message()};
    if (target.directory || !target.path) return of_start;
    if (of_start.node && part_in(*of_start.node, *target.path)) return of_start;
    if (!start && !target.path->starts_with('/')) return of_start;

    const std::filesystem::path here = start ? *start : "/";
    node_search of_path = search_upwards(directory_part((here / *target.path).lexically_normal()), target, takes_admin);
    if (of_path.node) of_path.node->here = here.string();
    // If only the current directory has a node, tree_path() will say that the path is outside of it.
    return of_path.node || !of_start.node ? of_path : of_start;
}

std::optional<std::string> machine_directory_of(const node_target& target) {
    const auto start = start_directory(target);
    if (!start || !holds_machine_state(*start)) return std::nullopt;
    // A replicated directory may hold the backup of such a node.
    if (find_state_upwards(*start).kind != found_state::what::none) return std::nullopt;
    return *start;
}

std::optional<local_node> find_local_node(const node_target& target) {
    const node_search search = search_local_node(target, /*takes_admin=*/false);
    if (!search.node) complain(search.problem);
    else if (search.node->directory == search.node->state) complain("no node answers in " + search.node->state);
    else return search.node;
    return std::nullopt;
}

lockstep::result<lockstep::os::posix_file_system::directory> open_for_output(const local_node& node,
                                                                             const std::string& path, bool creates) {
    using lockstep::os::posix_file_system;
    auto place = lockstep::os::open_trusted_path(path, {.creates = creates, .replicated = node.directory});
    if (!place) return place.error();
    return posix_file_system().open_directory_at(posix_file_system::adopt(std::move(*place)), "");
}

std::optional<std::string> tree_path(const local_node& node, const std::string& given) {
    const auto path = part_in(node, given);
    if (given.empty()) complain("PATH is empty: write . for the current directory");
    else if (!path) complain(given + " is outside the replicated directory " + node.directory);
    else if (lockstep::folder::is_reserved(*path)) complain(given + " belongs to the node, and is not replicated");
    else return path;
    return std::nullopt;
}

std::optional<std::string> covering_path(const local_node& node, const std::string& given) {
    auto path = tree_path(node, given);
    if (!path) return path;
    if (!lockstep::folder::is_tree_path(*path)) {
        complain("--path " + given + ": a name in this path is too long");
        return std::nullopt;
    }
    std::error_code error;
    const auto real = std::filesystem::weakly_canonical(std::filesystem::path(node.here) / given, error);
    const auto target = error ? std::nullopt : part_below(node.directory, real);
    while (target && !lockstep::folder::is_within(*target, *path))
        path = std::string(lockstep::folder::split_last(*path).first);
    return path;
}

std::string shown_path(const std::string& path) { return path.empty() ? "." : printable(path); }

}  // namespace program
