// nodes DIRECTORY ADDRESS ADDRESS ADDRESS: checks portable_file_system, and runs three real nodes of each ledger on it.
// Each run adds to the clusters in DIRECTORY, and prints their balances. So one system can go on with another's states.
#include "ledger.hpp"

#include <lockstep/cluster.hpp>
#include <lockstep/testing/file_system_conformance.hpp>
#include <lockstep/tls_policies.hpp>

#include <tests/os/portable_fixture.hpp>

#include <boost/asio/thread_pool.hpp>
#include <boost/asio/use_future.hpp>

#include <filesystem>
#include <iostream>
#include <list>
#include <tuple>

#if defined(LOCKSTEP_PORTABLE) || !defined(__linux__)
static_assert(std::same_as<lockstep::standard_policies::file_system, lockstep::os::portable_file_system>);
#endif

namespace {

using boost::asio::use_future;
namespace fs = std::filesystem;

lockstep::cluster_options options_of(std::uint64_t id, const fs::path& directory, char** addresses) {
    lockstep::cluster_options options;
    options.id = lockstep::node_id(id);
    options.directory = directory / std::to_string(id);
    options.listen = addresses[id - 1];
    for (std::uint64_t founder = 1; founder <= 3; ++founder)
        options.founders.push_back({lockstep::node_id(founder), addresses[founder - 1]});
    options.timeout = std::chrono::minutes(2);
    options.log_tail_bytes = 0;
    return options;
}

/// Returns the number of snapshots that node 3 has installed.
template <class Ledger>
std::uint64_t run_cluster(const fs::path& directory, char** addresses) {
    boost::asio::thread_pool handlers(1);
    std::list<lockstep::cluster<Ledger>> nodes;
    for (std::uint64_t id = 1; id <= 3; ++id) {
        const auto log = [id](const lockstep::report& r) { std::clog << std::to_string(id) + ": " + r.text + "\n"; };
        nodes.emplace_back(handlers.get_executor(), options_of(id, directory, addresses), log);
        nodes.back().async_start(use_future).get();
    }
    for (auto& n : nodes) std::ignore = n.async_apply({"alice", 10}, use_future).get();
    for (auto& n : nodes) std::ignore = n.async_snapshot(use_future).get();
    auto& last = nodes.back();
    last.async_wait([](const ledger& l) { return l.pending.empty(); }, use_future).get();
    for (auto& n : nodes)
        std::cout << n.async_read([](const ledger& l) { return l.balances.at("alice"); }, use_future).get() << '\n';
    const std::uint64_t installs = last.async_status(use_future).get().installs;
    for (auto& n : nodes) n.async_stop(use_future).get();
    return installs;
}

}  // namespace

int main(int argc, char** argv) try {
    if (argc != 5) throw std::runtime_error("usage: nodes DIRECTORY ADDRESS ADDRESS ADDRESS");
    for (const std::string& failure : lockstep::testing::check_file_system<lockstep::testing::portable_fixture>())
        throw std::runtime_error(failure);

    const fs::path directory = argv[1];
    run_cluster<ledger>(directory / "memory", argv + 2);
    // Node 2 must unpack its checkpoint of the last run, and node 3 must fetch one.
    fs::remove_all(directory / "disk/2/store");
    const bool was_emptied = fs::remove_all(directory / "disk/3") != 0;
    const std::uint64_t installs = run_cluster<stored_ledger>(directory / "disk", argv + 2);
    if (was_emptied && installs == 0) throw std::runtime_error("node 3 has installed no checkpoint");
} catch (const std::exception& e) {
    std::cerr << e.what() << '\n';
    return 1;
}
