// The clients of a simulated cluster of the user's machine. A planned operation becomes commands, a request of a
// session, a command for one term, a read or a snapshot. Many calls have a short time limit or are cancelled. No operation waits for another.
#pragma once

#include <sim/checkers/raft_record.hpp>
#include <sim/trace/recorder.hpp>
#include <sim/user_machine/honest_time.hpp>
#include <sim/user_machine/lasting_reads.hpp>
#include <sim/user_machine/leader_work.hpp>
#include <sim/user_machine/machine_program.hpp>
#include <sim/user_machine/true_reports.hpp>
#include <sim/user_machine/watched_machine.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class machine_clients {
public:
    machine_clients(world& w, const scenario& what, const machine_site& site, const raft_record& record,
                    same_machine& same, call_promises& promises, lasting_reads& reads, honest_time& time,
                    leader_work& leaders, true_reports& reports)
        : world_(w), what_(what), site_(site), record_(record), same_(same), promises_(promises), reads_(reads),
          time_(time), leaders_(leaders), reports_(reports) {}
    machine_clients(const machine_clients&) = delete;
    machine_clients& operator=(const machine_clients&) = delete;

    void start() {
        for (const planned_operation& o : what_.operations)
            if (o.at < what_.faulty) world_.after(o.at, trace_kind::user, nullptr, o.number, [this, &o] { begin(o); });
    }
    /// From now on, a failed request is not repeated.
    void stop() { is_stopped_ = true; }

    /// Gives the node a command, and then a linearizable read, without a time limit. Repeats both after an error or a
    /// restart. Returns whether its present process has answered both.
    bool has_served(node_id id) {
        last_calls& last = last_[id];
        if (last.start == site_.at(id).starts()) return last.are_answered;
        last = {site_.at(id).starts(), false};
        const auto op = operation_of({{}, id, last_numbers + last_count_++, operation_kind::propose});
        const auto ended = [&last](error_code error) { last = {error ? 0 : last.start, !error}; };
        send(op, id, promises_.add(same_.draw(op->random)), [this, op, id, ended](error_code error) {
            if (error || !site_.serving(id)) return ended(errc::halted);
            read(op, id, read_kind::linearizable, ended);
        });
        return false;
    }
    void propose_at(node_id id) { begin({{}, id, last_numbers + last_count_++, operation_kind::propose}); }
    /// Compares the node's whole state with that of the reference machine, if both are equally far.
    void look_at(node_id id) {
        read(operation_of({{}, id, last_numbers, operation_kind::read}), id, read_kind::local, {});
    }
    /// Gives the node a few commands without a time limit.
    void send_burst(node_id id) {
        const auto op = operation_of({{}, id, last_numbers + last_count_++, operation_kind::propose});
        for (std::uint64_t left = op->random.below(burst_max); left > 0; --left)
            send(op, id, promises_.add(same_.draw(op->random)), {});
    }

    bool is_answered(std::uint64_t number) const { return answered_.contains(number); }

