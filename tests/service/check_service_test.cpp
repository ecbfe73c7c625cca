#include <sim/check_service.hpp>

#include <lockstep/feed.hpp>
#include <lockstep/gatherer.hpp>

#include <tests/catch.hpp>

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/experimental/awaitable_operators.hpp>
#include <cereal/types/vector.hpp>

#include <algorithm>
#include <map>
#include <regex>
#include <string>
#include <thread>
#include <vector>

using namespace lockstep;
using namespace std::chrono_literals;
namespace asio = boost::asio;
using namespace asio::experimental::awaitable_operators;

namespace {

/// Sums numbers, and rings once, a second after its first command.
struct sums {
    using command = std::vector<int>;
    using answer = std::vector<int>;

    int total = 0;
    int rings = 0;
    cluster_time due{};
    feed<int> totals{4096};

    answer apply(const command& numbers, const apply_context& at) {
        if (total == 0) due = at.now + 1s;
        answer after;
        for (const int number : numbers) {
            if (number < 0) throw std::runtime_error("a negative number");
            total += number;
            after.push_back(total);
            totals.push(total);
        }
        return after;
    }
    std::optional<cluster_time> next_due() const {
        return total != 0 && rings == 0 ? std::optional(due) : std::nullopt;
    }
    void on_time(const apply_context&) { ++rings; }
    void serialize(auto& ar) { ar(total, rings, due, totals); }
};

struct tally {
    int answered;
    int unknown;
    std::map<node_id, std::uint64_t> cursors;
    std::vector<const sim::process*> starts;
};

using sums_node = cluster<sums>;
using sums_test = sim::service_test<sums, tally>;
constexpr auto with_error = asio::as_tuple(asio::use_awaitable);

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

asio::awaitable<void> add_ones(gatherer<sums>& batches, tally& out) {
    while (out.answered < 200) {
        const auto [error, total] = co_await batches.async_apply(1, with_error);
        out.answered += !error;
        out.unknown += error == errc::outcome_unknown;
        co_await nap(400ms);
    }
}

asio::awaitable<void> follow(sums_node& node, std::uint64_t& cursor) {
    for (;;) {
        const feed_page<int> page = co_await async_follow(node, &sums::totals, cursor, asio::use_awaitable);
        for (const int total : page.events)
            if (total != static_cast<int>(++cursor)) throw std::runtime_error("a gap or a repeat");
    }
}

asio::awaitable<void> busy_service(sums_node& node, tally& out, sim::process& self) {
    out.starts.push_back(&self);
    self.note("draws " + std::to_string(self.random()()));
    gatherer batches(node);
    co_await (add_ones(batches, out) && add_ones(batches, out) && follow(node, out.cursors[self.id()]));
}

/// A short test whose service only calls `f`.
sums_test test_of(std::function<void(sums_node&, tally&, sim::process&)> f) {
    const auto run = [f](sums_node& node, tally& out, sim::process& self) -> asio::awaitable<void> {
        f(node, out, self);
        co_return;
    };
    return {.run = run, .seeds = 1, .faulty = 8s, .calm = 3s};
}

}  // namespace

TEST_CASE("a service with a gatherer, a feed and timers passes through faults") {
    sums_test test{.run = busy_service, .seeds = 12, .nodes = GENERATE(1U, 3U, 5U)};
    test.holds = [](const sums& s, const tally& out) { return s.total >= out.answered && s.rings <= 1; };
    test.eventually = [&test](const sums& s, const tally& out) {
        const auto has_all = [&s](const auto& follower) { return follower.second == s.totals.cursor(); };
        return out.answered >= 200 && s.rings == 1 && out.cursors.size() == test.nodes &&
               std::ranges::all_of(out.cursors, has_all);
    };
    const sim::machine_report told = check_service(test);
    CHECK(says(told, "12 seeds passed"));
    CHECK(told.passed);
    CHECK(told.counts.crashes > 0);
    CHECK((test.nodes == 1 || told.counts.snapshots_installed > 0));
}

