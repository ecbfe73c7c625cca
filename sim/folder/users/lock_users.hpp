// All users of the lock in one run, with their checker.
#pragma once

#include <sim/core/scenario.hpp>
#include <sim/folder/users/lock_user.hpp>

#include <lockstep/folder/tree/command.hpp>

#include <algorithm>
#include <list>

namespace lockstep::sim {

/// Lifetime: all arguments outlive it, and it outlives the events of the world.
class lock_users {
public:
    lock_users(world& w, const scenario& what, lock_site site)
        : world_(w), what_(what), site_(std::move(site)), holds_(w) {}

    void start(const std::vector<std::unique_ptr<machine>>& machines, edit_history& history, const std::string& root) {
        for (std::uint64_t number = 0; number < what_.tuned.lock_users; ++number) {
            machine& m = *machines[number % machines.size()];
            users_.emplace_back(world_, m, site_, holds_, counter_file(m.disk(), history, root), number);
            const tunables& t = what_.tuned;
            if (t.barrier_paths && number % 2 == 0) users_.back().name_path();
            if (t.lock_work == duration::zero()) continue;
            const time_point start(t.lock_start + std::chrono::seconds(number));
            users_.back().plan({start, t.lock_work, t.lock_ttl, number == 0 ? duration::zero() : duration::max()});
        }
    }
    /// Call with each command of a node that a fault may have given an old counter.
    void edited_without_lock(log_index index, const folder::command& command, const edit_history& history) {
        if (command.path == counter_file::name()) holds_.overwritten(index, as_text(history.bytes_of(command.hash)));
    }
    void calm() {
        for (lock_user& user : users_) user.take_last_turn();
    }

    bool is_done(node_id node) const {
        return std::ranges::all_of(users_, [node](const lock_user& u) { return u.node() != node || u.is_done(); });
    }
    /// Call with a node whose directory has settled.
    void check_counter(node_id node) {
        for (const lock_user& user : users_)
            if (const auto counter = user.counter().read(); counter && user.node() == node) holds_.found(*counter);
    }

private:
    world& world_;
    const scenario& what_;
    lock_site site_;
    lock_holds holds_;
    std::list<lock_user> users_;
};

}  // namespace lockstep::sim
