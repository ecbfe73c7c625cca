// How groups share the connections between hosts, and what happens to them when hosts come and go.
#include <tests/catch.hpp>
#include <tests/transport/group_hosts.hpp>

using namespace lockstep;
using namespace lockstep::group_hosts;
using namespace std::chrono_literals;
using lines = std::vector<std::string>;

namespace {

constexpr group_links_options narrow{.queue_bytes_max = 1u << 20, .bulk_queue_bytes_max = 1u << 20, .window_bytes = 1};

/// Fills the queue to member 2 with frames of 64 KiB. Returns their number.
std::size_t fill(watched_member& m, channel on) {
    const shared_bytes frame{byte_buffer(64u << 10)};
    std::size_t sent = 0;
    while (m.link->send(node_id(2), on, frame)) ++sent;
    return sent;
}

void open_bulk(site& s) {
    for (auto& [place, m] : s.members) m.send(2, "refused", channel::bulk);
    s.settle();
}

}  // namespace

TEST_CASE_METHOD(site, "a thousand groups share their bundles, and need no timers for open links or a dead host") {
    constexpr std::uint64_t groups = 1000;
    const auto total = [](auto of) {
        std::size_t sum = 0;
        for (std::uint64_t group = 1; group <= groups; ++group) sum += of(group);
        return sum;
    };
    const auto timers = [this](std::uint64_t group) { return on(1, group).rt.timers; };
    start_pairs(groups);
    CHECK(wire(1).bundles <= 3);
    wire(1).bundles = 0;
    const std::size_t timers_before = total(timers);
    for (std::uint64_t group = 1; group <= groups; ++group)
        on(1, group).send(2, std::to_string(group), channel::urgent);
    settle();
    CHECK(total([&](auto group) { return on(2, group).texts() == lines{std::to_string(group)}; }) == groups);
    rt.advance(20s);
    CHECK(wire(1).bundles == 1);

    kill(2);
    rt.advance(1s);
    // Until its last connection has ended, the host may count as connected once more.
    const std::size_t timers_at_death = total(timers);
    CHECK(timers_at_death <= timers_before + groups);
    rt.advance(20s);
    CHECK(total(timers) == timers_at_death);
    CHECK(total([&](auto group) { return on(1, group).lost.size(); }) == groups);
    CHECK(total([&](auto group) { return on(1, group).problems.size(); }) == 0);
    CHECK(hosts.at(1).problems.empty());
    CHECK(on(1).why(2).starts_with("host 2 is not connected: "));
}

TEST_CASE_METHOD(site, "groups are linked as soon as their hosts are connected again") {
    start_pairs();
    SECTION("after a broken connection") { net.cut(); }
    SECTION("after a restart") {
        kill(2);
        rt.advance(30s);
        boot(2);
        start(2);
    }
    settle();
    REQUIRE(rt.run_until([&] { return wire(1).is_connected(node_id(2), channel::control); }));
    settle();
    CHECK(is_linked());
    CHECK(on(1).lost.size() == 1);
}

TEST_CASE_METHOD(site, "a new run of a host ends its links, even without `disconnected`") {
    start_pairs();
    wire(1).hides_disconnects = true;
    boot(2);
    rt.advance(2s);
    CHECK(on(1).lost.size() == 1);
}

TEST_CASE_METHOD(site, "a broken bulk connection between hosts interrupts a group, and ends no link") {
    kill(3);
    for (const std::uint64_t id : {1u, 2u}) boot(id);
    start_pairs();
    rt.advance(2s);
    open_bulk(*this);
    for (const channel way : {channel::control, channel::bulk, channel::urgent}) on(1).send(2, "frame", way);
    settle();
    CHECK(on(2).received() == 3);

    net.cut_last();  // bulk
    settle();
    CHECK((on(1).interruptions == 1 && on(2).interruptions == 1 && on(1).lost.empty()));
    on(1).send(2, "frame", channel::bulk);
    rt.advance(1s);
    CHECK(on(2).bulk.size() == 2);
}

TEST_CASE_METHOD(site, "a host that leaves the list is reported once, and may return") {
    start_pairs(3);
    start(1, 4, 1, placed({{3, 3}}));
    start(3, 4, 3, placed({{1, 1}}));
    settle();
    on(1).send(2, "late");
    on(2).send(1, "late");
    hosts.at(1).links.set_hosts(host_list({1, 3}));
    CHECK((!on(1).reaches(2) && on(1).lost.empty()));
    start(1, 5);
    settle();
    const lines& problems = hosts.at(1).problems;
    REQUIRE(problems.size() == 2);
    CHECK(problems[0].starts_with("a group has a member on host 2, which is not in the list of hosts"));
    CHECK(problems[1].starts_with("between hosts: refused a connection from host 2"));
    CHECK(on(1, 5).why(2) == "host 2 is not in the list of hosts");
    CHECK((on(1).lost.size() == 1 && on(1).problems.empty() && on(1, 4).lost.empty()));
    hosts.at(1).links.set_hosts(host_list({1, 2, 3}));
    settle();
    CHECK(is_linked());
    CHECK(on(1).received() + on(2).received() == 0);
}

