#include "local_edits.hpp"

#include "../client/node_user.hpp"

#include <cstdio>

namespace program {

int open_replicated(const local_node& place, guarded_directory& disk) {
    if (const auto taken = take_rights_of(place); !taken)
        return complain("cannot work with the rights of the node's user: " + taken.error().message());
    if (const auto opened = disk.open(open_for_output(place, place.directory, /*creates=*/false)); !opened)
        return complain(place.directory + ": " + opened.error().message());
    disk.give_entries_to_owner_of(place.state);
    return 0;
}

int replicate_edits(node_connection& node) {
    std::fflush(stdout);
    const std::string missing = pass_barrier(node);
    return missing.empty() ? 0 : complain(missing + ". The other nodes get the edits later");
}

int check_unchanged(node_connection& node, const history_request& asked, const std::string& path,
                    const past_listing& now) {
    if (asked.unchanged_since.empty()) return 0;
    const past_listing seen = list_tree(node, path, asked.unchanged_since);
    if (!seen.is_known()) return complain_of(seen.got);
    if (seen.items == now.items) return 0;
    return complain(shown_path(path) + " has changed since index " + asked.unchanged_since +
                    ". Nothing was done: look at it again");
}

}  // namespace program
