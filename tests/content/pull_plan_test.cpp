#include <lockstep/content/pull_plan.hpp>

#include <lockstep/base/random.hpp>

#include <tests/catch.hpp>

#include <memory>
#include <utility>

using namespace lockstep;
using namespace lockstep::content;
using namespace std::chrono_literals;

namespace {

chunk_ref chunk(std::uint8_t name, std::uint32_t bytes = 1000) {
    chunk_ref ref;
    ref.hash.bytes[0] = name;
    ref.hash.bytes[31] = 1;
    ref.bytes = bytes;
    return ref;
}

constexpr node_id one{1}, two{2}, three{3};
const time_point start{};

std::vector<chunk_ref> answer(pull_plan& plan, const pull_query& q, bool had, time_point now = start) {
    const auto flags = std::make_unique<bool[]>(q.chunks.size());
    std::fill_n(flags.get(), q.chunks.size(), had);
    return plan.answered(q.to, q.id, {flags.get(), q.chunks.size()}, now);
}

}  // namespace

TEST_CASE("a chunk is requested once, from its source, and the longest wanted first") {
    pull_plan plan;
    plan.reachable(one);
    plan.reachable(two);
    plan.want(chunk(9), two);
    plan.want(chunk(4), two);
    plan.want(chunk(9), two);
    const auto queries = plan.take_queries(start);
    REQUIRE(queries.size() == 1);
    CHECK(queries[0].to == two);
    CHECK(queries[0].chunks == std::vector{chunk(9), chunk(4)});
    CHECK(plan.take_queries(start).empty());
    CHECK(plan.bytes() == 2000);
    CHECK(answer(plan, queries[0], true) == queries[0].chunks);
    CHECK(plan.take_queries(start).empty());  // it has arrived, and stored() was not called yet
    plan.stored(chunk(9).hash);
    CHECK_FALSE(plan.wants(chunk(9).hash));
    plan.not_stored(chunk(4).hash);
    REQUIRE(plan.take_queries(start).size() == 1);
}

TEST_CASE("urgent chunks take turns with those that were wanted before") {
    pull_plan plan;
    plan.reachable(one);
    for (std::uint8_t i = 1; i <= 5; ++i) plan.want(chunk(i), one);
    for (std::uint8_t i = 5; i <= 7; ++i) plan.want(chunk(i), one, /*is_urgent=*/true);
    plan.want(chunk(6), one);
    CHECK(plan.take_queries(start).at(0).chunks ==
          std::vector{chunk(5), chunk(1), chunk(6), chunk(2), chunk(7), chunk(3), chunk(4)});
    plan.want(chunk(4), one, /*is_urgent=*/true);
    CHECK(plan.take_queries(start).empty());
}

TEST_CASE("after a peer lacked a chunk, other peers are asked first") {
    pull_plan plan;
    plan.reachable(one);
    plan.reachable(two);
    plan.want(chunk(1), one);
    auto q = plan.take_queries(start);
    REQUIRE(q.size() == 1);
    CHECK(q[0].to == one);
    CHECK(answer(plan, q[0], false).empty());
    q = plan.take_queries(start);
    REQUIRE(q.size() == 1);
    CHECK(q[0].to == two);
    CHECK(answer(plan, q[0], false).empty());
    CHECK(plan.take_queries(start).empty());
    CHECK(plan.deadline() == start + 500ms);
    CHECK(plan.take_queries(start + 500ms).size() == 1);
}

TEST_CASE("a chunk that no peer has is requested less and less often") {
    pull_plan plan;
    plan.reachable(one);
    plan.want(chunk(1), one);
    std::vector<duration> pauses;
    for (time_point now = start; pauses.size() < 6;) {
        const auto q = plan.take_queries(now);
        REQUIRE(q.size() == 1);
        CHECK(answer(plan, q[0], false, now).empty());
        CHECK(plan.take_queries(now).empty());
        pauses.push_back(plan.deadline() - now);
        now = plan.deadline();
    }
    CHECK(pauses == std::vector<duration>{500ms, 1s, 2s, 4s, 4s, 4s});
}

