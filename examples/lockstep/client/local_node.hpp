// Finds the node of a directory on this machine, and turns the user's paths into paths of the replicated tree.
#pragma once

#include "../commands.hpp"

#include <lockstep/os/posix_file_system.hpp>

#include <optional>
#include <string>

namespace program {

/// All paths are absolute.
struct local_node {
    std::string directory;  ///< the replicated directory
    std::string state;
    std::string here;            ///< where the user's paths start: the current directory, or that of -C
    ::uid_t user = 0;            ///< who must listen on the socket in `state`
    bool is_of_machine = false;  ///< the node replicates a state machine, and all three paths are its directory
    bool is_for_user = false;    ///< this user can reach only the socket of --user-group, and `state` is `.lockstep`

    const char* socket_name() const;
};

struct node_search {
    std::optional<local_node> node{};
    std::string problem{};    ///< why there is no node
    bool is_hopeless = true;  ///< the problem remains even if a node is just starting
};
/// `target` may also name a state directory. If its node does not answer, `directory` may be that state directory.
/// `takes_admin`: the command has the option --admin, so the problem may suggest it.
node_search search_local_node(const node_target& target, bool takes_admin);

/// The directory that `target` names, if it is that of a node that replicates a state machine. The node need not run.
std::optional<std::string> machine_directory_of(const node_target& target);

/// Complains if there is none; the exit status is then 1. The node need not be running.
std::optional<local_node> find_local_node(const node_target& target);

/// Opens a directory that the user has named for a command's output. Follows no link that a user of this machine or of
/// another node could have placed.
lockstep::result<lockstep::os::posix_file_system::directory> open_for_output(const local_node& node,
                                                                             const std::string& path, bool creates);

/// The path in the tree, "" for its top. Follows no link inside the directory. Complains if `given` is empty, outside
/// the directory or in `.lockstep`; the exit status is then `wrong_usage`.
std::optional<std::string> tree_path(const local_node& node, const std::string& given);

/// Like tree_path(), for --path. If a link leads from `given` to another place in the directory, the user may mean either.
/// The result is then the nearest directory above both.
std::optional<std::string> covering_path(const local_node& node, const std::string& given);

/// A path of the tree for a terminal; "." for the top.
std::string shown_path(const std::string& path);

}  // namespace program
