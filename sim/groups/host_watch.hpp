// The checkers of one simulated host's disk. They outlive its processes.
#pragma once

#include <sim/groups/checkers/acknowledged_bytes.hpp>
#include <sim/groups/checkers/bounded_log.hpp>
#include <sim/groups/checkers/erased_groups.hpp>
#include <sim/groups/checkers/full_hosts.hpp>
#include <sim/groups/checkers/lone_failures.hpp>
#include <sim/tunables.hpp>

#include <lockstep/groups/host_directory.hpp>
#include <lockstep/groups/shared_parts.hpp>

#include <cstdint>
#include <map>
#include <string>

namespace lockstep::sim {

class host_watch {
public:
    using log_type = lockstep::detail::shared_parts<sim_runtime>::log_type;

    struct group_checkers {
        group_checkers(world& w, group_place place) : bytes(w, place), erasure(w, place) {}
        acknowledged_bytes bytes;
        erased_groups erasure;
    };

    host_watch(world& w, machine& m, const tunables& t, const fault_log& faults)
        : world_(w), machine_(m), space_(w, m.id(), t.hosts.log, t.policies.log.segment_size),
          room_(w, m.id(), faults) {}

    node_id id() const noexcept { return machine_.id(); }
    machine& box() const noexcept { return machine_; }
    group_checkers& of(group_id group) {
        return groups_.try_emplace(group, world_, group_place{machine_.id(), group}).first->second;
    }
    bounded_log& space() noexcept { return space_; }
    full_hosts& room() noexcept { return room_; }

    void give_room() {
        machine_.disk().set_capacity(machine_.options().disk.capacity_bytes);
        room_.enter(full_hosts::phase::roomy);
    }
    void log_replaced() {
        has_started_ = false;
        ++replacements_;
        for (auto& [group, checkers] : groups_) {
            checkers.bytes.replaced();
            checkers.erasure.replaced();
        }
    }
    std::uint64_t replacements() const noexcept { return replacements_; }
    /// Whether a start has succeeded with the present log.
    bool has_started() const noexcept { return has_started_; }

    disk_refusals refusals() const { return {machine_.disk().refused_for_room(), machine_.counts().failed_calls}; }
    /// Without the damaged segments, which are kept for the operator.
    std::uint64_t log_file_bytes() const {
        std::uint64_t bytes = 0;
        if (const inode_ptr log = machine_.disk().find(lockstep::detail::host_log_path(host_path) + "/wal"))
            for (const auto& [name, file] : log->entries)
                if (!name.starts_with("damaged-")) bytes += file->content.size();
        return bytes;
    }

    /// Also checks the groups that will not start.
    void host_started(const log_type& log) {
        has_started_ = true;
        for (auto& [group, checkers] : groups_) {
            const group_remains left = remains_of(group, log);
            checkers.erasure.check(left);
            if (!checkers.erasure.is_whole(left)) continue;
            const recovered_log found = log.describe(group);
            checkers.bytes.recovered(found);
            space_.set_base(group, found.base.index);
        }
    }

    void erased(group_id group, const log_type& log) {
        of(group).erasure.erasure_succeeded(remains_of(group, log));
        of(group).bytes.erased();
        space_.erased(group);
    }

private:
    group_remains remains_of(group_id group, const log_type& log) const {
        const auto exists = [&](const std::string& prefix) {
            const std::string name = prefix + std::to_string(group.value);
            return machine_.disk().find(lockstep::detail::groups_path(host_path) + "/" + name) != nullptr;
        };
        return {.directory = exists(""), .renamed_directory = exists("erased-"), .log = log.holds(group)};
    }

    world& world_;
    machine& machine_;
    bounded_log space_;
    full_hosts room_;
    bool has_started_ = false;
    std::uint64_t replacements_ = 0;
    std::map<group_id, group_checkers> groups_;
};

}  // namespace lockstep::sim
