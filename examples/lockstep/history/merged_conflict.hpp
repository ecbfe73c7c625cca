// Reads a conflict copy, its original and their common base from a node, and merges them. Changes no file.
#pragma once

#include "history_client.hpp"

#include <string>

namespace program {

struct merged_conflict {
    std::string original_path;
    past_listing original, copy;  ///< the versions that were merged, both of one index
    std::string text;
};

/// `original` is the path that the copy's name stands for. If that is free because the file was moved, the merge follows
/// the file. Complains, and returns the exit status, if the versions cannot be merged. Otherwise returns 0.
int merge_versions(node_connection& node, const std::string& copy, const std::string& original,
                   merged_conflict& merged);

}  // namespace program
