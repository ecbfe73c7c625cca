// Start, barrier and status of real shared folders.
#include <tests/embed/folder_cluster.hpp>

#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/cancellation_signal.hpp>

#include <functional>

using namespace lockstep;
using namespace embed_test;
using namespace std::chrono_literals;
namespace fs = std::filesystem;

TEST_CASE("after a barrier, a file is on the disk of every shared folder") {
    folder_cluster<> nodes(3);
    nodes.start_all();
    nodes.write(2, "a", "text");
    barrier_result passed = nodes.barrier(2, duration::max()).value();
    while (!passed.not_waited_for.empty()) passed = nodes.barrier(2).value();  // a busy machine has delayed a node
    CHECK(passed.ok);
    CHECK(nodes.read(1, "a") == "text");
    CHECK(nodes.read(3, "a") == "text");

    SECTION("and the status learns how far the disks of the peers are") {
        awaited<node_status> status;
        nodes[1].async_wait_status([](const node_status& s) { return s.peers.at(1).synced == s.commit; },
                                   status.handler());
        CHECK(status.value().files == 1);
    }
}

TEST_CASE("shared folders with the option peers and with founders form one cluster") {
    folder_cluster<> nodes(2);
    nodes.options[1].peers = {std::exchange(nodes.options[1].founders, {}).back()};
    nodes.start_all();
    nodes.write(1, "a", "text");
    nodes.settle(1);
    CHECK(nodes.read(2, "a") == "text");
}

TEST_CASE("a shared folder that the founders omit gets the files once it is added, and ends once it is removed") {
    folder_cluster<> nodes(4);
    for (auto& [id, options] : nodes.options) options.founders.pop_back();
    for (const std::uint64_t id : {1u, 2u, 3u, 4u}) nodes.start(id);
    nodes.write(1, "a", "text");
    nodes.settle(1);
    auto arrival = nodes.changes(4, nodes.cursor(4));
    CHECK(nodes.list(4).empty());

    awaited<> added, removed, ended;
    nodes[2].async_add_member({node_id(4), nodes.options[4].listen}, added.handler());
    REQUIRE_FALSE(added.error());
    CHECK(arrival.value().changes.at(0).path == "a");
    CHECK(nodes.read(4, "a") == "text");

    nodes[4].async_stopped(ended.handler());
    nodes[3].async_remove_member(node_id(4), removed.handler());
    CHECK_FALSE(removed.error());
    CHECK(ended.error() == errc::removed);
}

TEST_CASE("a barrier without a majority times out, and says what it waits for") {
    folder_cluster<> nodes(3);
    nodes.start(1);
    auto late = nodes.barrier(1, 10ms);
    CHECK(late.error() == errc::timed_out);
    CHECK(late.value().missing.starts_with("this node waits for"));
}

TEST_CASE("a barrier of a shared folder takes a path of the tree") {
    folder_cluster<> nodes(2);
    nodes.start_all();
    nodes.write(1, "a", "text");
    awaited<barrier_result> passed, refused;
    nodes[1].async_barrier(within(1h), barrier_scope::all_members, "a", passed.handler());
    CHECK(passed.value().ok);
    CHECK(nodes.read(2, "a") == "text");
    nodes[1].async_barrier(within(1h), barrier_scope::all_members, "../a", refused.handler());
    CHECK(refused.error() == errc::invalid_argument);
}

TEST_CASE("pending barriers of a shared folder are limited, can be cancelled, and end with the node") {
    folder_cluster<> nodes(3);
    nodes.start(1);
    boost::asio::cancellation_signal signal;
    awaited<barrier_result> cancelled;
    nodes[1].async_barrier(within(1h), boost::asio::bind_cancellation_slot(signal.slot(), cancelled.handler()));
    for (std::size_t i = 1; i < embed::hosted_folder::barriers_max; ++i) nodes.barrier(1, 1h);
    CHECK(nodes.barrier(1, 1h).error() == errc::would_block);

    signal.emit(boost::asio::cancellation_type::terminal);
    CHECK(cancelled.error() == boost::asio::error::operation_aborted);
    auto last = nodes.barrier(1, 1h);
    CHECK(nodes.barrier(1, 1h).error() == errc::would_block);

    awaited<> stopped;
    nodes[1].async_stop(stopped.handler());
    CHECK_FALSE(stopped.error());
    CHECK(last.error() == errc::halted);
    CHECK(nodes.barrier(1).error() == errc::halted);
}

