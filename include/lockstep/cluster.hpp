// Replicates a struct of your own on every node of a cluster. Start here to embed the library: docs/library.md.
#pragma once

#include <lockstep/base/byte_arena.hpp>
#include <lockstep/cluster/embed/hosted_cluster.hpp>
#include <lockstep/cluster/embed/in_term.hpp>
#include <lockstep/cluster/embed/needs_leader.hpp>
#include <lockstep/cluster/embed/node_handle.hpp>
#include <lockstep/cluster/embed/on_loop.hpp>
#include <lockstep/cluster/machine/fitting_machine.hpp>
#include <lockstep/cluster/machine/replicable.hpp>

#define LOCKSTEP_HAS_CLUSTER  // see standard_policies.hpp
#if !defined(LOCKSTEP_COMPILED) || defined(LOCKSTEP_HAS_POLICIES)
#include <lockstep/cluster/embed/make_cluster.hpp>
#include <lockstep/standard_policies.hpp>
#endif

#include <concepts>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>

namespace lockstep {

template <class Policies>
class group_host;
namespace detail {
struct feed_wait;
}

namespace embed {
struct simulated_handle;
template <class Node, class Timer>
class gathered_calls;
}  // namespace embed

/// One node. It owns its `Machine`, which must be `replicable`, and has threads of its own. It is neither copied nor
/// moved.
///
/// Each `async_` call takes an Asio completion token last. Each call that can wait also takes `within`. Without it,
/// cluster_options::timeout limits commands, sessions and async_read(), and the other calls have no time limit. For the
/// errors and the rules for threads and handlers, see docs/reference.md.
template <detail::names_commands Machine, class Policies = standard_policies>
class cluster : public embed::node_handle<embed::hosted_cluster, cluster_status> {
public:
    using command = typename Machine::command;
    using answer = typename Machine::answer;

    /// Opens nothing yet. Throws std::system_error if the system cannot create a thread.
    cluster(executor_type executor, cluster_options options, report_handler reports = {})
        : node_handle(std::move(executor), factory_of(options), std::move(reports)), timeout_(options.timeout) {}

    /// A member of `group`, which borrows the threads, the port and the log of `host`: see group_host.hpp. `Policies`
    /// must be group_policies. Without `reports`, the host's handler gets the messages. Either object may outlive the other.
    template <class HostPolicies>
    cluster(group_host<HostPolicies>& host, group_id group, const cluster_options& options, report_handler reports = {})
        : node_handle(host.get_executor(), host.template lend<Machine, Policies>(group, options, std::move(reports))),
          timeout_(options.timeout) {}

    /// Applies the command once on every node. Completes with `(error_code, answer)` once the command is durable on a
    /// majority and applied here. After errc::outcome_unknown it may be applied; after any other error it never is.
    /// Commands of one node are applied in the order of their calls. Throws what the command's serialize() throws.
    ///
    /// Errors of lockstep::errc: `outcome_unknown`, `timed_out`, `too_large`, `newer_format`, `would_block`, `halted`.
    /// A cancelled call gives `asio::error::operation_aborted`. For their causes, see docs/reference.md.
    template <class Token>
    auto async_apply(const command& c, within time, Token&& token) {
        return send<answer>(encode(c), time, std::forward<Token>(token), &to_answer);
    }
    /// The same, with the option `timeout` as the time limit.
    template <class Token>
    auto async_apply(const command& c, Token&& token) {
        return async_apply(c, timeout_, std::forward<Token>(token));
    }

    /// Like async_apply(), but the command counts only if the leader of that term logs it. Otherwise it is never applied,
    /// and the error is errc::not_leader.
    template <class Token>
    auto async_apply(const command& c, within time, in_term bound, Token&& token) {
        machine_command fenced = encode(c);
        fenced.kind = machine_command::what::in_term;
        fenced.term = bound.term;
        return send<answer>(std::move(fenced), time, std::forward<Token>(token), &to_answer);
    }
    template <class Token>
    auto async_apply(const command& c, in_term bound, Token&& token) {
        return async_apply(c, timeout_, bound, std::forward<Token>(token));
    }

