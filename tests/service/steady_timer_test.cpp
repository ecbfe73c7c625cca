#include <lockstep/steady_timer.hpp>

#include <tests/catch.hpp>
#include <tests/service/lone_process.hpp>

#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/bind_executor.hpp>
#include <boost/asio/deferred.hpp>
#include <boost/asio/strand.hpp>

#include <string>

using namespace lockstep;
using namespace std::chrono_literals;
using lockstep::tests::lone_process;
namespace asio = boost::asio;

TEST_CASE("a steady_timer behaves alike in real and in virtual time") {
    const bool is_real = GENERATE(true, false);
    asio::io_context io;
    lone_process p;
    const auto run = [&] {
        io.run();
        p.run();
    };
    std::string ends;
    const auto note = [&ends](const char* name) {
        return [&ends, name](error_code error) {
            ends += name + std::string(error == asio::error::operation_aborted ? " aborted;" : ";");
        };
    };
    steady_timer timer = is_real ? steady_timer(io, 5ms) : steady_timer(p.get_executor(), 5ms);

    SECTION("it waits until its expiry, and completes on the handler's executor") {
        const auto strand = asio::make_strand(timer.get_executor());
        const steady_timer::time_point due = timer.now() + 20ms;
        timer.expires_at(due);
        CHECK(timer.expiry() == due);
        bool is_right = false;
        timer.async_wait(asio::bind_executor(strand, [&](error_code error) {
            is_right = !error && timer.now() >= due && strand.running_in_this_thread();
        }));
        run();
        CHECK(is_right);
    }
    SECTION("a new expiry cancels the waits of this timer only") {
        steady_timer other(timer.get_executor(), 5ms);
        timer.async_wait(note("a"));
        other.async_wait(note("other"));
        timer.async_wait(asio::deferred)(note("b"));
        CHECK(timer.expires_after(steady_timer::duration::max()) == 2);
        CHECK(timer.expiry() == steady_timer::time_point::max());
        CHECK(timer.cancel() == 0);
        CHECK(ends.empty());
        run();
        CHECK(ends == "a aborted;b aborted;other;");
    }
    SECTION("a slot cancels one wait") {
        asio::cancellation_signal signal;
        timer.async_wait(note("a"));
        timer.async_wait(asio::bind_cancellation_slot(signal.slot(), note("b")));
        signal.emit(asio::cancellation_type::total);
        run();
        CHECK(ends == "b aborted;a;");
    }
    SECTION("a move takes the waits along, and the destructor cancels them") {
        steady_timer target(timer.get_executor(), 1h);
        target.async_wait(note("replaced"));
        steady_timer(timer.get_executor(), 1h).async_wait(note("destroyed"));
        timer.async_wait(note("moved"));
        target = steady_timer(std::move(timer));
        run();
        CHECK(ends == "destroyed aborted;replaced aborted;moved;");
    }
}

TEST_CASE("a simulated steady_timer follows the clock of its node") {
    lone_process p;
    steady_timer timer(p.get_executor(), 2s);
    bool has_expired = false;
    timer.async_wait([&](error_code) { has_expired = true; });
    p.clock.stall(3s);
    p.runtime->clock_changed();
    p.run_for(4999ms);
    CHECK(timer.now().time_since_epoch() == 1999ms);
    CHECK_FALSE(has_expired);
    p.run_for(2ms);
    CHECK(has_expired);
}
