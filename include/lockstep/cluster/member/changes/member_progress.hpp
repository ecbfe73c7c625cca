// How far the members have come, as their leader sees it. Plain values.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/cluster/codec/member_messages.hpp>

#include <algorithm>
#include <map>
#include <optional>
#include <string>

namespace lockstep {

/// What the leader knows of a member. The default describes one that does not answer.
struct member_progress {
    bool answers = false;
    disk_id disk{};
    std::string address{};      ///< where the member says that it can be reached; empty if it has not said
    bool follows = false;       ///< its log is at most moments behind the leader's
    readiness_report report{};  ///< for the present configuration
    bool stored = false;        ///< the entry of the present configuration is on its disk
    std::optional<member_standing> standing{};  ///< empty for a member that has not reported it
    duration silent_for{};                      ///< set for a reader that does not answer

    bool disk_hangs() const { return standing && standing->disk_hangs; }
};
using progress_map = std::map<node_id, member_progress>;

/// Whether a member with this standing is connected to `peer`. That is assumed of one that sends no reports.
inline bool reaches(const std::optional<member_standing>& standing, node_id peer) {
    return !standing || std::ranges::contains(standing->linked, peer);
}

}  // namespace lockstep