TEST_CASE("chunks requested from a lost or silent peer are requested from another") {
    pull_plan plan;
    plan.reachable(one);
    plan.want(chunk(1), one);
    auto q = plan.take_queries(start);
    REQUIRE(q.size() == 1);
    plan.reachable(three);
    SECTION("gone") {
        plan.unreachable(one);
        const auto again = plan.take_queries(start);
        REQUIRE(again.size() == 1);
        CHECK(again[0].to == three);
    }
    SECTION("silent") {
        CHECK(plan.deadline() == start + 10s);
        const auto again = plan.take_queries(start + 10s);
        REQUIRE(again.size() == 1);
        CHECK(again[0].to == three);
    }
    CHECK(answer(plan, q[0], true) == q[0].chunks);  // late, but the first copy
}

TEST_CASE("a peer that let a query expire is asked only for chunks that the others lack") {
    pull_plan plan;
    plan.reachable(one);
    plan.reachable(two);
    plan.want(chunk(1), one);
    REQUIRE(plan.take_queries(start).at(0).to == one);
    REQUIRE(plan.take_queries(start + 10s).at(0).to == two);
    plan.want(chunk(2), one);
    const auto next = plan.take_queries(start + 11s);
    CHECK(next.at(0).to == two);
    answer(plan, next.at(0), false, start + 11s);
    CHECK(plan.take_queries(start + 11s).at(0).to == one);
}

TEST_CASE("after a late answer, its chunks are not requested again, and a second copy is ignored") {
    pull_plan plan;
    plan.reachable(one);
    plan.want(chunk(1), one);
    const auto first = plan.take_queries(start);
    plan.interrupted(one);
    SECTION("before the next query") {
        CHECK(answer(plan, first.at(0), true).size() == 1);
        CHECK(plan.take_queries(start).empty());
    }
    SECTION("after it") {
        const auto second = plan.take_queries(start);
        CHECK(answer(plan, first.at(0), true).size() == 1);
        CHECK(answer(plan, second.at(0), true).empty());
    }
}

