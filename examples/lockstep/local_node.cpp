#include "local_node.hpp"

#include "printable.hpp"
#include "state_place.hpp"

#include <lockstep/folder/path.hpp>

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

}  // namespace

std::optional<local_node> find_local_node(const node_target& target) {
    const auto start = start_directory(target);
    if (!start) {
        complain(target.directory.value_or(".") + ": " + start.error().message());
        return std::nullopt;
    }
    const found_state found = find_state_upwards(*start);
    if (found.is_usable()) return local_node{found.directory, found.state, *start};
    const bool is_none = found.kind == found_state::what::none;
    // Members of --admin-group cannot look into `.lockstep`, so they name the state directory.
    if (const std::string served = recorded_directory(*start); is_none && target.directory && !served.empty())
        return local_node{served, *start, served};
    complain(is_none ? *start + " is not in a replicated directory. Name one with -C DIR" : found.problem());
    return std::nullopt;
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
