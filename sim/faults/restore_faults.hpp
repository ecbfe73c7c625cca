// Restores a node's state, its users' files or both from a backup, as new inodes, and restarts the node.
#pragma once

#include <sim/checkers/state_files.hpp>
#include <sim/computer/machine.hpp>
#include <sim/disk/directory_copy.hpp>

#include <algorithm>
#include <chrono>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sim {

/// `image` is like `everything`, but the node cannot tell: its identity file keeps its birth time.
enum class restored : std::uint8_t { everything, state, files, image };

/// Lifetime: outlives the events of the world.
class restore_faults {
public:
    /// `root`: the absolute path of the replicated directory.
    restore_faults(world& w, std::string root) : world_(w), root_(std::move(root)) {}
    restore_faults(const restore_faults&) = delete;
    restore_faults& operator=(const restore_faults&) = delete;

    /// Optional. Called when a state is backed up. Its result is called before the node starts from that backup.
    std::function<std::function<void()>(node_id)> on_backup;
    /// Called before files or state are replaced. Returns false to postpone the restore.
    std::function<bool(machine&, restored)> on_restore;
    /// Optional. Called before the node starts on a restored state that it can recognise as a copy.
    std::function<void(machine&)> on_copy;
    /// Called after the node has been started on a restored state.
    std::function<void(machine&)> on_old_state;

    /// Takes a backup and restores it after `age`. No restore happens at or after `end`.
    void back_up(machine& m, restored what, duration age, time_point end, std::uint64_t& count) {
        const inode_ptr root = m.disk().find(root_);
        const inode_ptr state = m.disk().find(m.options().state);
        if (!root || !state || state->entries.empty()) return;
        auto copy = std::make_shared<backup>();
        copy->what = what == restored::image ? restored::everything : what;
        if (const inode_ptr identity = identity_of(m); identity && what == restored::image)
            copy->identity_birth_ns = identity->birth_ns;
        if (what != restored::state) copy->files = copy_of(*root, control_name);
        if (what != restored::files) copy->state = copy_of(*state);
        if (what != restored::files && on_backup) copy->on_return = on_backup(m.id());
        // Wait at least two timestamp ticks. A copy with its original's birth time could not be recognised as a copy.
        const duration older = std::max(age, 2 * duration(m.options().disk.clock_grain_ns));
        later(m, older, [this, copy, end, &count](machine& x) { stop(x, copy, end, count); });
    }
    bool was_rolled_back(node_id id) const { return rolled_back_.contains(id); }
    /// The disk ids of the images that each machine was rolled back to.
    const std::map<node_id, std::set<disk_id>>& rolled_back_disks() const noexcept { return rolled_back_; }
    /// Lets the next start recognise the state as a copy.
    static void reveal_copy(machine& m) {
        if (const inode_ptr identity = identity_of(m)) ++identity->birth_ns;
    }

private:
    struct backup {
        restored what = restored::everything;
        copied_thing files, state;
        std::optional<std::int64_t> identity_birth_ns;
        std::function<void()> on_return;
    };

    static inode_ptr identity_of(machine& m) { return m.disk().find(m.options().state + "/identity"); }

    template <class F>
    void later(machine& m, duration delay, F f) {
        world_.after(delay, trace_kind::fault, nullptr, m.id().value, [&m, f] { f(m); });
    }

    void stop(machine& m, const std::shared_ptr<backup>& copy, time_point end, std::uint64_t& count) {
        if (world_.now() >= end) return;
        m.crash(crash_kind::process);
        if (!m.is_down() || !on_restore(m, copy->what))
            return later(m, std::chrono::milliseconds(50),
                         [this, copy, end, &count](machine& x) { stop(x, copy, end, count); });
        // Lift the capacity limit. A full disk would truncate restored files, which the node would treat as edits.
        const std::uint64_t capacity = m.disk().capacity();
        m.disk().set_capacity(std::numeric_limits<std::uint64_t>::max());
        if (copy->what != restored::files) {
            m.wipe(m.options().state);
            fill(m, m.options().state, copy->state);
            if (copy->identity_birth_ns) identity_of(m)->birth_ns = *copy->identity_birth_ns;
        }
        if (copy->what != restored::state) {
            empty_files(m);
            fill(m, root_, copy->files);
        }
        m.disk().set_capacity(capacity);
        if (const auto identity = identity_on(m.disk(), m.options().state); identity && copy->identity_birth_ns)
            rolled_back_[m.id()].insert(identity->disk);
        if (copy->on_return) copy->on_return();
        if (copy->what != restored::files && !copy->identity_birth_ns && on_copy) on_copy(m);
        ++count;
        m.start();
        if (copy->what != restored::files && on_old_state) on_old_state(m);
    }

    static void fill(machine& m, const std::string& path, const copied_thing& copy) {
        const auto directory = m.disk().open_directory(sim_disk::user, path);
        if (!directory) return;
        put_back(m.disk(), *directory, copy);
        m.disk().close(*directory);
    }

    /// Removes everything in the root except the node's control directory.
    void empty_files(machine& m) {
        const auto root = m.disk().open_directory(sim_disk::user, root_);
        if (!root) return;
        for (const directory_item& item : m.disk().list(*root).value()) {
            if (item.name == control_name) continue;
            if (const auto below = m.disk().open_directory_at(sim_disk::user, *root, item.name)) {
                empty_directory(m.disk(), *below);
                m.disk().close(*below);
                (void)m.disk().remove_directory(*root, item.name);
            } else {
                (void)m.disk().remove_file(*root, item.name);
            }
        }
        m.disk().close(*root);
    }

    static constexpr std::string_view control_name = ".lockstep";

    world& world_;
    std::string root_;
    std::map<node_id, std::set<disk_id>> rolled_back_;
};

}  // namespace lockstep::sim
