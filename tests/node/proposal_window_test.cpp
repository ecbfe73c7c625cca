// A node proposes an endless copy over a modelled link, in virtual time.
#include <lockstep/folder/node/parts/proposal_window.hpp>

#include <tests/catch.hpp>

using namespace lockstep;
using namespace std::chrono_literals;

namespace {

constexpr std::uint64_t mbit = 125'000;
constexpr std::size_t file_bytes = 40'000;
constexpr std::size_t files_max = 600;  ///< undecided ones, by the node's other limits

struct endless_copy {
    std::uint64_t rate;       ///< bytes a second
    duration latency;         ///< of a commit
    bool is_batched = false;  ///< edits that are proposed together share one message, as on a leader

    struct outcome {
        std::uint64_t bytes_a_second = 0;
        duration longest_wait{};
    };

    outcome run(duration length) {
        outcome seen;
        const time_point began = now;
        std::uint64_t bytes = 0;
        for (; now < began + length; bytes += file_bytes) {
            while (undecided.size() < files_max && undecided.size() * file_bytes < window.bytes_max(now)) propose();
            if (is_batched) std::ranges::fill(undecided, undecided.back());
            seen.longest_wait = std::max(seen.longest_wait, undecided.back() - now);
            decide();
            for (; is_batched && !undecided.empty(); bytes += file_bytes) decide();
        }
        seen.bytes_a_second = bytes * 1000 / static_cast<std::uint64_t>((now - began) / 1ms);
        return seen;
    }
    void rest() {
        while (!undecided.empty()) decide();
        now += 3s;
    }

    void propose() {
        free_at = std::max(free_at, now) + std::chrono::microseconds(file_bytes * 1'000'000 / rate);
        undecided.push_back(free_at + latency);
        window.proposed(++proposed, file_bytes, now);
    }
    void decide() {
        now = std::max(now, undecided.front());
        undecided.pop_front();
        window.decided(proposed - undecided.size(), now);
    }

    detail::proposal_window window{};
    std::deque<time_point> undecided{};  ///< when each edit will be decided
    std::uint64_t proposed = 0;
    time_point now{1h};
    time_point free_at{};
};

}  // namespace

TEST_CASE("a copy fills a slow link, and a save behind it waits only briefly") {
    endless_copy copy{GENERATE(2u, 10u, 100u) * mbit, GENERATE(duration(5ms), duration(200ms))};
    const auto seen = copy.run(30s);
    CHECK(seen.bytes_a_second > copy.rate * 9 / 10);
    CHECK(seen.longest_wait / 1ms < (1100ms + 2 * copy.latency) / 1ms);
}

TEST_CASE("edits that share a message do not pass for a long link") {
    endless_copy copy{GENERATE(5u, 10u, 100u) * mbit, 5ms, /*is_batched=*/true};
    const auto seen = copy.run(30s);
    CHECK(seen.bytes_a_second > copy.rate * 9 / 10);
    CHECK(seen.longest_wait / 1ms < 1300);
}

TEST_CASE("the window of proposals opens within three commits on a fast link") {
    endless_copy copy{10'000 * mbit, 20ms};
    copy.run(70ms);
    CHECK(copy.window.bytes_max(copy.now) >= files_max * file_bytes);
}

TEST_CASE("one pause of a node does not shrink the window of proposals") {
    endless_copy copy{1000 * mbit, 5ms};
    copy.run(1s);
    const std::size_t before = copy.window.bytes_max(copy.now);
    copy.now += 800ms;
    while (!copy.undecided.empty()) copy.decide();
    CHECK(copy.window.bytes_max(copy.now) == before);
}

TEST_CASE("a disk that becomes slow does not close the window of proposals") {
    endless_copy copy{1000 * mbit, 5ms, /*is_batched=*/GENERATE(false, true)};
    copy.run(1s);
    copy.latency = 1s;
    copy.run(15s);
    CHECK(copy.run(10s).bytes_a_second > files_max * file_bytes * (copy.is_batched ? 8 : 9) / 10);
}

TEST_CASE("the window of proposals follows a link that becomes slow") {
    endless_copy copy{1000 * mbit, 5ms};
    copy.run(1s);
    copy.rate = 10 * mbit;
    SECTION("during a rest") { copy.rest(); }
    SECTION("during the copy") { copy.run(25s); }
    CHECK(copy.run(10s).longest_wait / 1ms < 1000);
}
