// Reads from the history what a restore is to bring back.
#pragma once

#include "history_client.hpp"
#include "history_commands.hpp"

#include <cstdint>
#include <map>
#include <string>

namespace program {

struct wanted_item {
    tree_item item;
    std::string source;       ///< its path in the history, which differs if it was moved since
    std::uint64_t index = 0;  ///< at which `source` had this item
    bool is_parent = false;   ///< only needed to hold other paths: it is made if it is missing, and never changed
};

struct restore_plan {
    std::map<std::string, wanted_item> wanted;  ///< has the parent of each path
    bool existed = true;                        ///< PATH itself, at the moment of --at
    bool lacks_beginning = false;               ///< the run of removals may have begun in a gap
    bool may_be_outdated = false;               ///< a later run may lie in a gap
    std::string earlier_removals;               ///< a note for the user about the run before; or empty
};

/// Complains, and returns the exit status, if the history does not have that state. Otherwise returns 0.
int plan_restore(node_connection& node, const history_request& asked, restore_plan& plan);

}  // namespace program
