// Names one group on one simulated host.
#pragma once

#include <lockstep/base/ids.hpp>

#include <compare>
#include <string>

namespace lockstep::sim {

/// The group that traces, cues and expectations refer to. Each host runs a member with its own id. The others are
/// *neighbours*.
inline constexpr group_id first_group{1};
inline constexpr const char* host_path = "/data/host";

struct group_place {
    node_id host;
    group_id group;
    friend auto operator<=>(const group_place&, const group_place&) = default;

    std::string name() const {
        return "group " + std::to_string(group.value) + " on host " + std::to_string(host.value);
    }
};

}  // namespace lockstep::sim
