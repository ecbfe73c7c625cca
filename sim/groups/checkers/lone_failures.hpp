// Checks that a failed neighbour stops nobody. A member may stop only for its own exception, for its removal, for damage
// to its own records, or for a call that its disk has refused while it ran.
#pragma once

#include <sim/core/world.hpp>
#include <sim/disk/fs_call.hpp>
#include <sim/groups/group_place.hpp>

#include <lockstep/base/errc.hpp>

#include <cstdint>
#include <stdexcept>
#include <string>

namespace lockstep::sim {

inline constexpr const char* removal_words = "was removed from the cluster";

/// The calls that faults have made fail on one disk.
struct disk_refusals {
    std::uint64_t for_room = 0;
    std::uint64_t for_io = 0;
};

/// One run of one member.
class lone_failures {
public:
    lone_failures(world& w, group_place place, disk_refusals before) : world_(w), place_(place), before_(before) {}

    /// The exception that a fault makes this member throw.
    std::runtime_error planted() const { return std::runtime_error("planted in " + place_.name()); }

    void stopped(const std::string& why, disk_refusals now, bool is_leaving, bool is_damaged = false) {
        const auto says = [&](const std::string& words) { return why.contains(words); };
        world_.judged(checker_id::lone_failures);
        if (says(planted().what())) return;
        if (is_leaving && says(removal_words)) return;
        if (is_damaged && says(error_code(errc::corrupt).message())) return;
        if (now.for_room != before_.for_room && says(error_code(errc::no_space).message())) return;
        if (now.for_io != before_.for_io && names_call_error(why)) return;
        world_.fail(exit_class::correctness, place_.name() + " stopped: " + why);
    }

    /// No fault of a host takes a durable commit from a machine on disk.
    void warned(const std::string& what) {
        if (what.contains("has lost the entries after"))
            world_.fail(exit_class::correctness, place_.name() + ": " + what);
    }

    /// Call when a host has found damage in its log. `was_hit`: a fault has damaged or replaced that part of it.
    static void found_damage(world& w, node_id host, bool was_hit) {
        if (!was_hit)
            w.fail(exit_class::correctness,
                   "host " + std::to_string(host.value) + " finds damage in its log that no fault has done");
    }

private:
    world& world_;
    group_place place_;
    disk_refusals before_;
};

}  // namespace lockstep::sim