private:
    using continuation = call_promises::continuation;

    struct operation {
        std::uint64_t number = 0;
        random_generator random;
        bool is_patient = false;  ///< its calls have no time limit, and are not cancelled
    };
    using operation_ptr = std::shared_ptr<operation>;
    struct client {
        client_id session;  ///< 0 if it has none
        std::uint64_t requests = 0;
        bool is_busy = false;
        std::optional<std::uint64_t> previous;  ///< the command of an earlier request
    };
    struct last_calls {
        std::uint64_t start = 0;  ///< machine::starts() of the process that got them
        bool are_answered = false;
    };

    static constexpr std::uint64_t last_numbers = std::uint64_t{1} << 48;  ///< above all planned operations
    static constexpr std::uint64_t burst_max = 6;
    static constexpr std::uint64_t large_burst_max = 48;  ///< enough for a node to split its batches
    static constexpr std::uint64_t repeats_max = 4;

    operation_ptr operation_of(const planned_operation& o) const {
        return std::make_shared<operation>(
            operation{o.number, world_.fork("operation", o.number), o.kind != operation_kind::any});
    }

    void begin(const planned_operation& o) {
        const operation_ptr op = operation_of(o);
        const node_id id = site_.serving_from(o.node);
        if (id == no_node) return;
        const continuation note = [this, number = o.number](error_code error) {
            if (!error) answered_.insert(number);
        };
        if (o.kind == operation_kind::propose) return send(op, id, promises_.add(same_.draw(op->random)), note);
        const std::uint64_t percent = op->random.below(100);
        client& c = clients_[o.number % what_.tuned.clients.clients];
        if (o.kind == operation_kind::read || percent < 20) return read(op, id, read_kind::linearizable, note);
        if (percent < 24) return read(op, id, read_kind::local, note);
        if (percent < 27) return read(op, id, read_kind::until_true, note);
        if (percent < 31) return snapshot(op, id, note);
        if (percent < 65 && !c.is_busy) return use_session(op, id, c);
        if (percent >= 80 && percent < 90) return send_in_term(op, id, note);
        const std::uint64_t most = percent < 99 ? burst_max : large_burst_max;
        for (std::uint64_t left = percent < 90 ? 1 : op->random.between(2, most); left > 0; --left)
            send(op, id, promises_.add(same_.draw(op->random)), note);
    }

    // --- sessions ----------------------------------------------------------------------------------------------------

    void use_session(const operation_ptr& op, node_id id, client& c) {
        c.is_busy = true;
        if (c.session != client_id{} && !op->random.one_in(12)) return request(op, id, c);
        const auto opened = std::make_shared<client_id>();
        const continuation then = [this, op, &c, opened](error_code error) {
            c = {*opened, 0, false, std::nullopt};
            if (const node_id next = any_node(*op); !error && next != no_node) request(op, next, c);
        };
        call(op, id, call_kind::opening, then, 0, [&](std::uint64_t number, duration timeout, const life& who) {
            reports_.called(id);
            return site_.serving(id)->node.apply(
                {.kind = machine_command::what::open_session}, timeout,
                [this, number, who, opened](error_code error, const machine_answer& a) {
                    if (!who->alive) return;
                    if (!error) *opened = client_id(a.index.value);
                    reports_.call_ended(who->node, error);
                    promises_.command_ended(number, error, a);
                });
        });
    }

    void request(const operation_ptr& op, node_id id, client& c) {
        c.is_busy = true;
        drawn_command command = same_.draw(op->random);
        command.encoded.kind = machine_command::what::request;
        command.encoded.request = {c.session, ++c.requests};
        const std::uint64_t number = promises_.add(std::move(command));
        repeat(op, id, c, number, repeats_max);
        // A copy of the previous request was delayed on its way to another node.
        if (const auto previous = std::exchange(c.previous, number); previous && op->random.one_in(6))
            send(op, any_node(*op), *previous, {});
    }

    /// Sends a request again through any node after an error, and sometimes as if the answer was lost.
    void repeat(const operation_ptr& op, node_id id, client& c, std::uint64_t command, std::uint64_t left) {
        send(op, id, command, [this, op, &c, command, left](error_code error) {
            if (!error) answered_.insert(op->number);
            if (error == errc::session_expired) c.session = {};
            const bool again = error ? error != errc::session_expired : op->random.one_in(4);
            const node_id next = any_node(*op);
            if (again && left > 0 && next != no_node && !is_stopped_) repeat(op, next, c, command, left - 1);
            else c.is_busy = false;
        });
    }
    node_id any_node(operation& op) const { return site_.serving_from(node_id(op.random.between(1, what_.nodes))); }

    // --- single calls ------------------------------------------------------------------------------------------------

    /// The node may have been deposed since that term, or may never have led.
    void send_in_term(const operation_ptr& op, node_id id, const continuation& then) {
        drawn_command command = same_.draw(op->random);
        command.encoded.kind = machine_command::what::in_term;
        command.encoded.term = leaders_.term_for(id);
        send(op, id, promises_.add(std::move(command)), then);
    }

    void send(const operation_ptr& op, node_id id, std::uint64_t command, const continuation& then) {
        if (trace_recorder* const r = world_.recorder())
            r->record(trace_lane::client(op->number % what_.tuned.clients.clients + 1), traced::call,
                      promises_.command(command).text() + ", to node " + std::to_string(id.value),
                      trace_values().add("command", command));
        call(op, id, call_kind::command, then, command, [&](std::uint64_t number, duration timeout, const life& who) {
            const machine_command& sent = promises_.command(command).encoded;
            time_.sent(command);
            reports_.called(id);
            auto ended = [this, number, who, wanted = sent.term](error_code error, const machine_answer& a) {
                if (!who->alive) return;
                reports_.call_ended(who->node, error);
                promises_.command_ended(number, error, a);
                if (error == errc::not_leader) leaders_.skipped(who->node, wanted, a.index);
            };
            return site_.serving(id)->node.apply(numbered(sent, command), timeout, std::move(ended));
        });
    }

    /// A read of the kind `until_true` waits for the commands that any node has applied by now. Every second one
    /// needs a leader.
    void read(const operation_ptr& op, node_id id, read_kind kind, const continuation& then) {
        const auto seen = std::make_shared<std::size_t>();
        const std::size_t wanted = kind == read_kind::until_true ? same_.history().size() : 0;
        const auto reader = [this, seen, wanted](const void* m) {
            const auto& copy = *static_cast<const machine_copy*>(m);
            same_.compare(copy);
            *seen = copy.commands;
            return copy.commands >= wanted;
        };
        const bool is_wait = kind == read_kind::until_true;
        const bool is_local = kind != read_kind::linearizable;
        const call_kind what = is_wait ? call_kind::wait : is_local ? call_kind::local_read : call_kind::read;
        call(op, id, what, then, 0, [&](std::uint64_t number, duration timeout, const life& who) {
            promises_.must_see(number, wanted);
            auto& node = site_.serving(id)->node;
            const bool caught_up = is_local && node.status().caught_up;
            const bool needs_leader = is_wait && number % 2 == 0;
            if (needs_leader) promises_.needs_leader(number);
            if (!is_wait) reports_.called(id);
            const auto ended = [=, this](error_code error) {
                if (!who->alive) return;
                if (!is_wait) reports_.call_ended(who->node, error);
                promises_.read_ended(number, error, *seen);
                if (!error && is_local) reads_.shows(site_.at(who->node), *seen, caught_up);
            };
            return node.read(kind, reader, timeout, ended, {.needs_leader = needs_leader});
        });
    }

    void snapshot(const operation_ptr& op, node_id id, const continuation& then) {
        auto& node = site_.serving(id)->node;
        const log_index applied = node.core() ? node.core()->applied_index() : log_index{};
        call(op, id, call_kind::snapshot, then, 0, [&](std::uint64_t number, duration, const life& who) {
            return node.snapshot([this, number, who, id, applied](error_code error, log_index at) {
                if (who->alive) promises_.snapshot_ended(number, error, at, applied, record_.snapshot(id).index);
            });
        });
    }

    /// `make(number, timeout, process)` calls the node, and returns the ticket.
    template <class Make>
    void call(const operation_ptr& op, node_id id, call_kind kind, const continuation& then, std::uint64_t command,
              Make make) {
        const life who = site_.at(id).system()->who;
        const bool is_hasty = !op->is_patient && op->random.one_in(4);
        const bool cancels = is_hasty && op->random.one_in(2);
        const duration soon = draw(op->random, {}, std::chrono::milliseconds(1 << op->random.below(9)));
        const duration usual = op->is_patient || op->random.one_in(4) ? duration::max() : what_.tuned.clients.timeout;
        const duration timeout = is_hasty && !cancels ? soon : usual;
        const std::uint64_t number = promises_.begin(site_.at(id), kind, timeout, then, command);
        const std::uint64_t ticket = make(number, timeout, who);
        if (!cancels) return;
        world_.after(soon, trace_kind::user, who, number, [this, id, number, ticket] {
            promises_.cancelling(number);
            if (machine_program* const p = site_.serving(id)) p->node.give_up(ticket, errc::cancelled);
        });
    }

    world& world_;
    const scenario& what_;
    const machine_site& site_;
    const raft_record& record_;
    same_machine& same_;
    call_promises& promises_;
    lasting_reads& reads_;
    honest_time& time_;
    leader_work& leaders_;
    true_reports& reports_;
    std::map<std::uint64_t, client> clients_;
    std::map<node_id, last_calls> last_;
    std::uint64_t last_count_ = 0;
    std::set<std::uint64_t> answered_;
    bool is_stopped_ = false;
};

}  // namespace lockstep::sim
