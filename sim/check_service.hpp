// Runs your own Asio coroutines against a lockstep::cluster on simulated nodes, in virtual time, through crashes,
// partitions, pauses and clock faults, and your clients outside them. See docs/simulating_a_service.md.
//
//     lockstep::sim::service_test<jobs, printer> test;
//     test.run = [](lockstep::cluster<jobs>& node, printer& out, lockstep::sim::process&) { return serve(node, out); };
//     test.holds = [](const jobs&, const printer& out) { return !out.has_printed_twice; };
//     const lockstep::sim::machine_report report = lockstep::sim::check_service(test);
#pragma once

#include <sim/service/remote.hpp>
#include <sim/service/service_runs.hpp>
#include <sim/user_machine/field_printer.hpp>

#include <lockstep/cluster.hpp>
#include <lockstep/steady_timer.hpp>

#include <boost/asio/awaitable.hpp>

#include <concepts>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

struct lockstep::embed::simulated_handle {
    template <class Cluster>
    static std::shared_ptr<void> make(std::shared_ptr<node_host> host, boost::asio::any_io_executor executor) {
        return std::shared_ptr<Cluster>(
            new Cluster(std::move(host), std::move(executor), within(cluster_options().timeout)));
    }
};

namespace lockstep::sim {

/// `Outside` models the clients and the other systems. Each run value-initialises one, which all nodes share, and which
/// survives their crashes. `Policies` only selects the type of the `cluster`.
template <lockstep::detail::names_commands Machine, std::default_initializable Outside,
          class Policies = standard_policies>
struct service_test {
    static_assert(lockstep::detail::reject_machine<Machine>());
    static_assert(!stored_machine<Machine>, "check_service() needs a state machine in memory, not one on disk");

    /// Spawned after each start of each node. It may return, or run for ever. An exception fails the test. A crash
    /// destroys the coroutine without resuming it. Optional if there is a `client`.
    std::function<boost::asio::awaitable<void>(lockstep::cluster<Machine, Policies>&, Outside&, process&)> run{};

    // Both checks are optional, and may return a reason for false. Their machine has each command that any node has applied.

    /// Must be true after each handler of a node or client, and after each step of the machine.
    std::function<judgement(const Machine&, const Outside&)> holds{};
    /// Asked once the faults are over. The run ends when it is true.
    std::function<judgement(const Machine&, const Outside&)> eventually{};

    std::uint64_t first_seed = 0;
    std::uint64_t seeds = 200;
    std::uint64_t nodes = service_drawing().nodes;
    duration faulty = service_drawing().faulty;  ///< how long the faults last
    duration calm = service_drawing().calm;      ///< the time limit of `eventually`, from then on

    /// Optional. Spawned once on each of `clients` computers outside the cluster, which never crash. It may return, or
    /// run for ever. An exception fails the test.
    std::function<boost::asio::awaitable<void>(remote<Machine, Policies>&, Outside&, process&)> client{};
    std::uint64_t clients = 1;  ///< at most 100

    /// The faults that your service need not survive, by their names in scenarios: "crash", "crash-loop", "cut", "pause",
    /// "drift", "stall-clock" and "lost-answers". "crash" includes "crash-loop". An unknown name fails the test.
    std::vector<std::string> leave_out{};
};

namespace detail {

template <class T>
std::string text_of_encoded(const shared_bytes& bytes, std::uint32_t version) {
    try {
        auto value = T();
        archives::read_value(bytes, value, version);
        return fields_of(value, version);
    } catch (const std::exception&) {
        return "<unreadable>";
    }
}

template <class Machine, class Outside>
service_subject::check erased_check(const std::function<judgement(const Machine&, const Outside&)>& typed) {
    if (!typed) return {};
    return [&typed](const void* state, const void* outside) {
        return typed(*static_cast<const Machine*>(state), *static_cast<const Outside*>(outside));
    };
}

/// `test` must outlive the result.
template <class Machine, class Outside, class Policies>
service_subject subject_of_service(const service_test<Machine, Outside, Policies>& test) {
    using handle = lockstep::cluster<Machine, Policies>;
    service_subject s;
    if constexpr (replicable<Machine>) {  // otherwise service_test gives the one error
        s.kind = lockstep::kind_of<Machine>();
        s.command_text = &text_of_encoded<typename Machine::command>;
        s.answer_text = &text_of_encoded<typename Machine::answer>;
    }
    s.make_outside = []() -> std::shared_ptr<void> { return std::make_shared<Outside>(); };
    s.make_handle = &embed::simulated_handle::make<handle>;
    if (test.run)
        s.run = [&test](void* node, void* outside, process& self) {
            return test.run(*static_cast<handle*>(node), *static_cast<Outside*>(outside), self);
        };
    using service = remote<Machine, Policies>;
    s.make_remote = [](remote_link& link, node_id client) -> std::shared_ptr<void> {
        return std::make_shared<service>(link, client);
    };
    s.client = [&test](void* nodes, void* outside, process& self) {
        return test.client(*static_cast<service*>(nodes), *static_cast<Outside*>(outside), self);
    };
    s.clients = test.client ? test.clients : 0;
    s.holds = erased_check(test.holds);
    s.eventually = erased_check(test.eventually);
    return s;
}

}  // namespace detail

/// Runs the seeds until one fails, and shrinks that one. An exception of the constructor of `Machine` or `Outside`
/// reaches the caller. Only one thread of a process may simulate at a time.
template <class Machine, class Outside, class Policies>
machine_report check_service(const service_test<Machine, Outside, Policies>& test) {
    return detail::check_service_seeds(detail::subject_of_service(test),
                                       {test.nodes, test.faulty, test.calm, test.leave_out}, test.first_seed,
                                       test.seeds);
}

/// Runs one scenario, such as that of a report, without the faults of `leave_out`. `hooks.log` gets all steps, and the nodes' messages.
template <class Machine, class Outside, class Policies>
machine_report check_service(const service_test<Machine, Outside, Policies>& test, const scenario& what,
                             const run_hooks& hooks = {}) {
    return detail::check_service_scenario(detail::subject_of_service(test), what, test.leave_out, hooks);
}

}  // namespace lockstep::sim
