// Locks of real shared folders.
#include <tests/embed/folder_cluster.hpp>

#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/cancellation_signal.hpp>

using namespace lockstep;
using namespace embed_test;
using namespace std::chrono_literals;

namespace {

struct locking_folders : folder_cluster<> {
    locking_folders() : folder_cluster(2) { start_all(); }

    auto lock(std::uint64_t id, const lock_options& wanted = {"job"}) {
        awaited<folder_lock> taken;
        (*this)[id].async_lock(wanted, taken.handler());
        return taken;
    }
    error_code unlock(std::uint64_t id, const folder_lock& held) {
        awaited<std::string> released;
        (*this)[id].async_unlock(held, released.handler());
        return released.error();
    }
};

}  // namespace

TEST_CASE("the next holder of a folder's lock finds the edits of the last one") {
    locking_folders nodes;
    const folder_lock first = nodes.lock(1).value();
    REQUIRE(first.is_held());
    CHECK(nodes.lock(2, {.name = "job", .timeout = 0s}).error() == errc::busy);
    CHECK(nodes.lock(2, {.name = "job", .timeout = 100ms}).error() == errc::timed_out);
    CHECK(nodes.lock(2, {""}).error() == errc::invalid_argument);

    boost::asio::cancellation_signal cancel;
    awaited<folder_lock> cancelled;
    nodes[2].async_lock({"job", 1h}, boost::asio::bind_cancellation_slot(cancel.slot(), cancelled.handler()));
    auto second = nodes.lock(2);
    CHECK_FALSE(second.is_done_within(200ms));
    cancel.emit(boost::asio::cancellation_type::terminal);
    CHECK(cancelled.error() == boost::asio::error::operation_aborted);

    nodes.write(1, "counter", "1");
    CHECK(nodes.unlock(2, first) == errc::lock_lost);
    CHECK_FALSE(nodes.unlock(1, first));
    CHECK_FALSE(first.is_held());
    CHECK(second.value().fence() > first.fence());
    CHECK(nodes.read(2, "counter") == "1");
    nodes.kill(2);
    CHECK_FALSE(second.value().is_held());
}

TEST_CASE("a folder's lock is released with its last copy, and lost with the majority") {
    locking_folders nodes;
    CHECK_FALSE(nodes.lock(2, {"job", 1h}).error());
    const folder_lock held = nodes.lock(1, {"job", 6s}).value();
    awaited<> ended;
    nodes[1].async_lock_ended(held, ended.handler());
    CHECK_FALSE(ended.is_done_within(3200ms));
    CHECK(held.is_held());
    nodes.kill(2);
    CHECK(ended.error() == errc::lock_lost);
    CHECK_FALSE(held.is_held());
    CHECK(nodes.unlock(1, held) == errc::lock_lost);
}
