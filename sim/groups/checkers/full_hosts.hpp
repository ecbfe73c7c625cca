// Checks that freeing room needs no room. A host whose disk has run full starts. While none of its members runs, it
// erases groups and cleans its log without a stop.
// Source: docs/groups.md.
#pragma once

#include <sim/faults/fault_log.hpp>

#include <lockstep/base/errc.hpp>

#include <cstdint>
#include <string>

namespace lockstep::sim {

/// One host, across all restarts.
class full_hosts {
public:
    enum class phase : std::uint8_t {
        roomy,
        full,      ///< the disk keeps its size, and the members go on writing
        clearing,  ///< the operator starts no member, and erases groups
    };

    full_hosts(world& w, node_id host, const fault_log& faults) : world_(w), host_(host), faults_(faults) {}

    void enter(phase next) noexcept {
        if (next == phase::full) filled_at_ = world_.now();
        phase_ = next;
    }
    bool is(phase asked) const noexcept { return phase_ == asked; }

    void start_ended(error_code error) {
        if (!is(phase::roomy)) judge(error, "does not start");
    }
    void erasure_ended(error_code error) {
        if (is(phase::clearing)) judge(error, "cannot erase a group");
    }
    void stopped(error_code error) {
        if (is(phase::clearing)) judge(error, "stops while it makes room");
    }

private:
    void judge(error_code error, const std::string& what) {
        // That fault takes the room that the host has freed.
        if (faults_.troubles(host_, filled_at_, {fault_kind::full})) return;
        world_.judged(checker_id::full_hosts);
        if (error == errc::no_space)
            world_.fail(exit_class::liveness, "host " + std::to_string(host_.value) + " is full, and " + what);
    }

    world& world_;
    node_id host_;
    const fault_log& faults_;
    phase phase_ = phase::roomy;
    time_point filled_at_{};
};

}  // namespace lockstep::sim