TEST_CASE("a failure shrinks to its one fault, and its saved scenario gives the same report") {
    sums_test test{.run = busy_service};
    test.holds = [](const sums&, const tally& out) {
        return std::ranges::all_of(out.starts, &sim::process::is_alive) ? "" : "one has died";
    };
    const sim::machine_report told = check_service(test);
    CHECK(says(told, ": one has died\nThe run has 1 fault:\n"));
    CHECK(says(told, ": crashes"));
    CHECK(says(told, ": draws "));
    CHECK(std::ranges::count(told.text, '\n') < 19);
    CHECK(told.scenario.nodes == 3);
    CHECK(told.scenario.faulty < test.faulty);
    CHECK_FALSE(told.trace.empty());
    CHECK(check_service(test, sim::parse_scenario(to_text(told.scenario)).what).text == told.text);
    test.first_seed = told.seed;
    CHECK(check_service(test).text == told.text);
}

TEST_CASE("a report shows the old notes that the reason of a check names") {
    sums_test test = test_of([](sums_node&, tally& out, sim::process& self) {
        while (out.answered < 200) self.note("refunds order " + std::to_string(++out.answered) + ".");
    });
    auto& check = GENERATE(true, false) ? test.holds : test.eventually;
    check = [](const sums&, const tally& out) { return out.answered == 0 ? "" : "order 8's seat is free"; };
    const sim::machine_report told = check_service(test, scenario_of("faulty 1s\ncalm 1s\n"));
    CHECK(says(told, "refunds order 8."));
    CHECK_FALSE(says(told, "refunds order 89."));
}

TEST_CASE("a report shows the last of many faults") {
    sums_test test = test_of([](auto&...) {});
    test.eventually = [](const sums&, const tally&) { return false; };
    std::string lines = "faulty 9s\ncalm 1s\n";
    for (const int second : {1, 3, 5, 7}) lines += "at " + std::to_string(second) + "s pause 1 for 1s\n";
    const sim::machine_report told = check_service(test, scenario_of(lines));
    CHECK(says(told, "the last:\n  at 3s pause"));
    CHECK(says(told, "at 7s pause"));
}

TEST_CASE("the report of a stuck service lists the calls that have not ended, oldest first") {
    sums_test test;
    test.run = [](sums_node& node, tally& out, sim::process& self) -> asio::awaitable<void> {
        const auto no = [](const auto&) { return false; };
        const auto has_leader = [](const cluster_status& s) { return s.leader != no_node; };
        if (self.id() == node_id(1) && out.unknown++ == 0) node.async_wait(no, asio::detached);  // ends by the crash
        if (self.id() != node_id(2)) co_return;
        co_await node.async_wait_status(has_leader, with_error);
        co_await (node.async_wait(no, with_error) || node.async_wait_status(no, with_error) || nap(1s));
        async_follow(node, &sums::totals, 1000, asio::detached);
        node.async_deposed(term(), asio::detached);
        node.async_events(0, asio::detached);
        node.async_snapshot(asio::detached);
        co_await nap(1s);
        for (int i = 0; i < 100; ++i) node.async_wait(no, asio::detached);
        co_await nap(1s);
        node.async_wait_status(no, asio::detached);
        for (;;) {
            co_await node.async_read_local(no, with_error);
            co_await nap(300ms);
        }
    };
    test.eventually = [](const sums&, const tally&) { return false; };
    const sim::machine_report told =
        check_service(test, scenario_of("faulty 5s\ncalm 5s\nat 1s crash 1 process down 1s\n"));
    INFO(told.text);
    CHECK(std::regex_search(told.text, std::regex("oldest first:\n.*node 2: async_follow\\(cursor 1000\\)\n"
                                                  ".*node 2: async_wait, 100 times\n"
                                                  ".*node 2: async_wait_status\nThe last steps")));
}

