// Names nodes in messages for the operator.
#pragma once

#include <lockstep/base/ids.hpp>

#include <cstddef>
#include <string>

namespace lockstep {

inline std::string node_text(node_id node) { return "node " + std::to_string(node.value); }

/// Formats node ids for a message: "node 1", "nodes 1 and 2" or "nodes 1, 2 and 3".
template <class Nodes>
std::string nodes_text(const Nodes& nodes) {
    std::string text = nodes.size() == 1 ? "node" : "nodes";
    std::size_t named = 0;
    for (node_id node : nodes) {
        ++named;
        text += named == 1 ? " " : named == nodes.size() ? " and " : ", ";
        text += std::to_string(node.value);
    }
    return text;
}

}  // namespace lockstep
