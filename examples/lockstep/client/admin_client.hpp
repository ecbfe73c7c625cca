// Sends one request to a running node, through its Unix socket or its admin port.
#pragma once

#include "../commands.hpp"
#include "local_node.hpp"

#include <boost/json/object.hpp>

#include <chrono>
#include <string>

namespace program {

struct answer {
    std::string problem;       ///< why there is no answer, in one line; empty if there is one
    bool is_hopeless = false;  ///< the problem remains even if a node is just starting
    unsigned status = 0;
    std::string text;
    boost::json::object body;  ///< `text`, if it is a JSON object
};

/// Uses a connection of its own. Gives up after `limit`.
answer post(const node_target& node, const std::string& target, std::chrono::steady_clock::duration limit,
            std::string body = {});
/// Anything but a node's status is a `problem`.
answer ask_status(const node_target& node);
/// Like ask_status(), but asks again for up to a second while edits are in transit. They usually arrive by then.
answer ask_settled_status(const node_target& node);

/// The directory that the node says it replicates. Empty if it does not answer.
std::string ask_directory(const local_node& node);

/// The message for an error of connect_to_node(), or of a request.
std::string unreachable_text(const local_node& node, const lockstep::error_code& why);
std::string unexpected_answer_text(const node_target& node, const answer& got);

void wait_for(std::chrono::steady_clock::duration time);

}  // namespace program
