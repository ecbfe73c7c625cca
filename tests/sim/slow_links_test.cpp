// Tests that the shipped transport and the message model both follow the rate, the queue and the round trip of a link.
#include <tests/sim/three_machines.hpp>

#include <lockstep/transport/stream_transport.hpp>

#include <array>
#include <vector>

using namespace lockstep;
using namespace lockstep::sim;
using namespace std::chrono_literals;

namespace {

using connections = stream_transport<sim_runtime, sim_streams>;
constexpr node_id first(1), second(2);

link_options slow(std::uint64_t bytes_per_second, duration round_trip) {
    link_options o;
    o.slow_one_in = 0;
    o.bytes_per_second = bytes_per_second;
    o.queue_bytes_max = 20'000;
    o.round_trip = round_trip;
    return o;
}

/// Two transports with all their connections. Records the frames that reach the second.
template <class Transport>
struct slow_pair : test::three_machines {
    struct arrival {
        std::size_t bytes;
        duration after;  ///< since the connections were made
    };

    explicit slow_pair(link_options shape)
        : three_machines(1, shape), a(make_with_key<Transport>(first)), b(make_with_key<Transport>(second)) {
        messages.calm();
        const std::vector<peer_address> peers{{first, address(first)}, {second, address(second)}};
        transport_callbacks at_a, at_b;
        at_a.interrupted = [this](node_id peer) { interrupted.push_back(peer); };
        at_b.interrupted = [this](node_id peer) { interrupted.push_back(peer); };
        at_b.frame = [this](node_id, channel on, shared_bytes frame) {
            of(on).push_back({frame.size(), w.now() - began});
        };
        REQUIRE(a->start({first, disk_id::from(1, 1), {}, newest_log_format}, address(first), peers, std::move(at_a)));
        REQUIRE(
            b->start({second, disk_id::from(2, 2), {}, newest_log_format}, address(second), peers, std::move(at_b)));
        CHECK_FALSE(send(channel::bulk, 1));  // which makes the model dial
        w.run_until(w.now() + 20s);
        began = w.now();
    }
    bool send(channel on, std::size_t bytes) {
        return a->send(second, on, shared_bytes::copy_of(std::string(bytes, 'x')));
    }
    std::vector<arrival>& of(channel on) { return arrived[static_cast<std::size_t>(on)]; }
    /// Returns when the last of `count` frames arrived.
    duration await(channel on, std::size_t count) {
        REQUIRE(drive([&] { return of(on).size() == count; }, 60s));
        return of(on).back().after;
    }

    std::unique_ptr<Transport> a, b;
    time_point began;
    std::array<std::vector<arrival>, 3> arrived;
    std::vector<node_id> interrupted;
};

bool is_within(duration took, duration least, duration most) { return took >= least && took <= most; }

}  // namespace

TEMPLATE_TEST_CASE("frames fill a long link, and keep their order", "", connections, sim_transport) {
    slow_pair<TestType> p(slow(1'000'000, 1200ms));
    CHECK(is_within(p.a->round_trip(second), 1200ms, 1210ms));
    for (std::size_t i = 0; i < 100; ++i) REQUIRE(p.send(channel::control, 19'950 + i));
    CHECK(is_within(p.await(channel::control, 100), 2599ms, 2650ms));
    for (std::size_t i = 0; i < 100; ++i) CHECK(p.of(channel::control)[i].bytes == 19'950 + i);
}

TEMPLATE_TEST_CASE("connections share a link's rate, and an urgent frame waits only for its queue", "", connections,
                   sim_transport) {
    slow_pair<TestType> p(slow(100'000, 100ms));
    REQUIRE(p.send(channel::control, 200'000));
    REQUIRE(p.send(channel::bulk, 200'000));
    p.w.run_until(p.began + 1s);
    REQUIRE(p.send(channel::urgent, 10));
    CHECK(is_within(p.await(channel::urgent, 1), 1250ms, 1320ms));
    CHECK(is_within(p.await(channel::control, 1), 3700ms, 4100ms));
    CHECK(is_within(p.await(channel::bulk, 1), 3700ms, 4100ms));
}

TEMPLATE_TEST_CASE("the bytes of a long frame arrive gradually", "", connections, sim_transport) {
    slow_pair<TestType> p(slow(100'000, 100ms));
    REQUIRE(p.send(channel::control, 200'000));
    for (duration after = 100ms; after <= 2s; after += 100ms) {
        p.w.run_until(p.began + after);
        CHECK(p.w.now() - p.b->arriving_at(first, channel::control) < 30ms);
    }
    CHECK(p.of(channel::control).empty());
    CHECK(p.b->arriving_at(first, channel::bulk) < p.began);
}

TEST_CASE("the message model tells both ends of a broken bulk connection") {
    slow_pair<sim_transport> p(slow(100'000, 100ms));
    REQUIRE(p.messages.break_bulk(first, second));
    p.w.run_until(p.began + 1s);
    CHECK(p.interrupted == std::vector{second, first});
}
