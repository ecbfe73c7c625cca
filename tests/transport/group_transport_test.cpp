// Who may send to a member of a group, and when its links open and close.
#include <tests/catch.hpp>
#include <tests/transport/group_hosts.hpp>

using namespace lockstep;
using namespace lockstep::group_hosts;
using namespace std::chrono_literals;
using lines = std::vector<std::string>;

TEST_CASE_METHOD(site, "a frame with the wrong group, host or link number is answered with closed") {
    start_pairs(2);
    wire(1).withholds = wire(2).withholds = wire(3).withholds = true;
    on(1).send(2, "frame");
    start(3, 9, 3, placed({{2, 2}}));  // its greeting shows the run of host 3
    settle();
    auto forged = lockstep::detail::decode_bundle(wire(1).withheld.at(0)).value();
    std::uint64_t sender = 1;
    SECTION("another group") { forged.items.at(0).group = group_id(2); }
    SECTION("an absent group") { forged.items.at(0).group = group_id(3); }
    SECTION("another number") { ++forged.items.at(0).number; }
    SECTION("another host") {
        sender = 3;
        forged.stamp = lockstep::detail::decode_bundle(wire(3).withheld.at(0))->stamp;
    }
    wire(sender).inject(2, encode_bundle(forged));
    settle();
    CHECK(on(2, 1).received() + on(2, 2).received() == 0);
    const auto answer = lockstep::detail::decode_bundle(wire(2).withheld.at(0))->items.at(0);
    CHECK(answer.kind == lockstep::detail::bundle_item_kind::closed);
    CHECK(answer.number == forged.items[0].number);
    wire(1).inject(2, wire(1).withheld[0]);
    settle();
    CHECK(on(2).texts() == lines{"frame"});
}

TEST_CASE_METHOD(site, "repeated greetings and frames do not cross the runs of a member") {
    start(2);
    wire(1).withholds = true;
    start(1);
    settle();
    for (const auto& bundle : wire(1).withheld) wire(1).inject(2, bundle);
    settle();
    REQUIRE(on(1).send(2, "old"));
    settle();
    wire(1).withholds = false;
    const auto old = wire(1).withheld;
    SECTION("the sender restarts") { start(1); }
    SECTION("the receiver restarts") { start(2); }
    SECTION("the sender's host restarts") {
        boot(1);
        start(1);
    }
    rt.advance(2s);
    for (const auto& bundle : old) wire(1).inject(2, bundle);
    on(1).send(2, "new");
    settle();
    CHECK(on(2).texts() == lines{"new"});
    CHECK(on(2).hellos.back() == on(1).self);
}

TEST_CASE_METHOD(site, "no frame of an earlier disk follows the welcome of a new one") {
    start_pairs();
    wire(1).withholds = true;
    on(1).send(2, "old");
    settle();
    wire(1).withholds = false;
    peer_list silent = placed({{2, 2}});
    silent.peers[0].address.clear();
    start(1, 1, 1, silent);
    rt.advance(1s);
    REQUIRE(on(2).hellos.back() == on(1).self);
    wire(1).inject(2, wire(1).withheld.at(0));
    settle();
    CHECK(on(2).frames.empty());
}

TEST_CASE_METHOD(site, "an absent member is greeted rarely and quietly, and is linked as soon as it starts") {
    start(1);
    rt.advance(60s);
    CHECK(wire(1).bundles < 32 + 30);  // host 3 gets an inquiry every other second
    CHECK(on(1).why(2) == "its host does not run this group");
    CHECK(on(1).problems.size() + hosts.at(1).problems.size() + hosts.at(2).problems.size() == 0);
    for (std::size_t restarts = 0; restarts < 3; ++restarts) {
        start(2);
        settle();
        CHECK(is_linked());
        CHECK(on(1).lost.size() == restarts);
        CHECK(on(1).hellos.back() == on(2).self);
    }
}

TEST_CASE_METHOD(site, "a link opens although the answer takes longer than the back-off") {
    net.stall(true);
    start_pairs();
    rt.advance(3s);
    net.stall(false);
    settle();
    CHECK(is_linked());
    CHECK(on(1).hellos.size() == 2);
}

TEST_CASE_METHOD(site, "a member notices the end of a peer whose last signal was lost") {
    start_pairs();
    wire(2).withholds = true;
    on(2).link->stop();
    settle();
    wire(2).withholds = false;
    REQUIRE(on(1).reaches(2));
    SECTION("by its next frame") { on(1).send(2, "frame"); }
    SECTION("by the greeting of the next run") { start(2); }
    settle();
    CHECK(on(1).lost.size() == 1);
}

