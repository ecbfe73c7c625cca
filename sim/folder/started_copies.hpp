// Simulates an operator who copies the disk of a running node, and starts the copy beside it. The copy must end by
// itself. A peer that is not connected to the original admits a copy, as the manual says. So the operator ends the copy
// as soon as there is such a peer.
#pragma once

#include <sim/checkers/state_files.hpp>
#include <sim/disk/directory_copy.hpp>
#include <sim/folder/checkers/running_node_wins.hpp>
#include <sim/members/site.hpp>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

namespace lockstep::sim {

/// One copy runs at a time, on the links of its original. Derives from `checker` only to act after each event.
class started_copies final : public checker {
public:
    started_copies(const site& s, sim_network& network)
        : site_(s), world_(s.in_world()), network_(network), taps_(running_node_wins(world_)) {}
    ~started_copies() override { end(); }
    started_copies(const started_copies&) = delete;
    started_copies& operator=(const started_copies&) = delete;

    /// `options` are those of the original. A clone cannot tell that it is a copy. Returns whether a copy has started.
    bool start(machine& original, node_options options, bool is_clone) {
        if (copy_ || !site_.node_at(original.id())) return false;
        known_members_ = members_on(original.disk(), original.options().state).value_or(raft::configuration_at{}).index;
        if (!must_be_refused(original.id())) return false;
        copy_ = std::make_unique<copied_machine>(world_, network_, original, ++last_number_);
        fill_disk(original, is_clone);
        options.listen = "copy:8000";
        options.join.clear();
        node_system& s = copy_->system;
        s.streams.set_taps(&taps_);
        s.streams.set_transport_options(original.options().transport);
        s.runtime.set_policy_options(original.options().policies);
        program_ = std::make_unique<folder_program>(std::move(options), s, [](const report&) {});
        program_->node.start([](const start_result&) {});
        world_.judged(checker_id::running_node_wins);
        return true;
    }
    bool is_running() const noexcept { return copy_ != nullptr; }

    void after_event(world&) override {
        if (copy_ && (program_->node.failed() || !must_be_refused(copy_->system.who->node))) end();
    }

private:
    struct copied_machine {
        copied_machine(world& w, sim_network& network, machine& original, std::uint64_t number)
            : clock(w, {}), disk(w, number, original.options().disk), damage(w, disk, number, {}),
              system(w, clock, disk, network, nullptr,
                     std::make_shared<incarnation>(incarnation{original.id(), number}), hook, damage, {}, events,
                     jobs) {}

        node_clock clock;
        sim_disk disk;
        disk_damage damage;
        call_hook hook = [](fs_call) { return error_code{}; };
        kernel_event_counts events;
        job_counts jobs;
        node_system system;
    };

    void fill_disk(machine& original, bool is_clone) {
        sim_disk& disk = copy_->disk;
        const auto top = disk.open_directory(sim_disk::user, "/").value();
        put_back(disk, top, copy_of(*original.disk().find("/")));
        disk.close(top);
        const std::string identity = original.options().state + "/identity";
        if (const inode_ptr file = disk.find(identity); file && is_clone)
            file->birth_ns = original.disk().find(identity)->birth_ns;
    }

    /// Whether the copy knows the members, and each running one is connected to the original.
    bool must_be_refused(node_id id) const {
        if (!site_.node_at(id) || site_.members().record().committed_configuration().index != known_members_)
            return false;
        bool has_peer = false;
        for (const auto& m : site_.machines()) {
            if (m->id() == id || !m->running() || !can_refuse(m->id(), id)) continue;
            const node_type* const peer = site_.node_at(m->id());
            if (!peer || !peer->transport().is_connected(id, channel::control)) return false;
            has_peer = true;
        }
        return has_peer;
    }

    /// Nobody dials a reader, and only data members dial the witness.
    bool can_refuse(node_id peer, node_id copied) const {
        const census& members = site_.members();
        return members.has_data(peer) || (members.kind_of(peer) == member_kind::witness && members.has_data(copied));
    }

    void end() {
        if (!copy_) return;
        const life who = copy_->system.who;
        who->alive = false;
        network_.reset_all(who);  // so that no peer reads a late hello
        {
            // The program goes before its pending callbacks, and these before the models.
            const auto remains = network_.node_died(who, crash_kind::process);
            const auto waiting = world_.take_events_of(who);
            program_.reset();
        }
        copy_.reset();
    }

    const site& site_;
    world& world_;
    sim_network& network_;
    sim_streams::frame_taps taps_;
    std::uint64_t last_number_ =
        500'000;               ///< above those of the originals' processes, whose random numbers must differ
    log_index known_members_;  ///< the committed configuration that the copy has stored
    std::unique_ptr<copied_machine> copy_;
    std::unique_ptr<folder_program> program_;
};

}  // namespace lockstep::sim
