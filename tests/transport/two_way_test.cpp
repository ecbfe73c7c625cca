// Nodes have an urgent channel, measure their links, and send both ways on each connection.
#include <lockstep/testing/loopback_streams.hpp>
#include <lockstep/testing/manual_runtime.hpp>
#include <lockstep/testing/watched_transport.hpp>
#include <lockstep/transport/stream_transport.hpp>

#include <tests/catch.hpp>

#include <map>
#include <memory>
#include <string>

namespace two_way_test {

using namespace lockstep;
using namespace std::chrono_literals;

using network = testing::loopback_network<testing::manual_runtime>;
using link_type = stream_transport<testing::manual_runtime, network::node>;
static_assert(measures_links<link_type>);

constexpr node_id one(1), two(2);

struct end : testing::watched_transport<link_type> {
    end(testing::manual_runtime& rt, network& net, const hello& self, const std::string& listen) : streams(net) {
        link = std::make_unique<link_type>(rt, streams);
        transport_callbacks c = callbacks();
        c.interrupted = [this](node_id) { ++interruptions; };
        c.already_running = [this](node_id) { is_second = true; };
        REQUIRE(link->start(self, listen, {{one, "node1:1"}, {two, "node2:1"}}, std::move(c)));
    }
    ~end() { link = nullptr; }
    end(const end&) = delete;
    end& operator=(const end&) = delete;

    network::node streams;
    int interruptions = 0;
    bool is_second = false;
};

struct nodes {
    /// With an empty address, node 2 can only dial out.
    explicit nodes(const std::string& second_address = "node2:1")
        : a(rt, net, {one, disk_id::from(1, 1), {}}, "node1:1"),
          b(rt, net, {two, disk_id::from(2, 1), {}}, second_address) {
        rt.advance(1100ms);
    }
    /// Lets the network move only once in each `step`.
    void crawl(duration step, duration total) {
        for (duration passed{}; passed < total; passed += step) {
            net.stall(true);
            rt.advance(step);
            net.stall(false);
            for (int i = 0; i < 40; ++i) rt.run_one();
        }
    }

