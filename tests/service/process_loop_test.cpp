#include <lockstep/steady_timer.hpp>

#include <tests/catch.hpp>
#include <tests/service/lone_process.hpp>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/asio/experimental/channel.hpp>
#include <boost/asio/strand.hpp>

#include <optional>
#include <string>
#include <thread>

using namespace lockstep;
using namespace std::chrono_literals;
using lockstep::tests::lone_process;
namespace asio = boost::asio;
using namespace asio::experimental::awaitable_operators;

namespace {

using numbers = asio::experimental::channel<void(error_code, int)>;
/// Counts the steps of all coroutines. Its use count tells how many frames exist.
using steps = std::shared_ptr<int>;

asio::awaitable<void> nap(steps made, duration time) {
    steady_timer timer(co_await asio::this_coro::executor, time);
    co_await timer.async_wait(asio::use_awaitable);
    ++*made;
}

/// Starts more work as its frame unwinds.
struct last_words {
    ~last_words() {
        asio::co_spawn(asio::make_strand(executor), nap(made, 0s), asio::detached);
        steady_timer(executor).async_wait([counted = made](error_code) { ++*counted; });
    }
    asio::any_io_executor executor;
    steps made;
};

asio::awaitable<void> produce(steps made, numbers& to) {
    for (;;) {
        co_await (nap(made, 300us) || nap(made, 1h));
        co_await to.async_send(error_code(), 1, asio::use_awaitable);
    }
}
asio::awaitable<void> consume(steps made, numbers& from) {
    for (;;) {
        co_await from.async_receive(asio::use_awaitable);
        co_await asio::co_spawn(asio::make_strand(from.get_executor()), nap(made, 500us), asio::use_awaitable);
    }
}
asio::awaitable<void> pipeline(steps made) {
    const asio::any_io_executor executor = co_await asio::this_coro::executor;
    const last_words guard{executor, made};
    numbers pipe(executor);
    asio::co_spawn(executor, consume(made, pipe), asio::detached);
    co_await (produce(made, pipe) && consume(made, pipe));
}

asio::awaitable<void> report_end(steps made, numbers& ended) {
    const std::shared_ptr<numbers> guard(&ended, [](numbers* to) { to->try_send(error_code(), 1); });
    co_await nap(made, 1h);
}
asio::awaitable<void> await_child(steps made) {
    numbers ended(co_await asio::this_coro::executor, 1);
    asio::co_spawn(ended.get_executor(), report_end(made, ended), asio::detached);
    co_await consume(made, ended);
}

}  // namespace

TEST_CASE("in a crash, a destructor may send to a channel on which another coroutine waits") {
    const auto made = std::make_shared<int>();
    lone_process p;
    asio::co_spawn(p.get_executor(), await_child(made), asio::detached);
    p.run();
    p.crash();
    CHECK(*made == 0);
    CHECK(made.use_count() == 1);
}

TEST_CASE("a crash after any event frees all frames, and resumes none") {
    const bool is_on_strand = GENERATE(false, true);
    int most_steps = 0;
    for (int events = 0; events < 200; ++events) {
        INFO(events);
        const auto made = std::make_shared<int>();
        lone_process p;
        asio::co_spawn(is_on_strand ? asio::any_io_executor(asio::make_strand(p.get_executor())) : p.get_executor(),
                       pipeline(made), asio::detached);
        for (int i = 0; i < events; ++i) p.w.step();
        most_steps = *made;
        p.crash();
        p.run();
        REQUIRE(*made == most_steps);
        REQUIRE(made.use_count() == 1);
        REQUIRE(p.loop.use_count() == 1);
        REQUIRE_FALSE(p.loop->has_real_io());
    }
    CHECK(most_steps > 10);
}

TEST_CASE("a timer and a channel may outlive their process") {
    const auto made = std::make_shared<int>();
    std::optional<lone_process> p(std::in_place);
    steady_timer timer(p->get_executor(), 1s);
    numbers pipe(p->get_executor());
    asio::co_spawn(p->get_executor(), consume(made, pipe), asio::detached);
    p->run();
    p.reset();
    timer.async_wait([made](error_code) { ++*made; });
    pipe.close();
    CHECK(*made == 0);
    CHECK(made.use_count() == 1);
}

TEST_CASE("handlers run in order, one in each event, and not during a pause") {
    lone_process p;
    std::string order;
    asio::dispatch(p.get_executor(), [&] {
        asio::post(p.get_executor(), [&] { order += 'd'; });
        asio::dispatch(p.get_executor(), [&] { order += 'a'; });
        order += 'b';
    });
    asio::post(p.get_executor(), [&] { order += 'c'; });
    p.who->runs_from = p.w.now() + 1s;
    p.run_for(999ms);
    CHECK(order.empty());
    p.run();
    CHECK(order == "abcd");
    CHECK(p.w.events_executed() == 3);
}

TEST_CASE("the loop notices a real timer, a socket and a resolver") {
    const auto made = std::make_shared<int>();
    lone_process p;
    SECTION("a timer") {
        const auto timer = std::make_shared<asio::steady_timer>(p.get_executor(), 1h);
        timer->async_wait([timer, made](error_code) {});
    }
    SECTION("a socket") { const asio::ip::tcp::socket unopened(p.get_executor()); }
    SECTION("a resolver") { const asio::ip::tcp::resolver unused(p.get_executor()); }
    CHECK(p.loop->has_real_io());
    p.crash();
    CHECK(made.use_count() == 1);
}

TEST_CASE("the loop notices another thread, and keeps it out of the world") {
    lone_process p;
    CHECK_FALSE(p.loop->has_seen_thread());
    std::thread([&p] {
        asio::post(p.get_executor(), [] {});
        steady_timer(p.get_executor(), 1s).async_wait(asio::detached);
    }).join();
    CHECK(p.loop->has_seen_thread());
    CHECK_FALSE(p.w.step());
}