    /// Completes with `(error_code, client_id)`. The session is valid on every node.
    template <class Token>
    auto async_open_session(within time, Token&& token) {
        return send<client_id>({.kind = machine_command::what::open_session}, time, std::forward<Token>(token),
                               [](const machine_answer& a, error_code&) { return client_id(a.index.value); });
    }
    template <class Token>
    auto async_open_session(Token&& token) {
        return async_open_session(timeout_, std::forward<Token>(token));
    }

    /// Like async_apply(), but may be repeated through any node. A repeated request gets the first answer. The further
    /// errors are session_expired, stale_request, and invalid_argument for another command under the last number.
    template <class Token>
    auto async_apply_once(request_id request, const command& c, within time, Token&& token) {
        machine_command once = encode(c);
        once.kind = machine_command::what::request;
        once.request = request;
        return send<answer>(std::move(once), time, std::forward<Token>(token), &to_answer);
    }
    template <class Token>
    auto async_apply_once(request_id request, const command& c, Token&& token) {
        return async_apply_once(request, c, timeout_, std::forward<Token>(token));
    }

    /// Completes with `(error_code, f(machine))`. `f` sees every command that was answered, on any node, before this
    /// call. It runs on the thread of apply(), and never after the completion. Its result must be void or
    /// default-constructible. If it throws, the error is errc::machine_failed.
    template <std::invocable<const Machine&> F, class Token>
    auto async_read(F f, within time, Token&& token) {
        return read(read_kind::linearizable, std::move(f), time, std::forward<Token>(token));
    }
    template <std::invocable<const Machine&> F, class Token>
    auto async_read(F f, Token&& token) {
        return async_read(std::move(f), timeout_, std::forward<Token>(token));
    }
    /// Like async_read(), but asks no other node, so the state may be old. It is not older than that of an
    /// earlier local read, unless the power has failed since.
    template <std::invocable<const Machine&> F, class Token>
    auto async_read_local(F f, within time, Token&& token) {
        return read(read_kind::local, std::move(f), time, std::forward<Token>(token));
    }
    template <std::invocable<const Machine&> F, class Token>
    auto async_read_local(F f, Token&& token) {
        return async_read_local(std::move(f), no_limit, std::forward<Token>(token));
    }
    /// Completes once `holds(machine)` is true on this node. A state that lasts only within a batch of commands may be
    /// missed. Each change of the state runs `holds` again, so many waits slow commands down: prefer async_follow().
    /// Up to cluster_options::waits_max calls may wait.
    template <std::predicate<const Machine&> Holds, class Token>
    auto async_wait(Holds holds, within time, Token&& token) {
        return wait(std::move(holds), time, {}, std::forward<Token>(token));
    }
    template <std::predicate<const Machine&> Holds, class Token>
    auto async_wait(Holds holds, Token&& token) {
        return wait(std::move(holds), no_limit, {}, std::forward<Token>(token));
    }
    /// The same, but ends with errc::no_leader if this node has lost its leader, and so sees no new commands.
    template <std::predicate<const Machine&> Holds, class Token>
    auto async_wait(Holds holds, within time, needs_leader_t, Token&& token) {
        return wait(std::move(holds), time, {.needs_leader = true}, std::forward<Token>(token));
    }
    template <std::predicate<const Machine&> Holds, class Token>
    auto async_wait(Holds holds, needs_leader_t, Token&& token) {
        return wait(std::move(holds), no_limit, {.needs_leader = true}, std::forward<Token>(token));
    }

    /// Saves a snapshot of all that is applied here, and cuts the log. Completes with `(error_code, log_index)`. A
    /// leader keeps the tail of the log for each follower that it has heard within an election time-out. A machine on
    /// disk makes a checkpoint. If the disk fails, the call has its error.
    template <class Token>
    auto async_snapshot(within time, Token&& token) {
        return on_node_within<void(error_code, log_index), log_index>(
            time,
            [](embed::node_host&, embed::hosted_cluster& node, embed::call_ptr<log_index> c) {
                node.snapshot(std::move(c));
            },
            std::forward<Token>(token));
    }
    template <class Token>
    auto async_snapshot(Token&& token) {
        return async_snapshot(no_limit, std::forward<Token>(token));
    }

