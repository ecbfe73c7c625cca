// Runs the recipe of docs/stored_machines.md.
#include <manual/counters.hpp>

#include <tests/free_address.hpp>
#include <tests/sqlite/scratch_store.hpp>

#include <boost/asio/thread_pool.hpp>
#include <boost/asio/use_future.hpp>

#include <memory>

TEST_CASE("the recipe's counters survive a restart, reach a newcomer, and come back after their removal") {
    using boost::asio::use_future;
    const sqlite_test::scratch_directory files;
    const lockstep::peer_address founder{lockstep::node_id(1), free_address()};
    const lockstep::peer_address newcomer{lockstep::node_id(2), free_address()};
    boost::asio::thread_pool pool(1);
    const auto start = [&](const lockstep::peer_address& self) {
        lockstep::cluster_options options{self.node, files.path / std::to_string(self.node.value), self.address};
        options.founders = {founder};
        options.timeout = std::chrono::seconds(60);
        options.founding_wait = {};
        options.log_tail_bytes = 0;
        auto node = std::make_unique<counters_node>(pool.get_executor(), options);
        node->async_start(use_future).get();
        return node;
    };
    const auto visits = [](const counters& c) { return c.value_of("visits"); };

    auto one = start(founder);
    CHECK(one->async_apply("visits", use_future).get() == 1);
    one->async_snapshot(use_future).get();  // cuts the log
    CHECK(one->async_apply("visits", use_future).get() == 2);
    one->async_stop(use_future).get();
    one = start(founder);
    CHECK(one->async_apply("visits", use_future).get() == 3);

    auto two = start(newcomer);
    one->async_add_member(newcomer, use_future).get();
    CHECK(two->async_apply("visits", use_future).get() == 4);
    CHECK(two->async_status(use_future).get().installs == 1);

    two->async_stop(use_future).get();
    std::filesystem::remove_all(files.path / "2/store");
    two = start(newcomer);
    CHECK(two->async_read(visits, use_future).get() == 4);
}
