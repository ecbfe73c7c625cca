// Runs the recipes of docs/calls.md that have other policies, in an empty working directory.
#include "plugin/plugin.hpp"

#include <manual/counted.hpp>
#include <manual/secure.hpp>

#include <sim/core/scenario.hpp>
#include <tests/free_address.hpp>

#include <iostream>

int main() {
    int failures = 0;
    const auto check = [&](bool holds, const char* what) {
        std::cout << (holds ? "ok: " : "FAILED: ") << what << std::endl;
        failures += !holds;
    };
    asio::thread_pool pool(1);

    const std::vector<std::string> addresses{free_address(), free_address(), free_address(), free_address()};
    check(asio::co_spawn(pool, form_restart_and_replace(addresses), asio::use_future).get() == 20,
          "an encrypted cluster keeps its state through a restart and a replacement");

    counted_node node(pool.get_executor(), {lockstep::node_id(1), "counted"});
    node.async_start(asio::use_future).get();
    node.async_apply({"alice", 1}, asio::use_future).get();
    const std::uint64_t before = counted_log::appends;
    node.async_apply({"alice", 1}, asio::use_future).get();
    check(counted_log::appends > before, "a node writes through the log of its policies");

    pass_barrier("folder");
    check(start_without_options() == lockstep::errc::invalid_argument, "an error of a shared library equals its errc");
    check(lockstep::sim::to_text(1500ms) == "1.5s", "the simulator links");
    return failures == 0 ? 0 : 1;
}
