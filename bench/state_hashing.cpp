// Measures what comparing states costs three nodes in one process, while one client commits without a pause.
// The arguments are the size of the state in MB, and the seconds of the run.
#include <lockstep/cluster.hpp>

#include <tests/free_address.hpp>
#include <tests/os/temporary_directory.hpp>

#include <benchmark/benchmark.h>
#include <boost/asio/thread_pool.hpp>
#include <boost/asio/use_future.hpp>
#include <cereal/types/map.hpp>
#include <cereal/types/string.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace {

using boost::asio::use_future;
using steady = std::chrono::steady_clock;
using seconds = std::chrono::duration<double>;
constexpr std::uint64_t node_count = 3, row_bytes = 1000;

std::atomic<double> state_seconds = 0;  ///< that all nodes have spent on copying, serializing and destroying states

void timed(const auto& work) {
    const steady::time_point begin = steady::now();
    work();
    state_seconds += seconds(steady::now() - begin).count();
}

struct table {
    using command = std::uint64_t;  ///< the number of rows; also changes the first one
    using answer = bool;
    std::map<std::uint64_t, std::string> rows;

    table() = default;
    table(const table& other) {
        timed([&] { rows = other.rows; });
    }
    table& operator=(const table&) = delete;
    ~table() {
        timed([&] { rows.clear(); });
    }

    answer apply(command count) {
        while (rows.size() < count) rows.emplace_hint(rows.end(), rows.size(), std::string(row_bytes, 'x'));
        ++rows.begin()->second.front();
        return true;
    }
    void serialize(auto& ar) {
        timed([&] { ar(rows); });
    }
};
using node_type = lockstep::cluster<table>;

std::vector<std::unique_ptr<node_type>> start_nodes(boost::asio::thread_pool& pool, const std::string& directory) {
    lockstep::cluster_options options;
    options.timeout = std::chrono::minutes(2);
    options.log_bytes_max = std::uint64_t{1} << 40;  // no snapshot of their own
    for (std::uint64_t id = 1; id <= node_count; ++id)
        options.founders.push_back({lockstep::node_id(id), free_address()});
    std::vector<std::unique_ptr<node_type>> nodes;
    for (const lockstep::peer_address& founder : options.founders) {
        options.id = founder.node;
        options.listen = founder.address;
        options.directory = directory + "/" + std::to_string(founder.node.value);
        nodes.push_back(std::make_unique<node_type>(pool.get_executor(), options));
        nodes.back()->async_start(use_future).get();
    }
    return nodes;
}

/// Returns the sorted seconds of the commits.
std::vector<double> commit_while(node_type& node, table::command rows, const auto& goes_on) {
    std::vector<double> times;
    do {
        const steady::time_point begin = steady::now();
        node.async_apply(rows, use_future).get();
        times.push_back(seconds(steady::now() - begin).count());
    } while (goes_on());
    std::ranges::sort(times);
    return times;
}

void state_hashing(benchmark::State& run) {
    const auto rows = static_cast<std::uint64_t>(run.range(0)) * 1'000'000 / row_bytes;
    const lockstep::testing::temporary_directory place;
    boost::asio::thread_pool pool(1);
    const auto nodes = start_nodes(pool, place.path());
    for (const auto& node : nodes) node->async_apply(rows, use_future).get();
    node_type& leader = *nodes.at(nodes.front()->async_status(use_future).get().leader.value - 1);

    for ([[maybe_unused]] auto _ : run) {
        state_seconds = 0;
        const steady::time_point end = steady::now() + std::chrono::seconds(run.range(1));
        const std::vector<double> times = commit_while(leader, rows, [end] { return steady::now() < end; });
        run.counters["share_percent"] = 100 * state_seconds / node_count / static_cast<double>(run.range(1));
        run.counters["p50_us"] = 1e6 * times[times.size() / 2];
        run.counters["p99_us"] = 1e6 * times[times.size() * 99 / 100];
        run.counters["longest_ms"] = 1e3 * times.back();

        const auto saved = leader.async_snapshot(use_future);
        const auto is_saving = [&] { return saved.wait_for(seconds(0)) != std::future_status::ready; };
        run.counters["longest_at_snapshot_ms"] = 1e3 * commit_while(leader, rows, is_saving).back();
    }
}
BENCHMARK(state_hashing)->Args({1, 30})->Args({1000, 300})->Iterations(1)->Unit(benchmark::kSecond);

}  // namespace
