// Clients outside the cluster: what a call of a `remote` promises, and that drawn faults find a wrong client.
#include <sim/check_service.hpp>

#include <lockstep/feed.hpp>

#include <tests/catch.hpp>

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/experimental/awaitable_operators.hpp>
#include <cereal/types/vector.hpp>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <system_error>
#include <vector>

namespace clients_test {
namespace {

namespace asio = boost::asio;
using namespace lockstep;
using namespace std::chrono_literals;
using namespace asio::experimental::awaitable_operators;

/// Each command is an entry, and also an event.
struct journal {
    using command = std::uint64_t;
    using answer = bool;

    std::vector<command> entries;
    feed<command> news{4096};

    answer apply(const command& c) {
        entries.push_back(c);
        news.push(c);
        return true;
    }
    void serialize(auto& ar) { ar(entries, news); }
};

struct outside {
    std::map<node_id, std::vector<std::uint64_t>> seen;  ///< by each watcher
    std::set<node_id> finished;
    std::map<int, int> runs;  ///< of each request
};

using node_type = cluster<journal>;
using service_type = sim::remote<journal>;
using test_type = sim::service_test<journal, outside>;

bool says(const sim::machine_report& told, const std::string& words) {
    UNSCOPED_INFO(told.text);
    return told.text.find(words) != std::string::npos;
}

sim::scenario scenario_of(const std::string& lines) {
    const sim::parsed_scenario read = sim::parse_scenario("scenario 1\nworkload service\nquiet\n" + lines);
    REQUIRE(read.wrong.empty());
    return read.what;
}

asio::awaitable<void> nap(duration time) {
    steady_timer timer(co_await asio::this_coro::executor, time);
    co_await timer.async_wait(asio::use_awaitable);
}

// --- whole clients ---------------------------------------------------------------------------------------------------

enum class bug { none, retry_without_session, watch_without_cursor };
constexpr std::uint64_t entries_per_client = 20;

node_id any_node(service_type& service, sim::process& self) {
    return service.nodes()[self.random().below(service.nodes().size())];
}

template <class F>
asio::awaitable<typename std::invoke_result_t<F, node_type&>::value_type> insist(service_type& service,
                                                                                 sim::process& self, F f) {
    for (;;) {
        const auto [error, value] = co_await service.call(any_node(service, self), 1s, f);
        if (!error) co_return value;
        co_await nap(50ms);
    }
}

asio::awaitable<void> write_entries(service_type& service, outside& out, sim::process& self, bug planted) {
    const auto open = [](node_type& node) { return node.async_open_session(asio::use_awaitable); };
    const client_id session = co_await insist(service, self, open);
    for (std::uint64_t number = 1; number <= entries_per_client; ++number) {
        const request_id request{session, number};
        const journal::command entry = self.id().value * 100 + number;
        const auto write = [=](node_type& node) {
            if (planted == bug::retry_without_session) return node.async_apply(entry, asio::use_awaitable);
            return node.async_apply_once(request, entry, asio::use_awaitable);
        };
        co_await insist(service, self, write);
        co_await nap(600ms);
    }
    out.finished.insert(self.id());
}

/// The wrong watcher takes the cursor of the next node after an error.
asio::awaitable<void> watch_entries(service_type& service, outside& out, sim::process& self, bug planted) {
    const auto read_cursor = [](node_type& node) {
        return node.async_read([](const journal& j) { return j.news.cursor(); }, asio::use_awaitable);
    };
    for (std::uint64_t cursor = 0;;) {
        const auto follow = [cursor](node_type& node) -> asio::awaitable<feed_page<std::uint64_t>> {
            auto [error, page] =
                co_await async_follow(node, &journal::news, cursor, within(1s), asio::as_tuple(asio::use_awaitable));
            co_return page;
        };
        const auto [error, page] = co_await service.call(any_node(service, self), 2s, follow);
        if (error && planted == bug::watch_without_cursor) cursor = co_await insist(service, self, read_cursor);
        if (error) continue;
        std::ranges::copy(page.events, std::back_inserter(out.seen[self.id()]));
        cursor = page.cursor;
    }
}

test_type test_of_clients(bug planted) {
    test_type test{.seeds = 10, .faulty = 12s, .clients = 2};
    test.client = [planted](service_type& service, outside& out, sim::process& self) {
        return write_entries(service, out, self, planted) && watch_entries(service, out, self, planted);
    };
    test.holds = [](const journal& j, const outside& out) {
        if (!j.entries.empty() && std::ranges::count(j.entries, j.entries.back()) > 1) return "an entry is repeated";
        for (const auto& [client, seen] : out.seen)
            if (std::ranges::mismatch(seen, j.entries).in1 != seen.end()) return "a watch has a gap";
        return "";
    };
    test.eventually = [](const journal& j, const outside& out) {
        const auto has_all = [&j](const auto& watcher) { return watcher.second == j.entries; };
        return out.finished.size() == 2 && j.entries.size() == 2 * entries_per_client &&
               std::ranges::count_if(out.seen, has_all) == 2;
    };
    return test;
}

// --- single calls ----------------------------------------------------------------------------------------------------

using client_body = std::function<asio::awaitable<void>(service_type&, outside&, sim::process&)>;

/// Passes only if each client returns.
sim::machine_report run_clients(const client_body& body, const std::string& lines = "", std::uint64_t clients = 1) {
    test_type test{.clients = clients};
    test.client = [&body](service_type& service, outside& out, sim::process& self) -> asio::awaitable<void> {
        co_await body(service, out, self);
        out.finished.insert(self.id());
    };
    test.eventually = [clients](const journal&, const outside& out) { return out.finished.size() == clients; };
    return check_service(test, scenario_of("faulty 10s\ncalm 20s\n" + lines));
}

asio::awaitable<node_id> id_of(node_type& node) {
    const cluster_status status = co_await node.async_status(asio::use_awaitable);
    co_return status.id;
}

template <class Exception>
auto throwing(Exception thrown) {
    return [thrown](node_type&) -> asio::awaitable<int> {
        co_await nap(1ms);
        throw thrown;
    };
}

}  // namespace

TEST_CASE("clients with a session and a cursor pass through drawn faults") {
    const sim::machine_report told = check_service(test_of_clients(bug::none));
    CHECK(says(told, "10 seeds passed"));
    CHECK(told.counts.crashes > 0);
}

TEST_CASE("a client that retries without a session is found, and its scenario gives the same report") {
    const test_type test = test_of_clients(bug::retry_without_session);
    const sim::machine_report told = check_service(test);
    CHECK(says(told, "an entry is repeated"));
    CHECK(says(told, ") -> outcome_unknown"));
    CHECK(says(told, "client 10"));
    CHECK(check_service(test, sim::parse_scenario(to_text(told.scenario)).what).text == told.text);
}

TEST_CASE("a watch that loses its cursor when it changes nodes is found") {
    const sim::machine_report told = check_service(test_of_clients(bug::watch_without_cursor));
    CHECK(says(told, "after a handler of client 10"));
    CHECK(says(told, "a watch has a gap"));
}

TEST_CASE("two runs of a seed with clients take the same steps") {
    const auto steps_of = [](std::uint64_t seed) {
        std::string log;
        sim::run_hooks hooks;
        hooks.log = [&log](const std::string& line) { log += line + "\n"; };
        check_service(test_of_clients(bug::none), sim::draw_service_scenario(seed, {.faulty = 12s}), hooks);
        return log;
    };
    const std::string first = steps_of(1);
    CHECK(first.find("client 102: call(node 3) -> ") != std::string::npos);
    CHECK(first == steps_of(1));
    CHECK(first != steps_of(2));
}

TEST_CASE("each client has an id of its own, and its first calls reach their nodes") {
    std::set<node_id> ids;
    const auto body = [&ids](service_type& service, outside&, sim::process& self) -> asio::awaitable<void> {
        ids.insert(self.id());
        for (const node_id node : service.nodes()) {
            const auto [error, id] = co_await service.call(node, 2s, id_of);
            if (!error && id == node) ids.insert(id);
        }
        const auto nothing = [owned = std::make_unique<int>()](node_type&) { return nap(1ms); };
        const auto [error] = co_await service.call(node_id(1), duration::max(), std::ref(nothing));
        CHECK(!error);
    };
    CHECK(says(run_clients(body, "nodes 5\n", 3), "passed"));
    CHECK(ids.size() == 5 + 3);
}

TEST_CASE("a call ends at its time limit or its cancellation, and its function goes on") {
    const auto body = [](service_type& service, outside& out, sim::process&) -> asio::awaitable<void> {
        const steady_timer clock(co_await asio::this_coro::executor);
        for (const int request : {1, 2}) {
            const auto slow = [&out, number = std::make_shared<int>(request)](node_type&) -> asio::awaitable<int> {
                co_await nap(3s);
                co_return ++out.runs[*number];
            };
            const auto begin = clock.now();
            if (request == 1) {
                const auto [error, value] = co_await service.call(node_id(2), 1s, slow);
                CHECK((error == errc::outcome_unknown && value == 0));
            } else {
                const auto first = co_await (service.call(node_id(2), 1h, slow) || nap(1s));
                CHECK(first.index() == 1);
            }
            CHECK(std::chrono::floor<std::chrono::milliseconds>(clock.now() - begin) == 1s);
        }
        CHECK(out.runs.empty());
        co_await nap(3s);
        CHECK(out.runs == std::map<int, int>{{1, 1}, {2, 1}});
    };
    CHECK(says(run_clients(body), "passed"));
}

TEST_CASE("a node that crashes or is down gives outcome_unknown, and never runs the function again") {
    const auto body = [](service_type& service, outside& out, sim::process& self) -> asio::awaitable<void> {
        const auto slow = [&out, request = static_cast<int>(self.id().value)](node_type&) {
            ++out.runs[request];
            return nap(3s);
        };
        const auto [crashed] = co_await service.call(node_id(1), 2s, slow);
        const auto [down] = co_await service.call(node_id(1), 2s, slow);
        CHECK((crashed == errc::outcome_unknown && down == errc::outcome_unknown));
        co_await nap(8s);
        const auto [restarted, id] = co_await service.call(node_id(1), 2s, id_of);
        CHECK(!restarted);
        CHECK(out.runs.at(static_cast<int>(self.id().value)) == 1);
    };
    CHECK(says(run_clients(body, "at 1s crash 1 process down 5s\n", 6), "passed"));
}

TEST_CASE("requests and replies are lost and late, but only while the faults last") {
    std::set<std::string> fates;
    const auto body = [&fates](service_type& service, outside& out, sim::process&) -> asio::awaitable<void> {
        std::map<int, int> runs_at_error;
        const steady_timer clock(co_await asio::this_coro::executor);
        for (int request = 0; clock.now().time_since_epoch() < 15s; ++request) {
            const bool is_calm = clock.now().time_since_epoch() > 10s;
            const auto count = [&out, request](node_type&) -> asio::awaitable<int> { co_return ++out.runs[request]; };
            const auto [error, runs] = co_await service.call(node_id(1), 50ms, count);
            if (error) runs_at_error[request] = out.runs[request];
            if (error && is_calm) fates.insert("lost after the faults");
            co_await nap(20ms);
        }
        for (const auto& [request, runs] : runs_at_error)
            fates.insert(std::to_string(runs) + " runs, later " + std::to_string(out.runs[request]));
    };
    CHECK(says(run_clients(body, "set lost-answers 2\n"), "passed"));
    CHECK(fates == std::set<std::string>{"0 runs, later 0", "0 runs, later 1", "1 runs, later 1"});
}

TEST_CASE("a system_error of the function gives its code, and other exceptions fail the test") {
    const auto with_codes = [](service_type& service, outside&, sim::process&) -> asio::awaitable<void> {
        const error_code ours = errc::too_large;
        const auto of_boost = throwing(boost::system::system_error(ours));
        const auto converted = throwing(std::system_error(ours));
        const auto of_std = throwing(std::system_error(std::make_error_code(std::errc::broken_pipe)));
        const auto [first, a] = co_await service.call(node_id(1), 1s, of_boost);
        const auto [second, b] = co_await service.call(node_id(1), 1s, converted);
        const auto [third, c] = co_await service.call(node_id(1), 1s, of_std);
        CHECK((first == errc::too_large && second == errc::too_large && third == std::errc::broken_pipe));
    };
    CHECK(says(run_clients(with_codes), "passed"));

    const auto without_code = [](service_type& service, outside&, sim::process&) -> asio::awaitable<void> {
        const auto unlucky = throwing(std::runtime_error("no luck"));
        co_await service.call(node_id(2), 1s, unlucky);
    };
    const sim::machine_report told = run_clients(without_code);
    CHECK(says(told, "the service on node 2 throws at "));
    CHECK(says(told, "no luck"));
}

TEST_CASE("a client that calls an unknown node, or uses a real timer, is told so") {
    const auto lost = [](service_type& service, outside&, sim::process&) -> asio::awaitable<void> {
        co_await service.call(node_id(4), 1s, id_of);
    };
    CHECK(says(run_clients(lost), "client 101 throws at 0.000s: it calls node 4, which does not exist"));
    const auto real = [](service_type&, outside&, sim::process&) -> asio::awaitable<void> {
        const asio::steady_timer timer(co_await asio::this_coro::executor);
    };
    CHECK(says(run_clients(real), "client 101 uses a real timer"));
    CHECK(says(run_clients(real, "", 0), "no `client` runs"));
    CHECK(says(run_clients(real, "", 101), "at most 100"));
}

TEST_CASE("the report of a stuck client lists its call, and the call on the node") {
    const auto body = [](service_type& service, outside&, sim::process&) -> asio::awaitable<void> {
        const auto wait = [](node_type& node) {
            return node.async_wait([](const journal&) { return false; }, asio::use_awaitable);
        };
        co_await service.call(node_id(3), 1h, wait);
    };
    const sim::machine_report told = run_clients(body);
    CHECK(says(told, "oldest first:\n  0.000s  client 101: call(node 3)\n"));
    CHECK(says(told, "node 3: async_wait\n"));
}

}  // namespace clients_test