TEST_CASE("a fault that the test leaves out is never drawn, unlike the others") {
    const std::string name = GENERATE("crash", "crash-loop", "cut", "pause", "drift", "stall-clock", "lost-answers");
    const auto is_drawn = [&name](const std::vector<std::string>& leave_out) {
        std::string all;
        for (std::uint64_t seed = 0; seed < 100; ++seed)
            all += to_text(sim::draw_service_scenario(seed, {.leave_out = leave_out}));
        return all.find(" " + name + " ") != std::string::npos;
    };
    CHECK(is_drawn({"wipe"}));
    CHECK_FALSE(is_drawn({name}));
    CHECK(is_drawn({name == "cut" ? "pause" : "cut"}));
}

TEST_CASE("a service that cannot survive a crash passes once the test leaves crashes out") {
    sums_test test = test_of([](sums_node&, tally& out, sim::process& self) { out.starts.push_back(&self); });
    test.seeds = 20;
    test.holds = [](const sums&, const tally& out) { return out.starts.size() <= 3; };
    test.leave_out = {"drift", "stall-clock"};
    const sim::machine_report failed = check_service(test);
    CHECK_FALSE(failed.passed);
    CHECK(failed.text.ends_with("\nFaults that the test leaves out: drift, stall-clock"));

    test.leave_out = {"crash"};
    const sim::machine_report passed = check_service(test);
    CHECK(says(passed, "20 seeds passed"));
    CHECK(says(passed, "leaves out: crash"));
    CHECK(passed.counts.partitions > 0);
    CHECK(check_service(test, failed.scenario).passed);

    test.leave_out = {"crash", "stall_clock"};
    for (const sim::machine_report& refused : {check_service(test), check_service(test, failed.scenario)}) {
        CHECK_FALSE(refused.passed);
        CHECK(says(refused, "unknown fault \"stall_clock\""));
    }
}

TEST_CASE("answers are lost only while the faults last") {
    sums_test test{.run = busy_service};
    test.eventually = [](const sums& s, const tally& out) {
        return out.unknown > 10 && out.answered > 10 && s.total == out.unknown + out.answered;
    };
    CHECK(says(check_service(test, scenario_of("faulty 4s\nset lost-answers 1\n")), "passed"));
    CHECK(says(check_service(test, scenario_of("faulty 4s\ncalm 2s\n")), "`eventually` is still false 2s after"));
}

TEST_CASE("a crash destroys the handlers of all kinds of call, and their destructors reach nothing") {
    int begun = 0, destroyed = 0, resumed = 0;
    sums_test test = test_of([&](sums_node& node, tally&, sim::process& self) {
        ++begun;
        const std::shared_ptr<void> guard(nullptr, [&](void*) {
            destroyed += !self.is_alive();
            self.note("last words");
            node.async_apply({1}, [&resumed](error_code, const sums::answer&) { ++resumed; });
        });
        const auto handler = [guard, &self, &resumed](error_code, const auto&...) { resumed += !self.is_alive(); };
        node.async_wait([guard](const sums&) { return false; }, handler);
        node.async_wait_status([](const cluster_status&) { return false; }, handler);
        node.async_apply({0}, handler);
        node.async_lead(handler);
        node.async_snapshot(handler);
        node.async_transfer_leadership(self.id(), handler);
        node.async_stopped(handler);
    });
    test.seeds = 20;
    test.holds = [](const sums& s, const tally&) { return s.total == 0; };
    CHECK(says(check_service(test), "20 seeds passed"));
    CHECK(begun > 21 * 3);
    CHECK(destroyed == begun);
    CHECK(resumed == 0);
}