TEST_CASE_METHOD(site, "groups follow a host that has moved") {
    start_pairs();
    peer_list list = host_list({1, 2});
    list.peers[0].address.clear();
    list.peers[1].address = "elsewhere:1";
    boot(2, "elsewhere:1").links.set_hosts(list);
    start(2);
    rt.advance(10s);
    REQUIRE(!is_linked());
    hosts.at(1).links.set_hosts(list);
    settle();
    CHECK(is_linked());
}

TEST_CASE_METHOD(site, "a malformed bundle is dropped as a whole, and reported once") {
    start_pairs();
    wire(1).withholds = true;
    on(1).send(2, "first");
    on(1).send(2, "second");
    settle();
    const shared_bytes whole = wire(1).withheld.at(0);
    for (std::size_t missing = 1; missing <= 3; ++missing) wire(1).inject(2, whole.slice(0, whole.size() - missing));
    wire(1).inject(2, whole);
    settle();
    CHECK(on(2).texts() == lines{"first", "second"});
    REQUIRE(hosts.at(2).problems.size() == 1);
    CHECK(hosts.at(2).problems[0].starts_with("host 1 sent an invalid bundle"));
}

TEST_CASE("groups take turns on bulk, and each is told when it has room") {
    site s(narrow);
    s.start_pairs(3);
    open_bulk(s);
    std::string order, expected;
    for (std::uint64_t group = 1; group <= 3; ++group) {
        CHECK(fill(s.on(1, group), channel::bulk) == 16);
        s.on(1, group).drained = 0;
        s.on(2, group).in_callback = [&order, group] { order += std::to_string(group); };
    }
    s.rt.advance(1s);
    for (int round = 0; round < 16; ++round) expected += "123";
    CHECK(order == expected);
    for (std::uint64_t group = 1; group <= 3; ++group) CHECK(s.on(1, group).drained == 1);
}

TEST_CASE("a group with a full queue takes neither the room nor the turn of another") {
    for (const channel way : {channel::control, channel::bulk, channel::urgent}) {
        site s(narrow);
        s.start_pairs(2);
        open_bulk(s);
        s.net.stall(true);
        std::size_t sent = 0;
        for (int round = 0; round < 3; ++round) {
            sent += fill(s.on(1, 1), way);
            s.rt.advance(10ms);
        }
        CHECK(sent == 16 + 4);  // its queue and one bundle
        CHECK(s.on(1, 2).send(2, "modest", way));
        s.net.stall(false);
        std::size_t ahead = 0;
        s.on(2, 2).in_callback = [&] { ahead = s.on(2, 1).received(); };
        s.rt.advance(1s);
        CHECK(ahead == 4);
        CHECK(s.on(2, 1).received() == sent);
    }
}

TEST_CASE_METHOD(site, "a small frame passes the backlog of twenty groups") {
    const channel way = GENERATE(channel::control, channel::bulk);
    start_pairs(21);
    open_bulk(*this);
    net.stall(true);
    std::size_t arrived = 0, ahead = 0;
    for (std::uint64_t group = 1; group <= 20; ++group) {
        on(1, group).send(2, std::string(200'000, 'x'), way);
        on(2, group).in_callback = [&] { ++arrived; };
    }
    rt.advance(10ms);
    on(1, 21).send(2, "small", way);
    on(2, 21).in_callback = [&] { ahead = arrived; };
    net.stall(false);
    rt.advance(100ms);
    CHECK(ahead == 3);  // the first window
    CHECK(arrived == 20);
}

TEST_CASE("a bundle waits for room in the transport, unless it can never fit") {
    site s(group_links_options{.queue_bytes_max = 1u << 20}, {.frame_bytes_max = 400'000, .queue_bytes_max = 1});
    s.start_pairs(2);
    s.rt.advance(1s);
    s.on(1, 1).send(2, std::string(500'000, 'x'));
    const std::size_t sent = fill(s.on(1, 2), channel::control);
    s.rt.advance(1s);
    CHECK((sent == 16 && s.on(2, 2).received() == sent));
    CHECK(s.hosts.at(1).problems == lines{"dropped frames for host 2: they are too long for the transport"});
}

TEST_CASE("a group sends a frame of 33 MiB between small ones, and none beyond its limit") {
    constexpr std::size_t size = 33u << 20;
    site s(group_links_options{.frame_bytes_max = size});
    s.start_pairs();
    const shared_bytes too_long = shared_bytes::copy_of(std::string(size, 'x') + 'y');
    CHECK(!s.on(1).link->send(node_id(2), channel::control, too_long));
    s.on(1).send(2, "before");
    s.on(1).link->send(node_id(2), channel::control, too_long.slice(1, size));
    s.on(1).send(2, "after");
    s.rt.advance(1s);
    REQUIRE(s.on(2).frames.size() == 3);
    CHECK(s.on(2).frames[1].second == too_long.slice(1, size));
}
