// A user who switches an ignore rule on and off, writes files that match it into any directory, and asks `why` about
// them. In the end the user removes the rule, and releases what the node withholds. All these files must then reach all
// nodes, like any others.
#pragma once

#include <sim/core/scenario.hpp>
#include <sim/folder/checkers/ignored_files.hpp>
#include <sim/folder/users/sim_user.hpp>

#include <cstdint>
#include <lockstep/folder/mirror/local/status.hpp>

#include <functional>
#include <string>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class private_user {
public:
    /// Asks the machine's node about a path. There is no answer if the node is down, or stops.
    using ask_function = std::function<void(const std::string& path, std::function<void(path_state)>)>;

    /// `run` and `promises` must outlive this object. `release` is `lockstep release .` on the machine.
    LOCKSTEP_DECL private_user(world& w, sim_disk& disk, node_id node, const scenario& run, edit_history& history,
                               ignored_files& promises, ask_function why, std::function<void()> release);

    /// Acts from now on, at random times.
    LOCKSTEP_DECL void start();
    void stop() noexcept { is_stopped_ = true; }
    LOCKSTEP_DECL void power_lost();
    /// Begins to remove `.lockstepignore`. Returns true once the file is gone and the user is done.
    LOCKSTEP_DECL bool remove_rules();
    /// Call after the workload. Lets the files go that the node keeps to itself, as its status advises.
    LOCKSTEP_DECL void release_withheld(const mirror_status& status);

private:
    LOCKSTEP_DECL void act();
    LOCKSTEP_DECL void write_rules(bool is_on);
    LOCKSTEP_DECL void remove_rules_file();
    LOCKSTEP_DECL void write_private();
    LOCKSTEP_DECL void release();
    LOCKSTEP_DECL bool has_rules_file() const;
    LOCKSTEP_DECL std::string next_number();

    world& world_;
    sim_disk& disk_;
    node_id node_;
    const scenario& run_;
    ignored_files& promises_;
    ask_function why_;
    std::function<void()> release_;
    sim_user user_;
    random_generator random_;
    std::string last_path_;  ///< of the newest private file
    std::uint64_t written_ = 0;
    bool is_stopped_ = false;
};

}  // namespace lockstep::sim

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <sim/folder/users/impl/private_user.ipp>
#endif