TEST_CASE("links of groups recover from lost, repeated and reordered bundles") {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        CAPTURE(seed);
        random_generator random(seed);
        site s;
        std::size_t crossed = 0, received = 0;
        // A frame names the runs of its sender and of the receiver that the sender knows.
        const auto label = [](const hello& from, const hello& to) {
            return std::to_string(from.run) + " to " + std::to_string(to.run);
        };
        const auto restart = [&](std::uint64_t home, std::uint64_t group) {
            watched_member& m = s.start(home, group);
            m.in_callback = [&] {
                for (const std::string& text : m.texts()) crossed += text != label(m.hellos.back(), m.self);
                received += std::exchange(m.frames, {}).size();
            };
        };
        const auto send_all = [&] {
            for (auto& [place, m] : s.members)
                if (!m.hellos.empty()) m.send(3 - place.first, label(m.self, m.hellos.back()));
        };
        s.wire(1).withholds = s.wire(2).withholds = true;
        for (std::uint64_t i = 0; i < 4; ++i) restart(1 + i % 2, 1 + i / 2);
        for (int step = 0; step < 300; ++step) {
            const std::uint64_t home = 1 + random() % 2;
            if (random.one_in(20)) restart(home, 1 + random() % 2);
            if (random.one_in(3)) send_all();
            s.rt.advance(20ms);
            const auto& sent = s.wire(home).withheld;
            const std::size_t age = random() % (random.one_in(4) ? 30 : 2);
            if (age < sent.size()) s.wire(home).inject(3 - home, sent[sent.size() - 1 - age]);
        }
        s.wire(1).withholds = s.wire(2).withholds = false;
        for (int round = 0; round < 3; ++round) {
            received = 0;
            send_all();
            s.rt.advance(s.options.back_off_max);
        }
        CHECK(received == 4);
        CHECK(crossed == 0);
    }
}

TEST_CASE_METHOD(site, "a group reports a peer that it can never reach") {
    peer_list list = placed({{2, 2}});
    const char* expected = "";
    SECTION("on its own host") {
        list = placed({{2, 1}});
        expected = "node 2 has the address of this host";
    }
    SECTION("at a network address") {
        list.peers[0].address = "machine2:1";
        expected = "node 2 has the address machine2:1, which names no host";
    }
    SECTION("with a key") {
        list.keyed = true;
        expected = "the members of a group have none";
    }
    start(1, 1, 1, list).link->set_peers(list);
    rt.advance(10s);
    REQUIRE(on(1).reported_only(expected));
    CHECK(on(1).why(2) == on(1).problems[0]);
    start(2);
    settle();
    CHECK(on(1).hellos.empty());
}

TEST_CASE_METHOD(site, "a member listens only on its own running host") {
    lent_runtime lent{&rt, &hosts.at(1), group_id(1)};
    member_transport t(lent, net);
    CHECK(t.try_listen("host:1").has_value());
    CHECK(t.try_listen("host:2").error() == errc::address_unavailable);
    CHECK(t.try_listen("machine1:1").error() == errc::address_invalid);
    REQUIRE(t.start({node_id(1), {}, {}}, "", placed({{2, 2}}).peers, {}).has_value());
    start(2);
    settle();
    CHECK(t.is_connected(node_id(2), channel::control));
    CHECK(!on(2).reaches(1));
    hosts.at(1).links.stop();
    CHECK(t.try_listen("host:1").error() == errc::halted);
}

TEST_CASE_METHOD(site, "a member is believed only from the host that its address names") {
    start(1);
    start(3, 1, 2, placed({{1, 1}}));
    rt.advance(10s);
    CHECK(on(1).hellos.empty());
    CHECK(on(1).reported_only("refused node 2 on host 3"));
    CHECK(on(3).reported_only("node 1 expects this node on another host"));

    peer_list list = placed({{2, 2}});
    list.given_addresses[node_id(2)] = "host:3";
    on(1).link->set_peers(list);
    settle();
    CHECK((on(1).reaches(2) && on(3).reaches(1)));
    start(2);  // a second process with the same id does not displace the first
    rt.advance(10s);
    CHECK((!on(2).reaches(1) && on(1).lost.empty()));

    on(3).send(1, "late");
    on(1).link->set_peers(placed({{2, 2}}));
    settle();
    CHECK((is_linked() && !on(3).reaches(1) && on(1).frames.empty()));
}

