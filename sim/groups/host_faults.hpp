// Wipes, restores, copies, damages and fills the directory of a simulated host. A loss waits until all groups can bear
// it. Nothing begins after the end of the faults.
#pragma once

#include <sim/disk/directory_copy.hpp>
#include <sim/faults/fault_plan.hpp>
#include <sim/groups/damage_finder.hpp>
#include <sim/groups/group_planner.hpp>
#include <sim/groups/host_watch.hpp>
#include <sim/groups/stored_records.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <limits>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class host_faults {
public:
    host_faults(world& w, fault_plan& faults, group_planner& planner) : world_(w), faults_(faults), planner_(planner) {}

    void carry_out(const fault& f, host_watch& host) {
        const auto amount = static_cast<std::uint64_t>(f.by);
        switch (f.kind) {
            case fault_kind::wipe_host: return restore(f.kind, host, {});
            case fault_kind::restore_host: return back_up(host, amount == 1, f.lasts);
            case fault_kind::copy_host: return copy(host);
            case fault_kind::damage_host: return damage(host, amount);
            case fault_kind::fill_host: return fill(host, amount, f.lasts);
            default: return;
        }
    }
    /// Call before a running host reads these slots of its log. A waiting fault hits one of their needed records.
    void before_read(host_watch& host, damage_finder reader, log_index from, log_index to) {
        const auto waiting = std::ranges::find_if(
            waiting_, [&](const waiting_damage& d) { return d.host == host.id() && awaited_reader(d.pick) == reader; });
        if (waiting == waiting_.end() || world_.now() >= faults_.end()) return;
        if (restores_ != 0) return;  // damage would hold them up for good
        auto records = stored_records(host.box().disk());
        std::erase_if(records,
                      [&](const stored_record& r) { return r.slot < from || r.slot > to || !may_lose(host, r); });
        if (records.empty()) return;
        random_generator random(mix64(waiting->pick));
        waiting_.erase(waiting);
        flip_bit(host, records[random.below(records.size())], random);
    }

    /// The faults that have taken effect.
    const fault_counts& counts() const noexcept { return counts_; }

