// nodes DIRECTORY ADDRESS ADDRESS ADDRESS: checks portable_file_system, and runs three real nodes on it.
// Each run adds to the cluster in DIRECTORY, and prints its balance. So one system can go on with the states of another.
#include "ledger.hpp"

#include <lockstep/cluster.hpp>
#include <lockstep/testing/file_system_conformance.hpp>
#include <lockstep/tls_policies.hpp>

#include <tests/os/portable_fixture.hpp>

#include <boost/asio/thread_pool.hpp>
#include <boost/asio/use_future.hpp>

#include <iostream>
#include <list>

#if defined(LOCKSTEP_PORTABLE) || !defined(__linux__)
static_assert(std::same_as<lockstep::standard_policies::file_system, lockstep::os::portable_file_system>);
#endif

namespace {

using boost::asio::use_future;
using node = lockstep::cluster<ledger>;

void start(std::list<node>& nodes, boost::asio::thread_pool& handlers, std::uint64_t id, char** arguments) {
    lockstep::cluster_options options;
    options.id = lockstep::node_id(id);
    options.directory = std::string(arguments[0]) + "/" + std::to_string(id);
    options.listen = arguments[id];
    for (std::uint64_t founder = 1; founder <= 3; ++founder)
        options.founders.push_back({lockstep::node_id(founder), arguments[founder]});
    options.timeout = std::chrono::minutes(2);
    const auto log = [id](const lockstep::report& r) { std::clog << std::to_string(id) + ": " + r.text + "\n"; };
    nodes.emplace_back(handlers.get_executor(), options, log).async_start(use_future).get();
}

}  // namespace

int main(int argc, char** argv) try {
    if (argc != 5) throw std::runtime_error("usage: nodes DIRECTORY ADDRESS ADDRESS ADDRESS");
    for (const std::string& failure : lockstep::testing::check_file_system<lockstep::testing::portable_fixture>())
        throw std::runtime_error(failure);

    boost::asio::thread_pool handlers(1);
    std::list<node> nodes;
    for (std::uint64_t id = 1; id <= 3; ++id) start(nodes, handlers, id, argv + 1);
    for (node& n : nodes) n.async_apply({"alice", 10}, use_future).get();
    nodes.front().async_snapshot(use_future).get();
    for (node& n : nodes)
        std::cout << n.async_read([](const ledger& l) { return l.balances.at("alice"); }, use_future).get() << '\n';
    for (node& n : nodes) n.async_stop(use_future).get();
} catch (const std::exception& e) {
    std::cerr << e.what() << '\n';
    return 1;
}
