// What folder_node::why() says about a path.
#pragma once

#include <lockstep/folder/history/record.hpp>
#include <lockstep/folder/mirror/local/path_state.hpp>

#include <optional>
#include <string>
#include <vector>

namespace lockstep {

struct path_explanation {
    std::string path{};
    path_state state = path_state::unknown;
    std::string reason{};                       ///< for a person
    std::optional<folder::ignore_rule> rule{};  ///< set if the state is `ignored`
    std::optional<history::record> last{};      ///< the newest record at or below the path, if this node has one
    std::vector<node_id> behind{};              ///< the nodes that are not known to have the newest version
};

}  // namespace lockstep
