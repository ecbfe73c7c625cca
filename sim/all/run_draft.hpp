// A run of `lockstep-sim all` while it is drawn: the steps that the themes of draw_any.cpp share, and the variations
// that every run gets at the end.
#pragma once

#include <sim/core/scenario.hpp>
#include <sim/core/world.hpp>
#include <sim/faults/fault_mix.hpp>

#include <chrono>
#include <cstdint>
#include <initializer_list>

namespace lockstep::sim {

class run_draft {
public:
    explicit run_draft(std::uint64_t seed) : world_(seed), random_(world_.fork("themed run")) {}

    /// Adds the last variations, and returns the finished run.
    scenario take() &&;

protected:
    /// By then the members have met, and raised their format.
    static constexpr duration options_act_after = std::chrono::seconds(3);

    node_id any_node();
    void begin(const drawing& how);
    void begin_machine(duration faulty);
    /// One node is away again and again, and returns by a checkpoint. With more faults, the others would commit too little.
    void begin_checkpoints();
    /// Has the sizes and the final phases of a plain run, and no edits or planned faults yet.
    void begin_folder(std::uint64_t nodes);
    /// Has the default options, and nothing goes wrong by chance.
    void begin_quiet_folder(std::uint64_t nodes);
    void invite_with_roles();
    void add_edit(duration at, node_id node, edit_order what);
    void add_edits(duration pause_max);
    void add_copy(duration at, node_id node, std::uint64_t files, std::uint64_t bytes_each);
    /// Packs are small and soon collected, so that a dropped spare is really gone.
    void add_thin_files();
    /// A third of the runs keep their faults. The others keep a few kinds, and half of those get aimed faults too.
    void vary_faults(std::initializer_list<part> parts);
    void add_faults(std::initializer_list<part> parts);
    /// Leaves out the runs with a full host. On a network file system, a member does not recognise a restored state.
    void restore_a_host();

    world world_;
    random_generator random_;
    scenario s_;
    bool has_all_faults_ = false;  ///< the theme wants no interruptions

private:
    void vary_certificates();
    void plan_newer_leader(random_generator& random);
    bool is_timed() const;
    void interrupt_work();
    void fail_lookups_on_loop(duration from);
    void prefer_leader();
    void report_gone_peers();
    void report_closes_early();
    void add_detours();
    void inspect();
    void give_parts();
};

}  // namespace lockstep::sim