TEST_CASE("a node that is stopped starts again, and the members stay") {
    sums_test test = test_of([](sums_node& node, tally& out, sim::process& self) {
        out.starts.push_back(&self);
        if (out.starts.size() == 1) node.async_stop(asio::detached);
        else node.async_remove_member(self.id(), [&out](error_code error) { out.answered += error == errc::refused; });
    });
    test.eventually = [](const sums&, const tally& out) { return out.starts.size() == 4 && out.answered == 3; };
    std::string log;
    sim::run_hooks hooks;
    hooks.log = [&log](const std::string& line) { log += line + "\n"; };
    CHECK(says(check_service(test, scenario_of("faulty 5s\n"), hooks), "passed"));
    CHECK(log.find("starts again") != std::string::npos);
    CHECK(log.find("are fixed") != std::string::npos);
}

TEST_CASE("an exception of the service, the machine or a check fails the test") {
    const sums_test throwing = test_of([](auto&...) { throw std::runtime_error("no luck"); });
    CHECK(says(check_service(throwing), "s: no luck\nThe run has no fault."));
    sums_test joined;
    joined.run = [&](sums_node& node, tally& out, sim::process& self) {
        return throwing.run(node, out, self) && nap(1h);
    };
    CHECK(says(check_service(joined, scenario_of("")), "no luck"));
    joined.run = [&](sums_node& node, tally& out, sim::process& self) {
        return nap(1h) && throwing.run(node, out, self);
    };
    CHECK(says(check_service(joined, scenario_of("")), "dropped the right one's exception"));

    sums_test test = test_of([](sums_node& node, auto&...) { node.async_apply({-1}, asio::detached); });
    CHECK(says(check_service(test, scenario_of("")), "apply() throws at "));
    test.holds = [](const sums&, const tally& out) { return out.starts.at(0) != nullptr; };
    CHECK(says(check_service(test, scenario_of("")), "`holds` throws at "));
}

TEST_CASE("a service that leaves the simulation is told so") {
    const auto real_timer = [](sums_node& node, auto&...) { const asio::steady_timer timer(node.get_executor()); };
    CHECK(says(check_service(test_of(real_timer)), "lockstep::steady_timer"));

    const auto thread = [](sums_node& node, auto&...) {
        std::thread([&node] { node.async_apply({1}, asio::detached); }).join();
    };
    CHECK(says(check_service(test_of(thread)), "another thread"));

    int lasting = 0;
    const auto in_command = [&](sums_node& node, auto&...) { node.async_apply({++lasting}, asio::detached); };
    CHECK(says(check_service(test_of(in_command)), "not deterministic"));
    const auto in_note = [&](sums_node&, tally&, sim::process& self) { self.note(std::to_string(++lasting)); };
    CHECK(says(check_service(test_of(in_note)), "not deterministic"));
    const auto real_clock = [](sums_node& node, auto&...) {
        steady_timer(node.get_executor(), std::chrono::steady_clock::now()).async_wait(asio::detached);
    };
    CHECK(says(check_service(test_of(real_clock)), "not deterministic"));
}

TEST_CASE("a test or a scenario that cannot run is refused") {
    CHECK(says(check_service(sums_test{}), "run is not set"));
    CHECK(says(check_service(sums_test{.run = busy_service, .nodes = 0}), "from 1 to 9"));
    CHECK(says(check_service(sums_test{.run = busy_service, .calm = duration::max()}), "24 hours"));
    CHECK(says(check_service(sums_test{.run = busy_service}, sim::scenario()), "workload service"));
    for (const char* line : {"at 1s remove 2", "at 1s wipe 2 for 1s", "at 1s ask 1 o1", "without 2"})
        CHECK(sim::parse_scenario(std::string("scenario 1\nworkload service\n") + line).wrong.find("not available") !=
              std::string::npos);
}

TEST_CASE("each drawn scenario of a service can be saved") {
    for (std::uint64_t seed = 0; seed < 300; ++seed) {
        const sim::scenario drawn = sim::draw_service_scenario(seed, {.nodes = 1 + seed % 9});
        const sim::parsed_scenario read = sim::parse_scenario(to_text(drawn));
        INFO(read.wrong);
        REQUIRE(read.wrong.empty());
        CHECK(read.what.faults == drawn.faults);
    }
}
