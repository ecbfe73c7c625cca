// How far the members have come, as their leader sees it. Plain values.
#pragma once

#include <lockstep/codec/member_messages.hpp>

#include <map>
#include <string>

namespace lockstep {

/// What the leader knows of a member. The default describes one that does not answer.
struct member_progress {
    bool answers = false;
    disk_id disk{};
    std::string address{};      ///< where the member says that it can be reached; empty if it has not said
    bool follows = false;       ///< its log is at most moments behind the leader's
    readiness_report report{};  ///< for the present configuration
};
using progress_map = std::map<node_id, member_progress>;

}  // namespace lockstep
