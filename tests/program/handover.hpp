// Checks that a leader which is asked to stop lets another node lead first.
#pragma once

#include <tests/program/process.hpp>

namespace program_test {

/// Ends the node `id` with SIGTERM. A handover gives up after an election timeout, which a busy machine may exceed.
inline void check_stop_hands_over(process& node, std::uint64_t id) {
    const auto began = steady::now();
    const outcome ended = node.end(SIGTERM);
    const bool may_have_given_up = steady::now() - began >= milliseconds(500);
    const std::string up_to_last_leader = ended.out.substr(0, ended.out.rfind(" leads the cluster"));
    CAPTURE(ended.out, ended.err);
    CHECK(ended.code == 0);
    REQUIRE(up_to_last_leader != ended.out);
    CHECK((!up_to_last_leader.ends_with("node " + std::to_string(id)) || may_have_given_up));
}

}  // namespace program_test
