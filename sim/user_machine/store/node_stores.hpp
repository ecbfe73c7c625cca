// Gives the simulated nodes their machines on disk. Each machine works in a real directory, and a durable commit leaves
// a checkpoint of it that stand_in_files name. An opening gets:
//
//   after the end of a process             the real directory, as the machine has left it without a commit
//   after a power failure, or an install   the checkpoint that the simulated directory names
//
// Checks that a node opens only whole files, and misses no commit that it has relied on unless a fault has taken it.
#pragma once

#include <sim/disk/directory_copy.hpp>
#include <sim/faults/fault_plan.hpp>
#include <sim/user_machine/store/same_store.hpp>
#include <sim/user_machine/store/stand_in_files.hpp>
#include <sim/user_machine/watched_machine.hpp>

#include <lockstep/cluster/machine/store_directory.hpp>

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class node_stores final : public onlooker {
public:
    node_stores(world& w, same_machine& same, call_promises& promises)
        : onlooker(w), same_(same), promises_(promises), stores_(same), random_(w.fork("stores")) {
        images_.push_back({});  // that of a new machine
    }

    /// Throws if the run has failed, or the process has ended.
    std::unique_ptr<any_machine> open(machine& m, const machine_kind& kind, const std::string& directory) {
        const inode_ptr inode = m.disk().find(directory);
        if (!m.running() || !inode) throw std::runtime_error(directory + " is gone");
        const stand_in_files stand_in(m.system()->file_system, directory);
        real_store& real = real_stores_[{m.id(), inode->serial}];
        const bool is_left = real.files && real.power_losses == m.disk().power_losses();
        if (!is_left) real = {std::make_shared<store_files>(image_in(m, stand_in)), m.disk().power_losses()};
        machine_copy copy = stores_.open("node " + std::to_string(m.id().value), kind, real.files,
                                         is_left ? causes::after_crash : causes::from_checkpoint);
        if (world_.failed()) throw std::runtime_error("the run has failed");
        return std::make_unique<watched_store>(*this, m, std::move(copy), stand_in);
    }

    /// Call when a node reports that its machine is older than its snapshot.
    void misses_commit(node_id id) {
        if (!robbed_.contains(id)) wrong(id, "has relied on a commit of its machine that was not durable");
    }

    /// The fault `lose_store`. Returns whether it is under way.
    bool lose(const fault& f, machine& m, fault_plan& plan) {
        const std::string path = f.by == 2 ? m.options().state + "/chunks" : path_of(m);
        const inode_ptr store = m.disk().find(path);
        if (!store || !plan.disks().may_damage(m)) return false;
        const copied_thing backup = f.by == 1 ? copy_of(*store) : copied_thing();
        const std::uint64_t of = store->serial;
        world_.after(f.lasts, trace_kind::fault, nullptr, m.id().value, [this, &m, &plan, path, backup, of] {
            if (world_.now() + down_time >= plan.end()) return;
            m.crash(crash_kind::process);
            world_.after(down_time, trace_kind::fault, nullptr, m.id().value, [this, &m, path, backup, of] {
                replace(m, path, of, backup);
                m.start();
            });
        });
        return true;
    }

    /// Removes the machine of a node that has not opened it. Returns false if the cluster cannot spare it.
    bool remove(machine& m, fault_plan& plan) {
        if (!m.disk().find(path_of(m)) || !plan.disks().may_damage(m)) return false;
        put_in_place(m, path_of(m), {});
        return true;
    }

private:
    static constexpr duration down_time = std::chrono::milliseconds(1);
    /// A commit that need not be durable may become so, even before the log is.
    static constexpr std::uint64_t written_back_one_in = 3;

    struct real_store {
        std::shared_ptr<store_files> files;
        std::uint64_t power_losses = 0;  ///< of the node's disk when the files were made
    };

    class watched_store final : public watched_machine {
    public:
        watched_store(node_stores& all, machine& m, machine_copy copy, stand_in_files stand_in)
            : watched_machine(all.world_, all.same_, all.promises_, m.id(), std::move(copy)), all_(all),
              fs_(m.system()->file_system), stand_in_(std::move(stand_in)) {}

        void apply(const apply_context& at, const shared_bytes& command, std::uint32_t version,
                   byte_sink& answer) override {
            stand_in_.touch();
            watched_machine::apply(at, command, version, answer);
        }
        shared_bytes bookmark() const override { return copy().files->commits.back().bookmark; }
        void commit(const shared_bytes& bookmark, bool durable) override {
            stand_in_.touch();
            const bool lasts = durable || all_.random_.one_in(written_back_one_in);
            all_.stores_.commit(copy(), bookmark, lasts);
            if (!lasts) return;
            all_.images_.push_back(all_.stores_.checkpoint(copy())());
            image_ = all_.images_.size() - 1;
            stand_in_.commit(image_);
        }
        checkpoint_rest checkpoint(const std::string& directory) const override {
            const stand_in_files to(fs_, directory);
            to.begin_checkpoint(image_);
            return [to](const stop_flag&) { to.finish_checkpoint(); };
        }

    private:
        node_stores& all_;
        sim_file_system& fs_;
        stand_in_files stand_in_;
        std::uint64_t image_ = 0;  ///< of the last durable commit
    };

    static std::string path_of(machine& m) { return m.options().state + "/" + std::string(store_directory_name); }

    const store_image& image_in(machine& m, const stand_in_files& stand_in) {
        const auto number = stand_in.read(m.disk());
        world_.judged(checker_id::node_stores);
        if (!number) wrong(m.id(), "opens its machine in a directory whose files are not whole");
        return images_.at(number.value_or(0));
    }

    /// Does nothing if the node has started or was wiped meanwhile, or if the backup might not fit.
    void replace(machine& m, const std::string& path, std::uint64_t serial, const copied_thing& backup) {
        const inode_ptr store = m.disk().find(path);
        const bool has_room = m.disk().capacity() == m.options().disk.capacity_bytes;
        if (!m.is_down() || !store || store->serial != serial || !has_room) return;
        put_in_place(m, path, backup);
    }
    void put_in_place(machine& m, const std::string& path, const copied_thing& backup) {
        const sim_disk::fd directory = m.disk().open_directory(sim_disk::user, path).value();
        empty_directory(m.disk(), directory);
        put_back(m.disk(), directory, backup);
        m.disk().close(directory);
        robbed_.insert(m.id());
    }

    same_machine& same_;
    call_promises& promises_;
    same_store stores_;
    random_generator random_;
    std::deque<store_image> images_;                                       ///< by number
    std::map<std::pair<node_id, std::uint64_t>, real_store> real_stores_;  ///< by the inode of the simulated directory
    std::set<node_id> robbed_;
};

}  // namespace lockstep::sim