    /// Completes with `(error_code, term)` once this node leads, and has applied all entries of earlier terms. Another
    /// node may lead by then: give the term to other systems as a fencing token. Up to 1,024 calls of
    /// async_lead() and async_deposed() may wait.
    template <class Token>
    auto async_lead(within time, Token&& token) {
        return on_node_within<void(error_code, term), term>(
            time,
            [](embed::node_host&, embed::hosted_cluster& node, embed::call_ptr<term> c) { node.lead(std::move(c)); },
            std::forward<Token>(token));
    }
    template <class Token>
    auto async_lead(Token&& token) {
        return async_lead(no_limit, std::forward<Token>(token));
    }
    /// Completes once this node does not lead in the term `mine`, even if it leads in a later one.
    template <class Token>
    auto async_deposed(term mine, within time, Token&& token) {
        return on_node_within<void(error_code)>(
            time,
            [mine](embed::node_host&, embed::hosted_cluster& node, embed::call_ptr<> c) {
                node.deposed(mine, std::move(c));
            },
            std::forward<Token>(token));
    }
    template <class Token>
    auto async_deposed(term mine, Token&& token) {
        return async_deposed(mine, no_limit, std::forward<Token>(token));
    }

    /// Completes with `(error_code, cluster_events)` once there are events after `cursor`. Begin with cursor 0. That
    /// cursor, one of another run, or one that is more than 1,024 events old completes at once with `missed`. Up to
    /// 1,024 calls may wait.
    template <class Token>
    auto async_events(std::uint64_t cursor, within time, Token&& token) {
        return on_node_within<void(error_code, cluster_events), cluster_events>(
            time,
            [cursor](embed::node_host&, embed::hosted_cluster& node, embed::call_ptr<cluster_events> c) {
                node.events(cursor, std::move(c));
            },
            std::forward<Token>(token));
    }
    template <class Token>
    auto async_events(std::uint64_t cursor, Token&& token) {
        return async_events(cursor, no_limit, std::forward<Token>(token));
    }
    /// Completes with `(error_code, cluster_metrics)`. metrics_text() turns them into text for Prometheus.
    template <class Token>
    auto async_metrics(Token&& token) {
        return on_node<void(error_code, cluster_metrics), cluster_metrics>(
            [](embed::node_host&, embed::hosted_cluster& node, const embed::call_ptr<cluster_metrics>& c) {
                c->complete({}, node.metrics());
            },
            std::forward<Token>(token));
    }

    /// Opens a `cluster_port` (cluster_port.hpp) until the node ends. If the node is starting, the call waits for that.
    /// Completes with `(error_code, cluster_port::access)`. After an error, nothing listens, and the node goes on.
    ///
    /// errc::address_invalid: the address is not "IP:PORT". errc::permission_denied: it is not a loopback address, and
    /// `insecure` is not set. errc::already_exists: the port is open already. errc::unsupported: the node is simulated.
    template <class Port, class Token>
    auto async_serve(Port port, within time, Token&& token) {
        using access = typename Port::access;
        auto begin = [wanted = std::move(port)](embed::node_host& host, embed::hosted_cluster& node,
                                                const embed::call_ptr<access>& c) {
            host.watch(c, [wanted, &host, &node, c] {
                if (!host.has_started()) return;
                if (auto opened = wanted.open(node)) c->complete({}, std::move(*opened));
                else c->fail(opened.error());
            });
        };
        return on_node_within<void(error_code, access), access>(time, std::move(begin), std::forward<Token>(token));
    }
    template <class Port, class Token>
    auto async_serve(Port port, Token&& token) {
        return async_serve(std::move(port), no_limit, std::forward<Token>(token));
    }

private:
    friend detail::feed_wait;
    template <class Node, class Timer>
    friend class embed::gathered_calls;

    static constexpr std::size_t usual_command_bytes = 512;

    friend embed::simulated_handle;
    cluster(std::shared_ptr<embed::node_host> host, executor_type executor, within timeout)
        : node_handle(std::move(executor), std::move(host)), timeout_(timeout) {}

    static embed::node_factory factory_of(const cluster_options& options) {
        if constexpr (replicable<Machine>) {
            return [options](asio_runtime& rt, report_handler reports) {
                using chosen = embed::unwrapped<Policies>;
                constexpr bool takes_stores = stored_machine<Machine> || embed::is_node_compiled;
                auto made = embed::make_cluster<typename chosen::policies, takes_stores>(rt, std::move(reports),
                                                                                         options, kind_of<Machine>());
                made.on_loop = chosen::on_loop;
                return made;
            };
        } else {
            detail::reject_machine<Machine>();
            return {};
        }
    }
    static const Machine& as_machine(const void* machine) { return *static_cast<const Machine*>(machine); }

