// Hosts without keys tell the hosts of their service from those of another.
#include <tests/catch.hpp>
#include <tests/transport/group_hosts.hpp>

namespace badges_test {

using namespace lockstep;
using namespace lockstep::group_hosts;
using namespace std::chrono_literals;

/// Three hosts that have met. The last digit of a directory's number is the id of its host.
struct service {
    service() {
        for (const std::uint64_t directory : {1u, 2u, 3u}) boot(directory);
    }

    /// A directory that is used for the first time is empty.
    void boot(std::uint64_t directory, std::string listen = {}) {
        running.erase(directory);
        host& h =
            running.try_emplace(directory, rt, net, stream_transport_options{}, group_links_options{}).first->second;
        peer_list list = host_list({1, 2, 3});
        list.badges = stored.try_emplace(directory, known_badges{{host_badge(directory)}}).first->second;
        if (listen.empty()) listen = host_list({directory % 10}).peers[0].address;
        const hello self{node_id(directory % 10), disk_id::from(rt.random(), 1), {}, newest_log_format};
        const auto note = [&h](std::string text) { h.problems.push_back(std::move(text)); };
        const auto store = [this, directory](const known_badges& known) { stored[directory] = known; };
        h.links.start(self, listen, list, note, store).value();
        rt.advance(3s);
    }
    /// How many hosts this one reaches.
    int reach(std::uint64_t directory) const {
        int count = 0;
        for (const std::uint64_t id : {1u, 2u, 3u}) count += running.at(directory).links.reaches(node_id(id));
        return count;
    }

    testing::manual_runtime rt;
    network net{rt};
    std::map<std::uint64_t, known_badges> stored;
    std::map<std::uint64_t, host> running;
};

TEST_CASE_METHOD(service, "a host of a former service is refused, also while the real one is away") {
    running.clear();
    boot(3, "old:1");
    boot(11);
    boot(12);
    CHECK(reach(3) == 0);
    CHECK(running.at(3).problems.at(0).find("another service") != std::string::npos);
    CHECK(running.at(11).problems.at(0).find("another service") != std::string::npos);
    boot(13);
    running.erase(13);
    boot(11);
    CHECK(reach(3) == 0);
    boot(3);  // even at the listed address
    CHECK(reach(3) == 0);
    running.erase(3);
    boot(13, "behind_nat:1");
    CHECK(reach(13) == 2);
}

TEST_CASE_METHOD(service, "an emptied host links with all others") {
    running.erase(1);
    SECTION("at its address") { boot(11); }
    SECTION("although nobody can dial it") { boot(11, "behind_nat:1"); }
    SECTION("although it cannot dial one of them") {
        boot(3, "behind_nat:1");
        boot(11);
    }
    SECTION("although one of them is restored from before it was emptied too") {
        running.erase(3);
        boot(13);
        boot(11);
        running.erase(13);
        boot(3);
    }
    CHECK(reach(11) == 2);
}

TEST_CASE_METHOD(service, "a host without a badge links, before and after its upgrade") {
    stored[1] = {};
    boot(1);
    CHECK(reach(1) == 2);
    stored[1] = {{host_badge(99)}};
    boot(1);
    CHECK(reach(1) == 2);
}

TEST_CASE_METHOD(service, "the host at the listed address displaces a process with another directory") {
    const bool has_badge = GENERATE(false, true);
    const std::uint64_t real = GENERATE(3u, 23u);
    running.erase(3);
    if (!has_badge) stored[13] = {};
    boot(13, "elsewhere:1");
    REQUIRE(reach(13) == 2);
    boot(real);
    CHECK((reach(real) == 2 && reach(13) == 0));
}

TEST_CASE_METHOD(service, "a copy of a host does not displace its running original") {
    boot(3, "moved:1");
    stored[13] = stored[3];
    boot(13);
    CHECK(reach(3) == 2);
}

}  // namespace badges_test
