// Leads the policies and the machine of one member to their checkers, and to the exception that a fault has planted.
#pragma once

#include <sim/groups/group_watch.hpp>
#include <sim/groups/host_watch.hpp>

#include <cstdint>
#include <optional>
#include <string>

namespace lockstep::sim {

enum class throw_site : std::uint8_t { apply, job, frame_callback, log_callback, snapshot };
inline constexpr std::uint64_t throw_site_count = 5;

/// A run destroys its checkers before its last processes, so no destructor may use them.
struct member_watch {
    world& w;
    group_place place;
    host_watch& host;
    group_watch& group;
    node_id id;
    time_point ballast_until{};
    lone_failures failures{w, place, host.refusals()};
    time_point began_at = w.now();
    std::optional<throw_site> throws_at{};

    host_watch::group_checkers& stored() const { return host.of(place.group); }
    void works() const noexcept { host.group_at_work = place.group; }
    void pass(throw_site site) const {
        works();
        if (throws_at == site) throw failures.planted();
    }
    void stopped(const std::string& why, bool is_leaving) {
        disk_refusals now = host.refusals();
        // A member does not begin to unpack a checkpoint that cannot fit.
        if (why.contains("/store/") && host.was_full_since(began_at)) ++now.for_room;
        failures.stopped(why, now, is_leaving, stored().bytes.is_damaged());
    }
};

}  // namespace lockstep::sim