TEST_CASE("a shared folder creates its directories with their parents") {
    folder_cluster<> nodes(1);
    nodes.options[1].directory += "/deep/er/";
    nodes.options[1].state_directory = nodes.base() + "/var/lib/state";
    nodes.start_all();
    nodes.write(1, "a", "text");
    nodes.settle(1);
    nodes.kill(1);

    SECTION("but does not create the directory of an existing state again") {
        fs::rename(nodes.base() + "/1", nodes.base() + "/unmounted");
        CHECK(nodes.try_start(1) == errc::not_found);
        CHECK(nodes[1].failure().starts_with("directory: "));
        CHECK_FALSE(fs::exists(nodes.base() + "/1"));

        fs::rename(nodes.base() + "/unmounted", nodes.base() + "/1");
        nodes.start_all();
        CHECK(nodes.read(1, "a") == "text");
    }
}

TEST_CASE("a wrong option fails the start of a shared folder by its name, and creates nothing") {
    const std::pair<std::string, std::function<void(node_options&)>> mistakes[] = {
        {"id: ", [](node_options& o) { o.id = no_node; }},
        {"directory: ", [](node_options& o) { o.directory.clear(); }},
        {"listen: ", [](node_options& o) { o.listen = "no port"; }},
        {"founders: ", [](node_options& o) { o.peers.push_back(o.founders.back()); }},
        {"founders: ", [](node_options& o) { o.founders.push_back(o.founders.back()); }},
        {"peers: ", [](node_options& o) { o.peers.assign(2, std::exchange(o.founders, {}).back()); }},
        {"peers: ", [](node_options& o) { o.peers.swap(o.founders); }},
        {"join: ", [](node_options& o) { o.join = "an invitation"; }},
        {"upload_limit: ", [](node_options& o) { o.upload_limit = 100; }},
        {"inline_max: ", [](node_options& o) { o.inline_max = 1 << 20; }},
        {"cuts: ", [](node_options& o) { o.cuts.min = 0; }},
        {"proposals_max: ", [](node_options& o) { o.proposals_max = 0; }},
        {"state_directory: ", [](node_options& o) { o.state_directory = o.directory + "/inside/state"; }}};
    for (const auto& [name, make] : mistakes) {
        folder_cluster<> nodes(3);
        make(nodes.options[1]);
        CHECK(nodes.try_start(1) == errc::invalid_argument);
        INFO(nodes[1].failure());
        CHECK(nodes[1].failure().starts_with(name));
        CHECK(fs::is_empty(nodes.base()));
    }
}

TEST_CASE("a shared folder whose port is taken does not start, and creates nothing") {
    folder_cluster<> nodes(3);
    nodes.start(1);
    nodes.options[2].listen = nodes.options[1].listen;
    CHECK(nodes.try_start(2) == errc::address_in_use);
    CHECK(nodes[2].failure().starts_with("listen: "));
    CHECK_FALSE(fs::exists(nodes.base() + "/2"));
}

TEST_CASE("a shared folder whose state is removed stops, and tells why") {
    folder_cluster<> nodes(1);
    nodes.start_all();
    auto reader = nodes.changes(1, nodes.cursor(1));
    awaited<> stopped;
    nodes[1].async_stopped(stopped.handler());
    std::error_code ignored;  // the node may still be creating a segment
    fs::remove_all(nodes.path(1, ".lockstep/wal"), ignored);
    CHECK(stopped.error());
    CHECK_FALSE(nodes[1].failure().empty());
    CHECK(reader.error() == errc::halted);
}

TEST_CASE("without may_found, a shared folder starts only if it has a state") {
    folder_cluster<> nodes(1);
    node_options& options = nodes.options[1];
    options.may_found = false;
    CHECK(nodes.try_start(1) == errc::wrong_cluster);
    CHECK_FALSE(fs::exists(options.directory));
    options.may_found = true;
    options.founding_wait = 100ms;
    nodes.start_all();
    options.may_found = false;
    nodes.start_all();
}