    /// The node's thread frees these bytes. That is costly across threads, so small commands share a block.
    shared_bytes to_node(byte_buffer bytes) {
        if (bytes.size() > usual_command_bytes) return shared_bytes(std::move(bytes));
        const std::lock_guard hold(commands_mutex_);
        return commands_.copy_of(bytes);
    }
    machine_command encode(const command& c) {
        std::uint32_t version = 1;
        std::string_view refusal;
        byte_sink bytes;
        bytes.held().reserve(usual_command_bytes);
        if constexpr (replicable<Machine>) {  // otherwise the constructor gives the one error
            version = version_of<Machine>(c);
            archives::write_value(bytes, c, version);
            refusal = refusal_of_command<Machine>(c);
        }
        return {.bytes = to_node(std::move(bytes.held())), .version = version, .refusal = refusal};
    }
    static answer to_answer(const machine_answer& encoded, error_code& error) {
        try {
            auto decoded = answer();
            if constexpr (replicable<Machine>)
                if (!error) archives::read_value(encoded.bytes, decoded, encoded.version);
            return decoded;
        } catch (...) {
            error = errc::outcome_unknown;  // any other error would promise that the command was not applied
            return answer();
        }
    }

    /// `convert(machine_answer, error_code&)` makes the `Value`, on the handler's executor.
    template <class Value, class Token, class Convert>
    auto send(machine_command wanted, within time, Token&& token, Convert convert) {
        auto begin = [c = std::move(wanted), time](embed::node_host&, embed::hosted_cluster& node,
                                                   embed::call_ptr<machine_answer> pending) mutable {
            node.apply(std::move(c), time.limit, std::move(pending));
        };
        auto finish = [convert](auto&& handler, error_code error, const machine_answer& encoded) {
            Value value = convert(encoded, error);
            std::forward<decltype(handler)>(handler)(error, std::move(value));
        };
        return on_node<void(error_code, Value), machine_answer>(std::move(begin), std::forward<Token>(token), finish);
    }

    template <class F, class Token>
    auto read(read_kind kind, F f, within time, Token&& token) {
        using value = std::decay_t<std::invoke_result_t<F&, const Machine&>>;
        if constexpr (std::is_void_v<value>) {
            auto reader = [run = std::move(f)](const void* m) mutable {
                std::invoke(run, as_machine(m));
                return true;
            };
            return run_reader<void(error_code)>(kind, std::move(reader), time, std::forward<Token>(token),
                                                embed::pass_on{});
        } else {
            static_assert(std::default_initializable<value>, "the result of a read needs a default value, for errors");
            auto slot = std::make_shared<std::optional<value>>();
            auto reader = [run = std::move(f), slot](const void* m) mutable {
                slot->emplace(std::invoke(run, as_machine(m)));
                return true;
            };
            auto finish = [slot](auto&& handler, error_code error) {
                std::forward<decltype(handler)>(handler)(error, error ? value() : std::move(**slot));
            };
            return run_reader<void(error_code, value)>(kind, std::move(reader), time, std::forward<Token>(token),
                                                       std::move(finish));
        }
    }

    template <class Holds, class Token>
    auto wait(Holds holds, within time, detail::wait_terms terms, Token&& token) {
        return run_reader<void(error_code)>(
            read_kind::until_true,
            [test = std::move(holds)](const void* m) mutable -> bool { return std::invoke(test, as_machine(m)); }, time,
            std::forward<Token>(token), embed::pass_on{}, std::move(terms));
    }

    template <class Signature, class Token, class Finish>
    auto run_reader(read_kind kind, machine_reader reader, within time, Token&& token, Finish finish,
                    detail::wait_terms terms = {}) {
        auto begin = [kind, r = std::move(reader), time, t = std::move(terms)](
                         embed::node_host&, embed::hosted_cluster& node, embed::call_ptr<> pending) mutable {
            node.read(kind, std::move(r), time.limit, std::move(pending), std::move(t));
        };
        return on_node<Signature>(std::move(begin), std::forward<Token>(token), std::move(finish));
    }

    const within timeout_;
    std::mutex commands_mutex_;
    byte_arena commands_{32 * usual_command_bytes};
};

}  // namespace lockstep