    testing::manual_runtime rt;
    network net{rt};
    end a, b;
};

shared_bytes of_size(std::size_t bytes) { return shared_bytes(byte_buffer(bytes)); }

TEST_CASE("an urgent frame overtakes a long one, whichever node dialled") {
    nodes n(GENERATE("node2:1", ""));
    n.net.read_max = 1000;
    REQUIRE(n.a.link->send(two, channel::control, of_size(1 << 20)));
    REQUIRE(n.a.link->send(two, channel::urgent, of_size(5)));
    REQUIRE(n.rt.run_until([&] { return n.b.frames.size() == 2; }));
    CHECK(n.b.frames[0].second.size() == 5);
}

TEST_CASE("two nodes share their connections for bulk and urgent frames") {
    nodes n;
    n.rt.advance(20s);
    CHECK(n.net.connections() == 4);
    for (const channel on : {channel::bulk, channel::urgent}) CHECK((n.a.reaches(2, on) && n.b.reaches(1, on)));
}

TEST_CASE("an urgent frame travels as control while its own connection is down") {
    nodes n("");
    for (int i = 0; i < 2; ++i) n.net.cut_last();
    n.rt.run_until_idle();
    REQUIRE_FALSE(n.a.reaches(2, channel::urgent));
    REQUIRE(n.a.link->send(two, channel::urgent, of_size(5)));
    n.rt.run_until_idle();
    CHECK(n.b.frames.size() == 1);
}

TEST_CASE("a peer older than 0.6 is refused in one line, whichever node dials") {
    testing::manual_runtime rt;
    network net(rt);
    const bool is_dialled = GENERATE(true, false);
    end a(rt, net, {one, disk_id::from(1, 1), {}}, is_dialled ? "" : "node1:1");
    end old(rt, net, {two, disk_id::from(2, 1), {}, /*log_format=*/4}, is_dialled ? "node2:1" : "");
    rt.advance(10s);
    CHECK(a.hellos.empty());
    CHECK(a.reported_only("node 2 reads log format 4, and this node needs format 5: upgrade that node. "
                          "From a release before 0.6, upgrade all nodes at once, or to 0.6 first"));
    if (!is_dialled) CHECK(old.reported_only("upgrade the older node"));
}

TEST_CASE("a node that can only dial out gets frames on all channels, and its loss is reported") {
    nodes n("");
    for (const channel on : {channel::control, channel::bulk, channel::urgent})
        CHECK(n.a.link->send(two, on, of_size(100'000)));
    n.rt.advance(20s);
    CHECK(n.b.received() == 3);
    CHECK(n.a.lost.empty());
    CHECK(n.a.link->why_unconnected(two).empty());

    n.b.link->stop();
    n.rt.advance(2s);
    CHECK(n.a.lost == std::vector{two});
    CHECK(n.a.interruptions == 2);
    CHECK_FALSE(n.a.reaches(2));
    CHECK(n.a.link->why_unconnected(two) == make_error_code(errc::connection_refused).message());
}

TEST_CASE("a second process with a peer's id is refused until the first has ended") {
    nodes n;
    const hello second{two, disk_id::from(2, GENERATE(1u, 2u)), {}, newest_log_format, /*run=*/7};
    end copy(n.rt, n.net, second, "");
    n.rt.advance(10s);
    CHECK(copy.is_second);
    CHECK_FALSE(copy.reaches(1));
    CHECK((n.a.lost.empty() && n.b.lost.empty()));
    n.b.link->stop();
    n.rt.advance(2s);
    CHECK(n.a.hellos.back() == second);
}

TEST_CASE("the peer's connection takes over from a broken one") {
    nodes n;
    const std::size_t hellos = n.a.hellos.size() + n.b.hellos.size();
    n.net.cut_first();
    REQUIRE(n.rt.run_until([&] { return n.a.lost.size() + n.b.lost.size() == 1; }));
    CHECK(n.a.hellos.size() + n.b.hellos.size() == hellos + 1);
    CHECK(n.a.reaches(2));
    CHECK(n.b.reaches(1));
}

TEST_CASE("a frame that takes a minute shows its progress, and ends no connection") {
    nodes n(GENERATE("node2:1", ""));
    const channel on = GENERATE(channel::control, channel::bulk);
    n.net.read_max = 100;
    CHECK(n.b.link->arriving_at(one, on) == time_point{});
    REQUIRE(n.a.link->send(two, on, of_size(1 << 20)));
    n.crawl(500ms, 60s);
    CHECK(n.b.received() == 0);
    CHECK(n.rt.now() - n.b.link->arriving_at(one, on) <= 500ms);
    CHECK(n.a.lost.size() + n.b.lost.size() == 0);
    CHECK(n.a.interruptions + n.b.interruptions == 0);
}

TEST_CASE("pings that arrive in parts are no progress of a message") {
    nodes n;
    n.net.read_max = 3;
    n.rt.advance(20s);
    for (const channel on : {channel::control, channel::bulk}) CHECK(n.b.link->arriving_at(one, on) == time_point{});
    CHECK(n.b.lost.empty());
}

TEST_CASE("the round trip follows a lasting delay, and not one pause") {
    nodes n;
    const auto delay_pings = [&](int count) {
        for (int i = 0; i < count; ++i) {
            n.net.stall(true);
            n.rt.advance(1s);
            n.net.stall(false);
            n.rt.run_until_idle();
        }
    };
    delay_pings(2);
    CHECK(n.a.link->round_trip(two) == 0ms);
    delay_pings(1);
    CHECK(n.a.link->round_trip(two) == 100ms);
    n.rt.advance(1s);
    CHECK(n.a.link->round_trip(two) == 0ms);
}

TEST_CASE("both ends give up connections that have fallen silent") {
    nodes n(GENERATE("node2:1", ""));
    n.net.stall(true);
    n.rt.advance(6s);
    CHECK_FALSE(n.a.reaches(2));
    CHECK_FALSE(n.b.reaches(1));
    CHECK(n.b.link->why_unconnected(one) == "it has stopped answering");
    n.net.stall(false);
    CHECK(n.rt.run_until([&] { return n.a.reaches(2, channel::bulk) && n.a.reaches(2, channel::urgent); }));
}

TEST_CASE("connections at rest stay open with few pings, also if only one end rests") {
    nodes n(GENERATE("node2:1", ""));
    const bool both_rest = GENERATE(true, false);
    n.a.link->set_resting(two, true);
    n.b.link->set_resting(one, both_rest);
    const std::uint64_t before = n.a.link->counters().bytes_sent;
    n.rt.advance(100s);
    const std::uint64_t pings_and_pongs = (n.a.link->counters().bytes_sent - before) / (framing::header_bytes + 8);
    if (both_rest) CHECK(pings_and_pongs <= 60);
    n.a.link->set_resting(two, false);
    n.rt.advance(10s);
    CHECK(n.a.lost.size() + n.b.lost.size() == 0);
    CHECK(n.a.interruptions + n.b.interruptions == 0);
}

TEST_CASE("a peer that loses power at rest is noticed on all channels, and sooner once the rest has ended") {
    nodes n;
    n.a.link->set_resting(two, true);
    n.b.link->set_resting(one, true);
    n.rt.advance(30s);
    n.net.stall(true);
    const bool rests = GENERATE(true, false);
    n.a.link->set_resting(two, rests);
    n.rt.advance(rests ? 9s : 5s);
    for (const channel on : {channel::control, channel::bulk, channel::urgent}) CHECK_FALSE(n.a.reaches(2, on));
}

TEST_CASE("a peer that is away is dialled rarely at rest, and at once afterwards") {
    nodes n;
    n.b.link->stop();
    n.rt.advance(2s);
    n.a.link->set_resting(two, true);
    const std::size_t before = n.net.connects;
    n.rt.advance(100s);
    const std::size_t at_rest = n.net.connects;
    CHECK(at_rest - before <= 11);
    n.a.link->set_resting(two, false);
    n.rt.advance(1ms);
    CHECK(n.net.connects == at_rest + 1);
}

TEST_CASE("a transport that has started without an address can listen later") {
    nodes n("");
    REQUIRE(n.b.link->listen("node2:1"));
    n.rt.advance(2s);
    CHECK(n.a.link->reached_at(two) == "node2:1");
}

TEST_CASE("an upload limit holds for all channels together, and ends no connection") {
    nodes n;
    const std::uint64_t rate = GENERATE(8192u, 200'000u);
    n.a.link->limit_upload(rate);
    n.rt.advance(1s);
    for (const channel on : {channel::control, channel::bulk}) REQUIRE(n.a.link->send(two, on, of_size(7 << 20)));
    const transport_counters before = n.a.link->counters();
    n.rt.advance(20s);
    const transport_counters after = n.a.link->counters();
    CHECK(after.bytes_sent - before.bytes_sent <= 20 * rate);
    CHECK(after.bytes_sent - before.bytes_sent >= 16 * rate);
    CHECK(after.bulk_bytes_sent - before.bulk_bytes_sent <= 7 * rate);
    CHECK(n.a.lost.size() + n.b.lost.size() == 0);
    CHECK(n.a.interruptions + n.b.interruptions == 0);
}

TEST_CASE("under an upload limit, an urgent frame does not wait, and an entry goes before a content") {
    nodes n;
    n.a.link->limit_upload(100'000);
    REQUIRE(n.a.link->send(two, channel::bulk, of_size(1 << 20)));
    n.rt.advance(1s);
    REQUIRE(n.a.link->send(two, channel::control, of_size(60'000)));
    REQUIRE(n.a.link->send(two, channel::urgent, of_size(5)));
    n.rt.run_until_idle();
    CHECK(n.b.frames.size() == 1);
    n.rt.advance(1s);
    CHECK(n.b.frames.size() == 2);
    CHECK(n.b.bulk.empty());
}

}  // namespace two_way_test
