#include "local_node.hpp"

#include "../printable.hpp"
#include "../state_place.hpp"
#include "admin_client.hpp"

#include <lockstep/folder/tree/path.hpp>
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
        if (below) below = lockstep::folder::join(*below, name.string());
        else if (std::filesystem::equivalent(above /= name, top, ignored)) below = "";
    }
    return below;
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

}  // namespace

node_search search_local_node(const node_target& target, bool takes_admin) {
    const auto start = start_directory(target);
    if (!start) return {.problem = target.directory.value_or(".") + ": " + start.error().message()};
    const found_state found = find_state_upwards(*start);
    if (found.is_usable()) {
        const local_node node{found.directory, found.state, *start, found.user};
        const bool is_checked = found.kind == found_state::what::inside || found.user == ::geteuid() ||
                                recorded_directory(found.state) == found.directory;
        return is_checked ? node_search{node} : confirmed(node);
    }
    // A first start writes the marker a moment before it names the state.
    if (found.kind != found_state::what::none) return {.problem = found.problem(), .is_hopeless = !found.state.empty()};
    if (target.directory && holds_state(*start))
        if (const auto user = owner_of(*start)) return {node_of_state(*start, *user)};
    // The first start of a node may be under way in a directory that the user has named.
    return {.problem = *start + " is not in a replicated directory. Name one with -C DIR" +
                       (takes_admin ? ", or a node with --admin" : ""),
            .is_hopeless = !target.directory};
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
    const auto path = part_below(node.directory, (std::filesystem::path(node.here) / given).lexically_normal());
    if (given.empty()) complain("PATH is empty: write . for the current directory");
    else if (!path) complain(given + " is outside the replicated directory " + node.directory);
    else if (lockstep::folder::is_reserved(*path)) complain(given + " belongs to the node, and is not replicated");
    else return path;
    return std::nullopt;
}

std::string shown_path(const std::string& path) { return path.empty() ? "." : printable(path); }

}  // namespace program
