// Nodes of the newest format have an urgent channel, measure their links, and send both ways on each connection.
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
    explicit nodes(const std::string& second_address = "node2:1", std::uint8_t second_format = newest_log_format)
        : a(rt, net, {one, disk_id::from(1, 1), {}, newest_log_format}, "node1:1"),
          b(rt, net, {two, disk_id::from(2, 1), {}, second_format}, second_address) {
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

TEST_CASE("an urgent frame for an older node travels as control") {
    nodes n("node2:1", first_log_format);
    CHECK(n.net.connections() == 2);
    REQUIRE(n.a.link->send(two, channel::urgent, of_size(5)));
    n.rt.advance(20s);
    CHECK(n.b.frames.size() == 1);
    CHECK(n.a.lost.empty());
    CHECK(n.b.lost.empty());
    CHECK(n.b.problems.empty());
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

TEST_CASE("an older node that can only dial out gets nothing") {
    nodes n("", first_log_format);
    CHECK(n.b.reaches(1));
    CHECK_FALSE(n.a.link->send(two, channel::control, of_size(5)));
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

}  // namespace two_way_test