TEST_CASE_METHOD(site, "a member that replaces another on the same host gets only its own frames") {
    start_pairs();
    on(1).link->set_peers(placed({{2, 2}, {4, 2}}));
    rt.advance(20s);
    on(1).send(2, "for 2");
    start(2, 1, 4, placed({{1, 1}}));
    settle();
    on(1).send(4, "for 4");
    on(2).send(1, "from 4");
    rt.advance(20s);
    CHECK(on(2).texts() == lines{"for 4"});
    CHECK(on(1).frames.at(0).first == node_id(4));
    CHECK(on(1).why(2).starts_with("node 2 at host:2 identifies itself as node 4"));
    CHECK(on(1).lost == std::vector{node_id(2)});
}

TEST_CASE_METHOD(site, "a newcomer hears its guests at once, and until its next list") {
    start(1);
    rt.advance(60s);
    peer_list waiting;
    waiting.admits_guests = true;
    start(2, 1, 2, waiting, cluster_id{});
    settle();
    REQUIRE(on(1).send(2, "notice"));
    settle();
    CHECK(!on(2).send(1, "answer"));
    on(1).send(2, "next");
    lines expected{"notice"};
    SECTION("the list has the guest") {
        on(2).link->set_peers(placed({{1, 1}}));
        expected.emplace_back("next");
    }
    SECTION("the list has the guest on another host") { on(2).link->set_peers(placed({{1, 3}})); }
    SECTION("the list lacks the guest") { on(2).link->set_peers({}); }
    settle();
    CHECK(on(2).texts() == expected);
}

TEST_CASE_METHOD(site, "a removal from one group does not concern another") {
    start_pairs(2);
    peer_list alone;
    alone.highest = node_id(2);
    on(1).link->set_peers(alone);
    rt.advance(1s);
    CHECK(on(2).removed_by.at(0) == node_id(1));
    CHECK((is_linked(2) && on(2, 2).removed_by.empty() && on(2, 2).lost.empty()));
}

TEST_CASE_METHOD(site, "a removed member finds its group on a host that it does not list") {
    peer_list present;
    present.highest = node_id(4);
    start(3, 1, 4, present);
    start(3, 2, 4, present, cluster_id::from(6, 6));
    start(1, 1);
    start(1, 2);
    SECTION("the host that it lists has erased the group") {}
    SECTION("the host that it lists is gone") { kill(2); }
    rt.advance(3s);
    CHECK(on(1, 1).removed_by.at(0) == node_id(4));
    CHECK((on(1, 2).removed_by.empty() && on(1, 2).problems.empty() && on(3, 2).problems.empty()));
}

TEST_CASE_METHOD(site, "the last frames of a member leave when it stops") {
    start_pairs();
    on(1).send(2, "take over", channel::urgent);
    on(1).link.reset();
    settle();
    CHECK(on(2).texts() == lines{"take over"});
}

TEST_CASE("any callback may end its member, a neighbour or the host") {
    const std::vector<std::function<void(site&)>> endings = {
        [](site& s) { s.on(2, 1).link->stop(); },           [](site& s) { s.on(2, 1).link.reset(); },
        [](site& s) { s.on(2, 2).link.reset(); },           [](site&) { throw std::runtime_error("failed"); },
        [](site& s) { s.hosts.at(2).links.set_hosts({}); }, [](site& s) { s.hosts.at(2).links.stop(); },
    };
    // The callbacks are `connected` twice, `frame` twice, and `disconnected`.
    for (std::size_t last = 1; last <= 5; ++last) {
        for (std::size_t way = 0; way < endings.size(); ++way) {
            CAPTURE(last, way);
            site s;
            std::size_t calls = 0;
            for (std::uint64_t i = 0; i < 6; ++i) s.start(1 + i % 2, 1 + i / 2);
            s.on(2).in_callback = [&] {
                if (++calls == last) endings[way](s);
            };
            s.settle();
            for (std::uint64_t i = 0; i < 6; ++i) s.on(1, 1 + i / 2).send(2, "frame");
            s.settle();
            s.kill(1);
            s.rt.advance(1s);
            const bool ends_member = way < 2, ends_host = way >= 4;
            CHECK((ends_member ? calls == last : calls >= last));
            CHECK(s.on(2).rt.exceptions == (way == 3 ? 1u : 0u));
            const std::size_t whole_rounds = last < 3 ? 0 : last - 3;  // each group has one frame in a round
            CHECK(s.on(2, 3).frames.size() == (ends_host ? whole_rounds : 2u));
            CHECK(!s.on(2, 3).reaches(1));
        }
    }
}
