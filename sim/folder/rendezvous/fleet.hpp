// The machines of the workload `rendezvous`: the listed ones, which all have the same options, and one stranger. Each
// has one volume for its files and its state. A machine's number is not the id of its node.
#pragma once

#include <sim/checkers/state_files.hpp>
#include <sim/core/run_result.hpp>
#include <sim/folder/checkers/one_cluster.hpp>
#include <sim/folder/folder_program.hpp>
#include <sim/folder/rendezvous/draw_rendezvous.hpp>

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace lockstep::sim {

/// Fails the run if a node stops or refuses to start. Lifetime: outlives the events of the world.
class fleet {
public:
    static constexpr const char* root_path = "/data";

    fleet(world& w, links& l, sim_network& network, const scenario& what, const run_hooks& hooks)
        : world_(w), what_(what), hooks_(hooks), random_(w.fork("fleet")) {
        for (std::uint64_t id = 1; id <= what.nodes + 1; ++id) add_machine(l, network, node_id(id));
        stranger().set_in_service(false);
    }
    fleet(const fleet&) = delete;
    fleet& operator=(const fleet&) = delete;

    /// Called when a node has applied an entry.
    std::function<void(const raft::entry&)> on_applied;

    const std::vector<machine*>& listed() const noexcept { return listed_; }
    machine& at(node_id id) const { return *machines_.at(id.value - 1); }
    /// Null while the machine is down.
    node_type* node_at(node_id id) const { return at(id).running() ? nodes_.at(id) : nullptr; }
    /// After each move, another machine has the smallest name.
    std::string name_of(node_id id) const {
        return "host" + std::to_string((id.value - 1 + moves_) % what_.nodes) + ":" + std::to_string(8000 + moves_);
    }
    bool has_stranger() const { return stranger().in_service(); }
    const std::set<public_key>& strangers() const noexcept { return strangers_; }

    /// Call after each event.
    void note_keys() {
        for (const auto& m : machines_) {
            if (!m->running() || m->system()->streams.key().empty()) continue;
            if (m.get() == &stranger()) strangers_.insert(m->system()->streams.key());
            else keys_[m->id()] = m->system()->streams.key();
        }
    }
    std::vector<volume_view> volumes() const {
        const std::string state = std::string(root_path) + "/.lockstep";
        std::vector<volume_view> all;
        for (const auto& [id, key] : keys_) {
            volume_view& one = all.emplace_back(volume_view{id, key});
            const auto identity = identity_on(at(id).disk(), state);
            if (identity && identity->founding) one.cluster = identity->founding->cluster;
            if (const auto members = members_on(at(id).disk(), state)) one.members = members->value;
        }
        return all;
    }

    /// The machine ends, and starts after `down` with an empty volume.
    void wipe(machine& m, duration down) {
        m.crash(crash_kind::process);
        if (!m.wipe(root_path)) return after(moment, m, [this, &m, down] { wipe(m, down); });
        keys_.erase(m.id());
        start_after(down, m);
    }

    /// All machines end, and start within `down_max` under new names.
    void move_all(duration down_max) {
        ++moves_;
        for (machine* m : listed_) {
            m->crash(crash_kind::process);
            start_after(draw(random_, duration::zero(), down_max), *m);
        }
    }

    /// Returns false if the stranger is at work already.
    bool intrude(stranger_kind kind, machine& target) {
        if (has_stranger()) return false;
        node_options& o = strangers_options_ = options_of(target.id());
        o.secret = kind == stranger_kind::readers_secret ? o.reader_secret : secret_of('x');
        o.reader_secret.clear();
        if (kind != stranger_kind::in_place) o.listen = "stranger:8000";
        o.advertise = kind == stranger_kind::claiming ? name_of(target.id()) : o.listen;
        if (kind == stranger_kind::in_place) switch_off(target);
        stranger().set_in_service(true);
        wipe(stranger(), moment);
        after(strangers_stay, stranger(), [this, &target] {
            switch_off(stranger());
            target.set_in_service(true);
            start_after(moment, target);
        });
        return true;
    }

private:
    static constexpr duration moment = std::chrono::microseconds(10);
    static constexpr duration strangers_stay = std::chrono::seconds(3);

    static std::string secret_of(char letter) { return std::string(rendezvous::secret_bytes_min, letter); }
    static void switch_off(machine& m) {
        m.set_in_service(false);
        m.crash(crash_kind::process);
    }

    machine& stranger() const { return *machines_.back(); }
    void after(duration time, const machine& m, task f) {
        world_.after(time, trace_kind::fault, nullptr, m.id().value, std::move(f));
    }
    void start_after(duration down, machine& m) {
        after(down, m, [this, &m] {
            if (m.in_service() && !m.running() && !m.start()) start_after(moment, m);
        });
    }

    void add_machine(links& l, sim_network& network, node_id id) {
        machine_options options;
        options.runtime = what_.tuned.runtime;
        options.transport = what_.tuned.transport;
        options.policies = what_.tuned.policies;
        machine& m = *machines_.emplace_back(std::make_unique<machine>(world_, l, network, nullptr, id, options));
        const auto top = m.disk().open_directory(sim_disk::user, "/").value();
        (void)m.disk().make_directory(top, std::string_view(root_path).substr(1), 0755);
        (void)m.disk().sync_directory(top);
        m.disk().close(top);
        m.set_program([this, id](node_system& s) { return make_program(id, s); });
        if (id.value <= what_.nodes) listed_.push_back(&m);
    }

    node_options options_of(node_id id) const {
        node_options o = what_.tuned.node;
        o.merge = true;
        o.directory = root_path;
        o.listen = name_of(id);
        for (const machine* m : listed_) o.cluster.push_back(name_of(m->id()));
        o.secret = secret_of('m');
        o.reader_secret = secret_of('r');
        return o;
    }

    std::shared_ptr<folder_program> make_program(node_id id, node_system& s) {
        const auto tell = [this, who = s.who](const report& r) {
            if (who->alive) reported(who->node, r);
        };
        auto p = std::make_shared<folder_program>(id == stranger().id() ? strangers_options_ : options_of(id), s, tell);
        nodes_[id] = &p->node;
        p->node.on_applied = [this](const raft::entry& e, const folder::tree&) { on_applied(e); };
        p->node.start([tell](const start_result& outcome) {
            if (outcome.code) tell({report::level::fatal, "does not start: " + outcome.text});
        });
        return p;
    }

    void reported(node_id id, const report& r) {
        const std::string line = "machine " + std::to_string(id.value) + ": " + r.text;
        if (hooks_.log) hooks_.log(to_text(world_.now().time_since_epoch()) + ", " + line);
        if (hooks_.trace) hooks_.trace->record(trace_lane::of(id), traced::report, r.text);
        if (r.severity == report::level::fatal) world_.fail(exit_class::correctness, "a node stopped on " + line);
    }

    world& world_;
    const scenario& what_;
    const run_hooks& hooks_;
    random_generator random_;
    std::uint64_t moves_ = 0;
    node_options strangers_options_;
    std::set<public_key> strangers_;
    std::map<node_id, public_key> keys_;  ///< of the listed machines' present volumes
    std::map<node_id, node_type*> nodes_;
    std::vector<machine*> listed_;
    std::vector<std::unique_ptr<machine>> machines_;
};

}  // namespace lockstep::sim
