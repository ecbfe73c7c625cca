// A node under the load of its own clients, for tests/released/cluster_upgrade.sh. It also builds with 0.6.
//   counting_node ID DIRECTORY ADDRESS...
// Prints "ANSWERS INSTALLS" ten times a second, until SIGTERM. Ends with 1 at a wrong answer or a report of an error.
#include <lockstep/cluster.hpp>

#include <boost/asio/thread_pool.hpp>
#include <boost/asio/use_future.hpp>
#include <cereal/types/map.hpp>
#include <cereal/types/utility.hpp>

#include <atomic>
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <limits>
#include <map>
#include <thread>
#include <vector>

namespace {

using boost::asio::use_future;

/// Counts the requests of each client. The NaN has other bytes from the first mark on.
struct counters {
    using command = std::uint64_t;
    using answer = std::pair<std::uint64_t, double>;
    std::map<std::uint64_t, std::uint64_t> counts;
    answer apply(command client) { return {++counts[client], -std::numeric_limits<double>::quiet_NaN()}; }
    void serialize(auto& ar) { ar(counts); }
};

constexpr int clients = 8;
std::atomic<bool> is_stopping = false;
std::atomic<std::uint64_t> answers = 0;

[[noreturn]] void fail(const std::string& why) {
    std::cerr << why << '\n';
    std::_Exit(1);
}

void run_client(lockstep::cluster<counters>& node) {
    lockstep::request_id next{{}, 1};
    while (!is_stopping) {
        try {
            if (next.client == lockstep::client_id{}) next.client = node.async_open_session(use_future).get();
            if (node.async_apply_once(next, next.client.value, use_future).get().first != next.number)
                fail("a request was lost, or applied twice");
            ++next.number;
            ++answers;
        } catch (const boost::system::system_error& e) {
            if (e.code() != lockstep::errc::outcome_unknown && e.code() != lockstep::errc::timed_out)
                fail(e.what() + node.failure());
        }
    }
}

}  // namespace

int main(int argc, char** argv) {
    const std::vector<std::string> words(argv + 1, argv + argc);
    lockstep::cluster_options options{.id = lockstep::node_id(std::stoul(words.at(0))), .directory = words.at(1)};
    for (std::size_t i = 2; i < words.size(); ++i) options.founders.push_back({lockstep::node_id(i - 1), words[i]});
    options.listen = words.at(options.id.value + 1);
    options.log_bytes_max = 128 << 10;
    options.log_tail_bytes = 16 << 10;
    std::signal(SIGTERM, [](int) { is_stopping = true; });

    boost::asio::thread_pool handlers(1);
    lockstep::cluster<counters> node(handlers.get_executor(), options, [](const lockstep::report& r) {
        if (r.severity >= lockstep::report::level::error) fail(r.text);
    });
    std::vector<std::jthread> threads;
    try {
        node.async_start(use_future).get();
        for (int i = 0; i < clients; ++i) threads.emplace_back([&] { run_client(node); });
        for (; !is_stopping; std::this_thread::sleep_for(std::chrono::milliseconds(100)))
            std::cout << answers << ' ' << node.async_status(use_future).get().installs << std::endl;
        threads.clear();
        node.async_stop(use_future).get();
    } catch (const boost::system::system_error& e) {
        fail(e.what() + node.failure());
    }
}