private:
    using room = full_hosts::phase;
    using condition = std::function<bool()>;
    using action = std::function<void()>;

    static constexpr duration look_every = std::chrono::milliseconds(50);
    static constexpr duration cleaning_time = std::chrono::milliseconds(500);

    struct backup {
        bool is_only_log = false;
        copied_thing files{};
        saved_members members{};
        std::uint64_t replacements = 0;  ///< of the log, before this backup
    };

    struct waiting_damage {
        node_id host;
        std::uint64_t pick = 0;
    };

    static std::string path_of(bool is_only_log) {
        return is_only_log ? lockstep::detail::host_log_path(host_path) : host_path;
    }

    void count(fault_kind kind) { ++counts_[static_cast<std::size_t>(kind)]; }
    void later(duration delay, const action& act) {
        if (world_.now() + delay < faults_.end()) world_.after(delay, trace_kind::fault, nullptr, 0, act);
    }
    void once(const condition& holds, const action& act) {
        if (holds()) act();
        else later(look_every, [=, this] { once(holds, act); });
    }
    /// Restarts the host around `act`.
    void while_down(host_watch& host, const condition& holds, const action& act) {
        once([&host, holds] { return host.has_started() && holds(); },
             [=, this, &host] {
                 host.box().crash(crash_kind::process);
                 later(duration(1), [=, this, &host] {
                     if (host.box().is_down() && holds()) act();
                     else while_down(host, holds, act);
                     host.box().start();
                 });
             });
    }

    // --- backups and copies ------------------------------------------------------------------------------------------

    static void replace_files(machine& m, const std::string& path, const copied_thing& files) {
        sim_disk& disk = m.disk();
        const std::uint64_t capacity = disk.capacity();
        disk.set_capacity(std::numeric_limits<std::uint64_t>::max());
        m.wipe(path);
        const auto directory = disk.open_directory(sim_disk::user, path).value();
        put_back(disk, directory, files);
        disk.close(directory);
        disk.set_capacity(capacity);
        mark_as_younger(*disk.find(path));
    }
    /// The clock of the disk may not have ticked since the original was written.
    static void mark_as_younger(disk_inode& inode) {
        ++inode.birth_ns;
        for (const auto& [name, below] : inode.entries) mark_as_younger(*below);
    }

    void back_up(host_watch& host, bool is_only_log, duration age) {
        ++restores_;
        while_down(
            host, [this, &host] { return planner_.is_sound(host.id()); },
            [=, this, &host] {
                const backup made{is_only_log, copy_of(*host.box().disk().find(path_of(is_only_log))),
                                  planner_.members_on(host.id()), host.replacements()};
                later(age, [this, &host, made] { restore(fault_kind::restore_host, host, made); });
            });
    }
    void restore(fault_kind kind, host_watch& host, const backup& from) {
        const auto is_due = [this, &host] { return host.room().is(room::roomy) && planner_.can_spare(host.id()); };
        while_down(host, is_due, [=, this, &host] {
            count(kind);
            if (kind == fault_kind::restore_host) --restores_;
            replace_files(host.box(), path_of(from.is_only_log), from.files);
            // The directories of the groups do not descend from a log that was saved before another restore.
            const bool fits = !from.is_only_log || from.replacements == host.replacements();
            host.log_replaced();
            planner_.restored(host.id(), fits ? from.members : saved_members{}, from.is_only_log);
        });
    }
    void copy(host_watch& host) {
        while_down(
            host, [this, &host] { return planner_.is_sound(host.id()); },
            [this, &host] {
                count(fault_kind::copy_host);
                copied_thing files = copy_of(*host.box().disk().find(host_path));
                // `state_moved` acts once, so the operator has started each group without it since its last move.
                if (files.entries.contains("groups"))
                    for (auto& [name, group] : files.entries.at("groups").entries) group.entries.erase("moved");
                replace_files(host.box(), host_path, files);
                planner_.copied(host.id());
            });
    }

    // --- damage ------------------------------------------------------------------------------------------------------

    /// Unless it waits for a reader, an even `pick` hits a record that nobody needs, and an odd one a needed record.
    /// Every second odd one hits the newest record of a group, and restarts the host before the group writes another.
    void damage(host_watch& host, std::uint64_t pick) {
        if (waits_for_reader(pick)) return waiting_.push_back({host.id(), pick});
        const bool hits_needed = pick % 2 == 1;
        const bool hits_newest = pick % 4 == 3;
        auto records = stored_records(host.box().disk());
        std::erase_if(records, [&](const stored_record& r) { return hits_needed ? !may_lose(host, r) : r.is_needed; });
        if (records.empty()) return later(look_every, [this, &host, pick] { damage(host, pick); });
        random_generator random(mix64(pick));
        const stored_record& drawn = records[random.below(records.size())];
        flip_bit(host, hits_newest ? newest_record(records, drawn.group) : drawn, random);
        if (hits_newest && host.box().running()) host.box().crash_loop(1, duration(1), crash_kind::process);
    }
    /// Whether the record is needed, and its group can bear the loss.
    bool may_lose(const host_watch& host, const stored_record& r) const {
        return r.is_needed && planner_.can_spare(group_place{host.id(), r.group});
    }
    void flip_bit(host_watch& host, const stored_record& hit, random_generator& random) {
        const std::uint64_t offset = hit.offset + random.below(hit.bytes);
        hit.file->altered[offset] = std::byte{1} << random.below(8);
        count(fault_kind::damage_host);
        host.log_damaged();
        if (!hit.is_needed) return;
        host.of(hit.group).bytes.damage().add(hit.head.last + 1 - hit.entries, hit.head.last, world_.now());
        planner_.damaged({host.id(), hit.group});
    }

    // --- a full disk -------------------------------------------------------------------------------------------------

    void fill(host_watch& host, std::uint64_t bytes_left, duration lasts) {
        once([&host] { return host.has_started() && host.room().is(room::roomy); },
             [=, this, &host] {
                 count(fault_kind::fill_host);
                 host.box().disk().set_capacity(host.box().disk().used_bytes() + bytes_left);
                 host.room().enter(room::full);
                 later(lasts, [this, &host] { while_down(host, [] { return true; }, [this, &host] { clear(host); }); });
             });
    }
    void clear(host_watch& host) {
        host.room().enter(room::clearing);
        for (const auto& [group, plan] : planner_.all())
            if (group != first_group && plan.seats.contains(host.id())) planner_.dissolve(group, cleaning_time);
        const auto is_erased = [this, &host] {
            return std::ranges::none_of(planner_.all(),
                                        [&](const auto& g) { return g.second.to_erase.contains(host.id()); });
        };
        once(is_erased, [this, &host] { later(cleaning_time, [&host] { host.give_room(); }); });
    }

    world& world_;
    fault_plan& faults_;
    group_planner& planner_;
    fault_counts counts_{};
    std::vector<waiting_damage> waiting_;
    std::uint64_t restores_ = 0;  ///< begun, and not carried out yet
};

}  // namespace lockstep::sim