TEST_CASE("a query waits as long as its peer sends, unless a later query was answered") {
    pull_plan plan;
    plan.reachable(one);
    for (std::uint8_t i = 0; i < 3; ++i) plan.want(chunk(i, 60'000), one);
    const auto q = plan.take_queries(start);
    REQUIRE(q.size() == 3);
    answer(plan, q[1], true, start + 1s);
    std::vector<chunk_ref> again;
    for (time_point now = start + 2s; now < start + 15s; now += 1s) {
        plan.measured(one, 100ms, now);
        for (const auto& repeated : plan.take_queries(now))
            again.insert(again.end(), repeated.chunks.begin(), repeated.chunks.end());
    }
    CHECK(again == q[0].chunks);
}

TEST_CASE("a query expires while its peer sends, if a later query of another plan was answered") {
    pull_plan plan, other;
    plan.reachable(one);
    other.reachable(one);
    plan.want(chunk(1), one);
    REQUIRE(plan.take_queries(start).size() == 1);
    other.want(chunk(2), one);
    const auto answered = other.take_queries(start + 1s);
    plan.want(chunk(3), one);
    REQUIRE(plan.take_queries(start + 1s).size() == 1);
    plan.overtaken(one, other.asked_at(answered.at(0).id));
    std::vector<chunk_ref> again;
    for (time_point now = start + 2s; now < start + 15s; now += 1s) {
        plan.measured(one, 100ms, now);
        for (const auto& repeated : plan.take_queries(now)) again.append_range(repeated.chunks);
    }
    CHECK(again == std::vector{chunk(1)});
}

TEST_CASE("a slow peer gets more time for its answers") {
    pull_plan plan;
    plan.reachable(one);
    plan.want(chunk(1), one);
    const auto first = plan.take_queries(start);
    CHECK(plan.take_queries(start + 10s).empty());
    const auto second = plan.take_queries(start + 11s);
    CHECK(plan.deadline() == start + 31s);
    CHECK(answer(plan, first.at(0), true, start + 30s).size() == 1);
    // The longer timeout is remembered, and decreases again over time.
    answer(plan, second.at(0), true, start + 30s);
    plan.want(chunk(2), one);
    REQUIRE(plan.take_queries(start + 30s).size() == 1);
    CHECK(plan.deadline() == start + 60s);
}

TEST_CASE("queries are limited in size, chunks and number") {
    pull_options few;
    few.query_bytes_max = 2500;
    few.query_chunks_max = 3;
    few.queries_per_peer = 2;
    pull_plan plan(few);
    plan.reachable(one);
    for (std::uint8_t i = 0; i < 4; ++i) plan.want(chunk(i), one);
    plan.want(chunk(50, 9000), one);  // larger than the limit of a query, so requested alone
    const auto q = plan.take_queries(start);
    REQUIRE(q.size() == 2);
    CHECK(q[0].chunks.size() == 2);
    CHECK(q[1].chunks.size() == 2);
    answer(plan, q[0], true);
    const auto next = plan.take_queries(start);
    REQUIRE(next.size() == 1);
    CHECK(next[0].chunks == std::vector{chunk(50, 9000)});
}

TEST_CASE("released chunks are not requested, and their answers are ignored") {
    pull_plan plan;
    plan.reachable(one);
    plan.want(chunk(1), one);
    plan.want(chunk(1), one);
    plan.release(chunk(1).hash);
    CHECK(plan.wants(chunk(1).hash));
    const auto q = plan.take_queries(start);
    plan.release(chunk(1).hash);
    CHECK(plan.chunks() == 0);
    CHECK(answer(plan, q.at(0), true).empty());
    CHECK(plan.bytes() == 0);
}

TEST_CASE("all chunks arrive once a reachable peer has them, whatever the peers do") {
    for (std::uint64_t seed = 0; seed < 200; ++seed) {
        INFO("seed " << seed);
        random_generator random(seed);
        pull_options o;
        o.query_bytes_max = 3000;
        o.query_chunks_max = 5;
        pull_plan plan(o);
        time_point now = start;
        std::set<content_hash> missing;
        for (std::uint8_t i = 0; i < 100; ++i) {
            const chunk_ref ref = chunk(i, static_cast<std::uint32_t>(random.between(1, 2000)));
            missing.insert(ref.hash);
            plan.want(ref, node_id(random.below(4)));
        }
        std::vector<pull_query> open;
        for (int step = 0; step < 5000 && !missing.empty(); ++step) {
            const bool calm = step > 2500;
            const node_id peer(random.between(1, 3));
            if (calm || random.one_in(3)) plan.reachable(peer);
            else if (random.one_in(10)) plan.unreachable(peer);
            for (auto& q : plan.take_queries(now)) open.push_back(std::move(q));
            now += 50ms;
            if (open.empty()) continue;
            const std::size_t at = random.below(open.size());
            const pull_query q = open[at];
            open.erase(open.begin() + static_cast<std::ptrdiff_t>(at));
            if (!calm && random.one_in(4)) continue;  // the answer is lost
            for (const auto& ref : answer(plan, q, calm ? q.to == two : random.one_in(3), now)) {
                REQUIRE(missing.contains(ref.hash));
                if (random.one_in(5)) {
                    plan.not_stored(ref.hash);
                    continue;
                }
                plan.stored(ref.hash);
                missing.erase(ref.hash);
            }
        }
        CHECK(missing.empty());
        CHECK(plan.chunks() == 0);
        CHECK(plan.bytes() == 0);
    }
}
