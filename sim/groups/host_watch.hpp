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
#include <lockstep/storage/wal_format.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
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
    void log_damaged() {
        damaged_at_ = world_.now();
        last_hit_segment_ = std::max(last_hit_segment_, newest_segment(""));
    }
    void damage_noticed() {
        for (auto& [group, checkers] : groups_) checkers.bytes.damage().noticed();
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
        if (!has_started_ && replacements_ != 0) last_hit_segment_ = std::max(newest_segment(""), newest_damaged());
        has_started_ = true;
        if (newest_damaged() != 0) lone_failures::found_damage(world_, id(), newest_damaged() <= last_hit_segment_);
        for (auto& [group, checkers] : groups_) {
            checkers.bytes.damage().recovered(process_began_at_);
            const group_remains left = remains_of(group, log);
            if (checkers.bytes.is_damaged() && !left.log) checkers.erasure.log_destroyed();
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
    /// Set while a member's call reads the log.
    std::optional<group_id> group_that_reads;

private:
    /// The highest number of a segment whose name has this prefix, or 0.
    std::uint64_t newest_segment(std::string_view prefix) const {
        std::uint64_t newest = 0;
        if (const inode_ptr log = machine_.disk().find(lockstep::detail::host_log_path(host_path) + "/wal"))
            for (const auto& [name, file] : log->entries)
                if (name.starts_with(prefix))
                    newest = std::max(newest, storage::wal_format::sequence_of(name.substr(prefix.size())).value_or(0));
        return newest;
    }
    std::uint64_t newest_damaged() const { return newest_segment("damaged-"); }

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
    std::uint64_t last_hit_segment_ = 0;  ///< no fault has touched a later one
    std::map<group_id, group_checkers> groups_;
};

}  // namespace lockstep::sim
