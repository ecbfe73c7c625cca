#include <lockstep/cluster/member/notice_pause.hpp>

#include <tests/catch.hpp>

using namespace lockstep;
using namespace std::chrono_literals;

TEST_CASE("commit notices pause only after proposals in quick succession, and while no follower has callers") {
    notice_pause pause;
    time_point now(1h);
    const auto pauses_after = [&](duration time) {
        pause.see(raft::input::propose{}, now += time);
        return pause.end() > now;
    };
    CHECK_FALSE(pauses_after(1s));
    CHECK_FALSE(pauses_after(notice_pause::quick_gap));
    CHECK(pauses_after(1ms));
    CHECK(pause.end() == now + notice_pause::length);

    raft::message call{node_id(2), node_id(1), term(1), raft::read_request{}};
    if (GENERATE(false, true)) call.body = raft::forwarded_proposal{};
    pause.see(call, now);
    CHECK_FALSE(pauses_after(1ms));
    CHECK_FALSE(pauses_after(notice_pause::follower_calls_for));
    CHECK(pauses_after(1ms));
}
