// Simulates the user's service: each machine runs the shipped node, and the user's coroutines that call it. The user's
// clients run beside them.
#pragma once

#include <sim/core/cluster.hpp>
#include <sim/service/client_computer.hpp>
#include <sim/service/client_network.hpp>
#include <sim/service/service_calls.hpp>
#include <sim/service/service_checks.hpp>
#include <sim/service/service_program.hpp>

#include <boost/asio/co_spawn.hpp>

#include <deque>
#include <exception>
#include <memory>
#include <string>

namespace lockstep::sim::detail {

/// The objects that the user's destructors may use. They must outlive the cluster.
struct service_surroundings {
    std::deque<process> processes;  ///< one for each start
    std::shared_ptr<void> outside;
    /// Destroyed after the nodes' coroutines, since a request may refer to the variables of its client.
    std::deque<client_code> clients{};
};

class service_cluster final : public cluster<service_program>, private checker {
public:
    service_cluster(const service_subject& subject, service_surroundings& around, const scenario& what,
                    const run_hooks& hooks)
        : cluster(what, hooks), subject_(subject), around_(around) {
        for (const auto& m : machines()) m->set_state(state_path);
        watch_logs(state_path);
        add_onlooker(crashes_);
        add_checker(*this);
    }
    /// All processes die before the first is destroyed, since the user's destructors may reach any of them.
    ~service_cluster() override {
        for (const auto& m : machines())
            if (node_system* const running = m->system()) running->who->alive = false;
        for (const client_computer& c : clients_) c.who->alive = false;
    }

    const service_steps& steps() const noexcept { return steps_; }

private:
    static constexpr const char* state_path = "/data/state";

    struct crash_watch final : onlooker {
        crash_watch(world& w, service_cluster& of) : onlooker(w), nodes(of) {}
        void ended(node_id node) override {
            nodes.steps_.add_crash(node);
            nodes.requests_.node_ended(node);
        }
        service_cluster& nodes;
    };

    std::shared_ptr<service_program> make_program(machine& m, node_system& s) override {
        const auto make_node = [this, &m, &s](const report_handler& reports) {
            machine_kind kind = subject_.kind;
            kind.make = [this] { return std::make_unique<checked_machine>(subject_.kind.make(), checks_); };
            return make_tapped_node(s, options_of(m.id()), what_.tuned, kind, taps_of(m, s.who), reports);
        };
        const auto tell = [this, &m, who = s.who](const report& r) {
            if (who->alive) reported(m, who, r);
        };
        const auto code = std::make_shared<service_code>();
        code->loop = std::make_shared<process_loop>(w_, s.who, s.runtime);
        code->host = std::make_shared<simulated_host>(s.runtime, code->loop, make_node, tell, wait_tap_of(m.id()));
        code->handle = subject_.make_handle(code->host, code->loop->get_executor());
        requests_.node_starts(m.id());
        code->host->start_node();
        s.user_code = code;
        return std::make_shared<service_program>(*code);
    }

    /// The limits of calls keep their defaults, on which a correct service may count.
    cluster_options options_of(node_id id) const {
        cluster_options o;
        o.id = id;
        o.directory = state_path;
        o.listen = address_of(id.value);
        for (const node_id founder : founders_of(what_)) o.founders.push_back({founder, address_of(founder.value)});
        o.founding_wait = {};
        o.log_bytes_max = what_.tuned.node.log_bytes_max;
        o.log_tail_bytes = what_.tuned.node.log_tail_bytes;
        o.raft = what_.tuned.node.raft;
        return o;
    }

    node_taps taps_of(machine& m, const life& who) {
        const node_id id = m.id();
        node_taps taps;
        taps.started = [this, &m, who](const start_result& r) {
            started(m, who, r);
            if (who->alive && !r.code) begin_service(who, program_of(m.id())->code);
        };
        taps.applied = [this, id](const raft::entry& e) { applied(id, e, 0); };
        taps.installed = [this, id](log_position at) {
            ++installed_;
            installed(id, at, 0);
        };
        taps.command = [this, id](const machine_command& c) { return calls_.begin(id, c); };
        taps.wait = wait_tap_of(id);
        return taps;
    }
    wait_tap wait_tap_of(node_id id) {
        return [this, id](const std::string& name) { return calls_.begin(id, name); };
    }

    void begin_service(const life& who, service_code& code) {
        if (who->number > 1) steps_.add(service_step::what::lifetime, who->node, "starts again");
        if (subject_.run) spawn(who, code.loop, subject_.run, code.handle.get());
        requests_.node_listens(who->node, code);
    }
    void begin_client(node_id id) {
        const client_computer& computer = clients_.emplace_back(w_, id);
        const client_code& code = around_.clients.emplace_back(computer.loop, subject_.make_remote(requests_, id));
        spawn(computer.who, code.loop, subject_.client, code.remote.get());
    }

    void spawn(const life& who, const std::shared_ptr<process_loop>& loop, const service_subject::coroutine& body,
               void* handle) {
        const node_id id = who->node;
        const auto take_note = [this, id, loop](std::string_view text) {
            if (loop->admits_caller()) note(id, text);
        };
        process& self =
            around_.processes.emplace_back(who, w_.fork("process", mix64(id.value) + who->number), take_note);
        boost::asio::co_spawn(
            loop->get_executor(), [this, &body, handle, &self] { return body(handle, around_.outside.get(), self); },
            [this, id](const std::exception_ptr& thrown) {
                if (thrown) std::rethrow_exception(thrown);
                steps_.add(service_step::what::lifetime, id, is_client(id) ? "`client` returns" : "`run` returns");
            });
    }

    void note(node_id id, std::string_view text) {
        w_.trace(trace_kind::user, id, checksum(as_bytes(text)));
        steps_.add(service_step::what::note, id, std::string(text));
        const trace_lane lane = is_client(id) ? trace_lane::client(id.value) : trace_lane::of(id);
        if (hooks_.trace) hooks_.trace->record(lane, traced::report, std::string(text));
    }

    void after_event(world&) override {
        for (const auto& m : machines()) {
            const service_program* const p = program_of(m->id());
            if (!p) continue;
            checks_.look_at(m->id(), *p->code.loop);
            if (p->code.host->take_stop()) begin_anew(*m);
        }
        for (const client_computer& c : clients_) checks_.look_at(c.who->node, *c.loop);
    }

    // The service begins with its node, and may stay busy for ever. So only `eventually` ends the run.
    void settle(const std::string&) override { checks_.await_goal(what_.calm); }
    void begin_workload() override {
        for (std::uint64_t i = 0; i < subject_.clients; ++i) begin_client(first_client + i);
    }
    void end_workload() override {}
    std::string stuck() override { return {}; }
    std::string standings() override { return {}; }

    void add_to(run_result& r) override {
        r.operations = calls_.count();
        r.installed = installed_;
    }

    const service_subject& subject_;
    service_surroundings& around_;
    service_steps steps_{w_, hooks_.log};
    service_calls calls_{w_, what_, subject_, steps_};
    service_checks checks_{w_, subject_, around_.outside.get(), steps_};
    client_network requests_{w_, what_, steps_};
    std::deque<client_computer> clients_;
    crash_watch crashes_{w_, *this};
    std::uint64_t installed_ = 0;
};

}  // namespace lockstep::sim::detail
