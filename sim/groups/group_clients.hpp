// The clients of simulated groups. An operation is a read, a snapshot, a request in a session, or a few commands.
// Its number selects the group.
#pragma once

#include <sim/groups/host_program.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <set>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class group_clients {
public:
    group_clients(world& w, const scenario& what, const host_site& site) : world_(w), what_(what), site_(site) {}
    group_clients(const group_clients&) = delete;
    group_clients& operator=(const group_clients&) = delete;

    void start() {
        for (const planned_operation& o : what_.operations)
            world_.after(o.at, trace_kind::user, nullptr, o.number, [this, &o] { route(o); });
    }

    /// Sends a command after the faults. Its answer shows that the member has applied all earlier commands.
    void probe(hosted_member& m) { send(m, 0, std::nullopt); }

    bool is_answered(std::uint64_t operation) const { return answered_.contains(operation); }
    std::uint64_t calls() const noexcept { return calls_; }
    std::uint64_t unknown() const noexcept { return unknown_; }

private:
    static constexpr std::uint64_t burst_max = 4;
    static constexpr std::uint64_t padding_bytes_max = 600;
    static constexpr std::uint64_t request_attempts = 3;
    static constexpr duration request_pause_max = std::chrono::seconds(2);

    /// The last group stays idle. The call goes to the next host that serves the group, and waits while that is paused.
    void route(const planned_operation& o) {
        const group_id group(1 + o.number % std::max<std::uint64_t>(1, what_.tuned.hosts.groups - 1));
        for (std::uint64_t i = 0; i < what_.nodes; ++i) {
            const node_id host(1 + (o.node.value - 1 + i) % what_.nodes);
            if (hosted_member* const m = site_.serving({host, group}))
                return m->group.rt().post([this, m, &o] { perform(*m, o); });
        }
    }

    void perform(hosted_member& m, const planned_operation& o) {
        random_generator random = world_.fork("group operation", o.number);
        if (o.kind == operation_kind::read || (o.kind == operation_kind::any && random.one_in(6)))
            return read(m, o.number);
        if (o.kind == operation_kind::any && random.one_in(24)) return snapshot(m, o.number);
        if (o.kind == operation_kind::any && random.one_in(8)) return open_session(m, o.number);
        for (std::uint64_t left = random.between(1, burst_max); left > 0; --left)
            send(m, random.below(padding_bytes_max), o.number);
    }

    void send(hosted_member& m, std::size_t padding_bytes, std::optional<std::uint64_t> operation) {
        const std::uint64_t number = begin_call(m);
        m.watch.group.commands().sent(number);
        auto done = [this, &m, number, operation](error_code error, const machine_answer& answer) {
            end_call(m, error, operation);
            if (!error) m.watch.group.commands().answered(number, counting_machine::number_in(answer.bytes.view()));
            else if (error != errc::outcome_unknown) m.watch.group.commands().refused(number);
        };
        const duration timeout = operation ? what_.tuned.clients.timeout : cluster_options().timeout;
        m.group.node().apply({.bytes = counting_machine::command(number, padding_bytes)}, timeout, done);
    }

    void read(hosted_member& m, std::uint64_t operation) {
        begin_call(m);
        auto reader = [commands = &m.watch.group.commands(),
                       visible = m.watch.group.commands().visible()](const void* state) {
            commands->was_read(static_cast<const counting_machine::state*>(state)->size(), visible);
            return true;
        };
        m.group.node().read(read_kind::linearizable, reader, what_.tuned.clients.timeout,
                            [this, &m, operation](error_code error) { end_call(m, error, operation); });
    }

    void snapshot(hosted_member& m, std::uint64_t operation) {
        begin_call(m);
        m.group.node().snapshot([this, &m, operation](error_code error, log_index) { end_call(m, error, operation); });
    }

    void open_session(hosted_member& m, std::uint64_t operation) {
        const std::uint64_t number = begin_call(m);
        auto opened = [this, &m, number, operation](error_code error, const machine_answer& answer) {
            end_call(m, error, operation);
            if (!error) plan_attempts(m.watch, {client_id(answer.index.value), number}, operation);
        };
        m.group.node().apply({.kind = machine_command::what::open_session}, what_.tuned.clients.timeout, opened);
    }
    /// The request goes to several hosts, whatever they answer. A later founding of the group does not get it.
    void plan_attempts(const member_watch& opener, request_id request, std::uint64_t operation) {
        random_generator random = world_.fork("group request", request.number);
        opener.group.commands().sent(request.number);
        for (std::uint64_t left = request_attempts; left > 0; --left) {
            const group_place place{node_id(random.between(1, what_.nodes)), opener.place.group};
            auto attempt = [=, this, group = &opener.group] {
                if (hosted_member* const m = site_.serving(place); m && &m->watch.group == group)
                    m->group.rt().post([=, this] { send_request(*m, request, operation); });
            };
            world_.after(draw(random, {}, request_pause_max), trace_kind::user, nullptr, operation, attempt);
        }
    }
    void send_request(hosted_member& m, request_id request, std::uint64_t operation) {
        begin_call(m);
        auto done = [this, &m, request, operation](error_code error, const machine_answer& answer) {
            end_call(m, error, operation);
            if (!error)
                m.watch.group.commands().answered(request.number, counting_machine::number_in(answer.bytes.view()));
        };
        const shared_bytes bytes = counting_machine::command(request.number, 0);
        m.group.node().apply({.kind = machine_command::what::request, .bytes = bytes, .request = request},
                             what_.tuned.clients.timeout, done);
    }

    std::uint64_t begin_call(hosted_member& m) {
        ++m.pending_calls;
        return ++calls_;
    }
    void end_call(hosted_member& m, error_code error, std::optional<std::uint64_t> operation) {
        --m.pending_calls;
        if (error == errc::outcome_unknown) ++unknown_;
        if (error) return;
        if (operation) answered_.insert(*operation);
        else m.has_served = true;
    }

    world& world_;
    const scenario& what_;
    const host_site& site_;
    std::set<std::uint64_t> answered_;
    std::uint64_t calls_ = 0;
    std::uint64_t unknown_ = 0;
};

}  // namespace lockstep::sim
