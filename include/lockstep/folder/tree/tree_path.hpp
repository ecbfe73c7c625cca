// The paths that a user may ask about: the root, which is "", and everything that a tree can hold.
#pragma once

#include <lockstep/folder/tree/path.hpp>

namespace lockstep::folder {

/// Has no limit of length, since the path of a conflict copy can be longer than a command may name.
inline bool is_tree_path(std::string_view path) {
    if (is_reserved(path) || path.ends_with('/')) return false;
    for (; !path.empty(); path = split_first(path).second)
        if (!valid_name(split_first(path).first)) return false;
    return true;
}

}  // namespace lockstep::folder
