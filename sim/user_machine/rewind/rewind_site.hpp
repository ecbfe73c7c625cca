// The computers of a rewind_run. They have a world of their own, because the consensus checkers of a run follow one
// cluster. Each call waits for its result in virtual time.
#pragma once

#include <sim/computer/machine.hpp>
#include <sim/core/run_result.hpp>
#include <sim/disk/directory_copy.hpp>
#include <sim/user_machine/machine_program.hpp>
#include <sim/user_machine/rewind/step_recorder.hpp>

#include <lockstep/cluster/node/rewind/dropped_log.hpp>
#include <lockstep/cluster/node/rewind/stored_log.hpp>

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::sim {

class rewind_site {
public:
    using node_type = decltype(machine_program::node);

    /// What a log_reader would find.
    struct reading {
        storage_error failure{};
        log_index first{}, last{};
        recorded_steps steps{};
    };

    rewind_site(std::uint64_t seed, const tunables& tuned, machine_kind kind, const run_hooks& hooks)
        : w(seed), tuned_(tuned), kind_(std::move(kind)), hooks_(hooks) {}

    /// Adds a computer whose `options.directory` holds `state`.
    void add(const cluster_options& options, const copied_thing& state) {
        machine_options mo;
        mo.policies = tuned_.policies;
        computer& c = computers_[options.id];
        c.options = options;
        c.box = std::make_unique<machine>(w, links_, network_, nullptr, options.id, mo);
        c.box->set_program([this, &c](node_system& s) { return make_program(c, s); });
        copied_thing tree = state;
        for (std::string path = options.directory; path != "/"; path = split_directory_path(path).first)
            tree = {file_type::directory, 0755, 0, {}, {{split_directory_path(path).second, std::move(tree)}}};
        const auto top = c.box->disk().open_directory(sim_disk::user, "/").value();
        put_back(c.box->disk(), top, tree);
        c.box->disk().close(top);
    }
    machine& at(node_id id) { return *computers_.at(id).box; }
    /// For the next start.
    cluster_options& options(node_id id) { return computers_.at(id).options; }

    /// The result is `halted` if the process has ended first.
    start_result start(node_id id) {
        computer& c = computers_.at(id);
        c.started.reset();
        c.box->start();
        const auto has_ended = [&] { return !c.box->running() || c.program->node.failure(); };
        await([&] { return c.started || has_ended(); });
        return c.started.value_or(start_result{has_ended() ? errc::halted : errc::timed_out, "the start does not end"});
    }
    void stop(node_id id, crash_kind how) {
        machine& m = at(id);
        if (how == crash_kind::power) m.cut_power();
        else m.crash(how);
        await([&] { return m.is_down(); });
    }
    /// Precondition: the process runs.
    node_type& node(node_id id) { return computers_.at(id).program->node; }

    std::pair<error_code, log_index> apply(node_id id, machine_command command) {
        const auto ended = std::make_shared<std::optional<std::pair<error_code, log_index>>>();
        node(id).apply(std::move(command), patience,
                       [ended](error_code error, const machine_answer& a) { ended->emplace(error, a.index); });
        await([&] { return ended->has_value(); });
        return ended->value_or(std::pair(make_error_code(errc::timed_out), log_index{}));
    }
    /// A linearizable read. Empty if it fails.
    std::optional<recorded_steps> read(node_id id) {
        const auto steps = std::make_shared<std::optional<recorded_steps>>();
        auto copy = [steps](const void* state) {
            *steps = *static_cast<const recorded_steps*>(state);
            return true;
        };
        node(id).read(read_kind::linearizable, std::move(copy), patience, [](error_code) {});
        await([&] { return steps->has_value(); });
        return *steps;
    }
    change_result change_members(node_id id, const member_change& change) {
        const auto ended = std::make_shared<std::optional<change_result>>();
        node(id).change_members(change, patience, [ended](change_result r) { *ended = std::move(r); });
        w.run_until([&] { return ended->has_value(); }, w.now() + 2 * patience);
        return ended->value_or(change_result{change_result::what::refused, "no answer"});
    }

    /// Opens a stored_log or a dropped_log on the disk of a stopped node, and replays it if it has the index `to`. Any
    /// attempt to write is a failure.
    template <template <class> class Log>
    reading look_at(node_id id, const std::string& path, std::optional<log_index> to = {}) {
        bool has_written = false;
        call_hook hook = [&has_written](fs_call c) {
            has_written |= changes(c) && c != fs_call::open_file;
            return error_code();
        };
        const auto who = std::make_shared<incarnation>(incarnation{id, reader_process, true});
        sim_file_system fs(w, at(id).disk(), who, hook);
        Log<sim_file_system> log(fs, path);
        reading found{log.open(kind_.takes_bytes), log.first_index(), log.last_index()};
        if (!found.failure.code && to && found.first <= *to && *to <= found.last) {
            machine_state state(kind_, tuned_.node.digest_interval);
            found.failure = log.replay(state, *to);
            if (!found.failure.code) found.steps = *static_cast<const recorded_steps*>(state.machine());
        }
        if (has_written) found.failure = {errc::other, "the reader has changed " + path};
        return found;
    }

    template <class Predicate>
    void await(Predicate is_over) {
        w.run_until(is_over, w.now() + patience);
    }

    world w;

private:
    static constexpr duration patience = std::chrono::seconds(120);
    static constexpr std::uint64_t reader_process = 1 << 20;  ///< no node starts that often

    struct computer {
        cluster_options options;
        machine_program* program = nullptr;  ///< valid while the process runs
        std::optional<start_result> started;
        std::unique_ptr<machine> box;
    };

    std::shared_ptr<machine_program> make_program(computer& c, node_system& s) {
        const auto tell = [this, who = s.who](const report& r) {
            if (who->alive && hooks_.log) hooks_.log("rewind, node " + std::to_string(who->node.value) + ": " + r.text);
        };
        auto p = std::make_shared<machine_program>(c.options, kind_, machine_tuning_of(tuned_.node), s, tell);
        c.program = p.get();
        p->node.start([&c, tell, who = s.who](const start_result& what) {
            if (what.code) tell({report::level::error, "does not start: " + what.text});
            if (who->alive) c.started = what;
        });
        return p;
    }

    const tunables& tuned_;
    machine_kind kind_;
    const run_hooks& hooks_;
    links links_{w, {}};
    sim_network network_{w, links_, {}};
    std::map<node_id, computer> computers_;
};

}  // namespace lockstep::sim
