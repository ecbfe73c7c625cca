// The checkers of one simulated host's disk. They outlive its processes.
#pragma once

#include <sim/core/tunables.hpp>
#include <sim/groups/checkers/acknowledged_bytes.hpp>
#include <sim/groups/checkers/bounded_log.hpp>
#include <sim/groups/checkers/erased_groups.hpp>
#include <sim/groups/checkers/full_hosts.hpp>
#include <sim/groups/checkers/lone_failures.hpp>

#include <lockstep/cluster/groups/host_directory.hpp>
#include <lockstep/cluster/groups/shared_parts.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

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
        : world_(w), machine_(m), faults_(faults), space_(w, m.id(), t.hosts.log, t.policies.log.segment_size),
          room_(w, m.id(), faults) {}

    node_id id() const noexcept { return machine_.id(); }
    machine& box() const noexcept { return machine_; }
    group_checkers& of(group_id group) {
        return groups_.try_emplace(group, world_, group_place{machine_.id(), group}).first->second;
    }
    bounded_log& space() noexcept { return space_; }
    full_hosts& room() noexcept { return room_; }

    void give_room() {
        if (room_.is(full_hosts::phase::roomy)) return;
        filled_until_ = world_.now();
        machine_.disk().set_capacity(machine_.options().disk.capacity_bytes);
        room_.enter(full_hosts::phase::roomy);
    }
    void log_damaged() noexcept { damaged_at_ = world_.now(); }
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

    void process_begins() noexcept { process_began_at_ = world_.now(); }
    /// The stops that the attendant cannot explain. A log that sees too little free space tries no write. A start may
    /// fail if a bit flips while it reads the log.
    bool explains_stop(const std::string& why) const {
        const auto says = [&](const std::string& words) { return why.contains(words); };
        if (says("cannot be opened") && says(error_code(errc::corrupt).message()))
            return damaged_at_ > process_began_at_;
        return was_full_since(process_began_at_) && says("cannot free enough room");
    }
    bool was_full_since(time_point time) const {
        return !room_.is(full_hosts::phase::roomy) || filled_until_ > time ||
               faults_.troubles(id(), time, {fault_kind::full});
    }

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
        if (keeps_damaged_segment())
            lone_failures::found_damage(world_, id(), damaged_at_ != time_point{} || replacements_ != 0);
        for (auto& [group, checkers] : groups_) {
            const group_remains left = remains_of(group, log);
            checkers.erasure.check(left);
            if (!checkers.erasure.is_whole(left)) continue;
            const recovered_log found = log.describe(group);
            checkers.bytes.recovered(found);
            space_.set_base(group, found.base.index);
        }
    }

    void listed(const std::vector<stored_group>& all) {
        for (auto& [group, checkers] : groups_) {
            const auto found = std::ranges::find(all, group, &stored_group::group);
            checkers.erasure.listed(found == all.end() ? std::nullopt : std::optional(found->member));
        }
    }
    void admitted(group_id group, const log_type& log) { of(group).erasure.admitted(remains_of(group, log)); }

    void erased(group_id group, const log_type& log) {
        group_remains left = remains_of(group, log);
        // A power failure would bring back a directory whose removal is not durable.
        const inode_ptr groups = machine_.disk().find(lockstep::detail::groups_path(host_path));
        left.renamed_directory |= !machine_.disk().is_durable_name(*groups, "erased-" + std::to_string(group.value));
        of(group).erasure.erasure_succeeded(left);
        of(group).bytes.erased();
        space_.erased(group);
    }

    /// The last one whose code has run. A fault with a cue can aim at it.
    group_id group_at_work = first_group;

private:
    bool keeps_damaged_segment() const {
        const inode_ptr log = machine_.disk().find(lockstep::detail::host_log_path(host_path) + "/wal");
        return log && std::ranges::any_of(log->entries, [](const auto& e) { return e.first.starts_with("damaged-"); });
    }

    group_remains remains_of(group_id group, const log_type& log) const {
        const auto exists = [&](const std::string& prefix) {
            const std::string name = prefix + std::to_string(group.value);
            return machine_.disk().find(lockstep::detail::groups_path(host_path) + "/" + name) != nullptr;
        };
        return {.directory = exists(""), .renamed_directory = exists("erased-"), .log = log.holds(group)};
    }

    world& world_;
    machine& machine_;
    const fault_log& faults_;
    bounded_log space_;
    full_hosts room_;
    time_point process_began_at_{};
    time_point filled_until_{};
    time_point damaged_at_{};
    bool has_started_ = false;
    std::uint64_t replacements_ = 0;
    std::map<group_id, group_checkers> groups_;
};

}  // namespace lockstep::sim
