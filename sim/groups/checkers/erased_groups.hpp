// Checks that an erased group stays erased, and that an interrupted erasure removes all of a group or nothing.
// The host lists exactly the stored groups, and starts none that is half erased.
// Source: docs/internals/formats/hosts.md.
#pragma once

#include <sim/core/world.hpp>
#include <sim/groups/group_place.hpp>

#include <cstdint>
#include <optional>
#include <string>

namespace lockstep::sim {

/// The parts of a group that a host stores.
struct group_remains {
    bool directory = false;
    bool renamed_directory = false;
    bool log = false;
};

/// One group on one host, across all restarts.
class erased_groups {
public:
    erased_groups(world& w, group_place place) : world_(w), place_(place) {}

    void member_starts() noexcept { phase_ = phase::stored; }
    /// An operator has replaced the log. Any parts may be there, until the next erasure has succeeded.
    void replaced() noexcept {
        phase_ = phase::replaced;
        has_log_ = false;
    }
    void write_acknowledged() noexcept {
        has_log_ = true;
        is_log_destroyed_ = false;
    }
    /// The host has started, and damage has left no record of the group. That lasts until the group writes again.
    // Excuse: "Damage to the log of a host can cost a group all its records there."
    void log_destroyed() noexcept { is_log_destroyed_ = true; }
    void erasure_begins() noexcept {
        if (phase_ == phase::stored) phase_ = phase::erasing;
    }
    void erasure_succeeded(const group_remains& left) {
        phase_ = phase::erased;
        has_log_ = false;
        check(left);
    }

    /// Call when the host has started.
    void check(const group_remains& left) {
        if (phase_ == phase::stored || phase_ == phase::replaced) return;
        world_.judged(checker_id::erased_groups);
        if (phase_ == phase::erased && left.log) wrong("was erased, but is in the log");
        if (phase_ == phase::erased && (left.directory || left.renamed_directory)) wrong("was erased, but has files");
        if (has_log_ && !is_log_destroyed_ && left.directory && !left.log)
            wrong("has lost its log, but kept its directory");
        if (left.log && !left.directory && !left.renamed_directory) wrong("has lost its directory, but kept its log");
    }
    /// The host would let a member start. Its next start would complete an erasure, and so take that member's log.
    void admitted(const group_remains& left) {
        if (left.renamed_directory) wrong("is half erased, but may start");
    }
    /// `member` is empty if the host has not listed the group.
    void listed(std::optional<node_id> member) {
        if (phase_ == phase::erased && member) wrong("was erased, but is listed");
        if (phase_ == phase::stored && has_log_ && member.value_or(no_node) == no_node)
            wrong("is stored, but its member is not listed");
    }
    /// Whether the host must still have all that the group has written.
    bool is_whole(const group_remains& left) const noexcept { return phase_ == phase::stored || left.directory; }

private:
    enum class phase : std::uint8_t { stored, erasing, erased, replaced };

    void wrong(const std::string& what) { world_.fail(exit_class::correctness, place_.name() + " " + what); }

    world& world_;
    group_place place_;
    phase phase_ = phase::stored;
    bool has_log_ = false;
    bool is_log_destroyed_ = false;
};

}  // namespace lockstep::sim
