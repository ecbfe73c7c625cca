// A pull_plan fetches over a modelled link, in virtual time.
#include <lockstep/content/peer_window.hpp>

#include <lockstep/base/random.hpp>
#include <lockstep/content/pull_plan.hpp>

#include <tests/catch.hpp>

#include <cstring>
#include <deque>
#include <memory>

using namespace lockstep;
using namespace lockstep::content;
using namespace std::chrono_literals;

namespace {

constexpr node_id peer{1};
constexpr std::uint64_t mbit = 125'000;

/// A peer that answers at once, behind a link with an unlimited queue.
struct modelled_link {
    std::uint64_t rate;  ///< bytes a second
    duration round_trip;
    bool is_measured = true;  ///< whether the transport knows the round trip, including the time in the queue

    struct outcome {
        std::uint64_t percent_used = 0;
        duration longest_queue{};
    };

    /// Fetches for the given time, with always enough chunks wanted.
    outcome run(duration length) {
        const time_point began = now;
        std::uint64_t received = 0;
        outcome seen;
        while (now < began + length) {
            while (plan.bytes() < 2 * peer_window::bytes_max) want_another();
            const duration queue = std::max(free_at - now - round_trip / 2, duration::zero());
            if (is_measured) plan.measured(peer, round_trip + queue, now);
            for (auto& query : plan.take_queries(now)) send(std::move(query));
            seen.longest_queue = std::max(seen.longest_queue, free_at - now - round_trip / 2);
            received += receive();
        }
        seen.percent_used = 100 * static_cast<std::uint64_t>(time_for(received).count() / 1000) /
                            static_cast<std::uint64_t>((now - began).count() / 1000);
        return seen;
    }

    duration time_for(std::uint64_t bytes) const {
        return std::chrono::microseconds(static_cast<std::int64_t>(bytes * 1'000'000 / rate));
    }
    void want_another() {
        chunk_ref ref{{}, static_cast<std::uint32_t>(random.between(chunk_min, chunk_max))};
        ++chunks;
        std::memcpy(ref.hash.bytes.data(), &chunks, sizeof chunks);
        plan.reachable(peer);
        plan.want(ref, peer);
    }
    void send(pull_query query) {
        free_at = std::max(free_at, now + round_trip / 2);
        for (const chunk_ref& ref : query.chunks) free_at += time_for(ref.bytes);
        answers.emplace_back(free_at + round_trip / 2, std::move(query));
    }
    std::uint64_t receive() {
        const auto [at, query] = answers.front();
        answers.pop_front();
        now = std::max(now, at);
        const auto had = std::make_unique<bool[]>(query.chunks.size());
        std::fill_n(had.get(), query.chunks.size(), true);
        std::uint64_t bytes = 0;
        for (const chunk_ref& ref : plan.answered(peer, query.id, {had.get(), query.chunks.size()}, now)) {
            plan.stored(ref.hash);
            bytes += ref.bytes;
        }
        return bytes;
    }

    std::uint64_t chunk_min = 16 << 10, chunk_max = 128 << 10;
    pull_plan plan{};
    random_generator random{1};
    std::uint64_t chunks = 0;
    time_point now{1h};
    time_point free_at{};  ///< when the link has sent all answers
    std::deque<std::pair<time_point, pull_query>> answers{};
};

}  // namespace

TEST_CASE("fetching fills every link that holds up to 4 MiB, and keeps its queue short") {
    for (const std::uint64_t mbits : {1u, 3u, 10u, 27u, 100u})
        for (const auto round_trip : {1ms, 40ms, 330ms, 1200ms})
            for (const bool is_measured : {true, false}) {
                modelled_link link{mbits * mbit, round_trip, is_measured};
                if (link.time_for(4 << 20) < round_trip) continue;
                INFO(mbits << " Mbit/s, " << round_trip.count() << " ms, measured: " << is_measured);
                CHECK(link.run(12 * round_trip + 2s).percent_used >= 80);
                const auto later = link.run(20s);
                CHECK(later.percent_used >= 95);
                CHECK(later.longest_queue / 1ms <= (2 * round_trip + 150ms + link.time_for(384 << 10)) / 1ms);
            }
}

TEST_CASE("the window grows also if all chunks have the largest size") {
    modelled_link link{10 * mbit, 1200ms};
    link.chunk_min = link.chunk_max = chunk_bytes_max;
    CHECK(link.run(20s).percent_used >= 80);
}

TEST_CASE("the window follows a link that changes during a transfer") {
    for (const bool is_measured : {true, false}) {
        modelled_link link{20 * mbit, 2ms, is_measured};
        link.run(5s);
        link.round_trip = 600ms;
        link.run(30s);
        CHECK(link.run(10s).percent_used >= 90);
        link.rate = mbit;
        link.run(60s);
        const auto slow = link.run(30s);
        CHECK(slow.percent_used >= 90);
        CHECK(slow.longest_queue / 1ms <= 4000);
    }
}
