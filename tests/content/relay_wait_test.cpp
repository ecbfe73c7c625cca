// Three servers fetch a new file from its author, who has one modelled link for all of them. In virtual time.
#include <lockstep/content/relay_wait.hpp>

#include <lockstep/content/pull_plan.hpp>

#include <tests/catch.hpp>

#include <cstring>
#include <memory>

using namespace lockstep;
using namespace lockstep::content;
using namespace std::chrono_literals;

namespace {

constexpr node_id one{1}, two{2}, three{3}, author{4};
constexpr std::uint64_t mbit = 125'000;
constexpr std::uint32_t chunk_bytes = 64 << 10;

class upload {
public:
    explicit upload(std::uint64_t bytes_a_second) : rate(bytes_a_second) {
        for (const node_id id : {one, two, three})
            for (const node_id peer : {one, two, three, author})
                if (peer != id) servers_[id].plan.reachable(peer);
    }

    void add_file(std::uint64_t bytes, bool may_be_relayed = true) {
        began_ = now_;
        size_ = bytes;
        sent_ = 0;
        for (std::uint64_t at = 0; at < bytes; at += chunk_bytes) {
            chunk_ref chunk{{}, chunk_bytes};
            ++chunks_;
            std::memcpy(chunk.hash.bytes.data(), &chunks_, sizeof chunks_);
            for (auto& [id, s] : servers_) {
                if (id == full_disk) continue;
                s.plan.want(chunk, author);
                if (may_be_relayed) s.plan.let_relay(chunk.hash);
            }
        }
    }
    void kill(node_id dead) {
        servers_.erase(dead);
        for (auto& [id, s] : servers_) s.plan.unreachable(dead);
    }

    void pass(duration length) {
        for (const time_point end = now_ + length; now_ < end;) step(end);
    }
    /// Returns how long the file took to reach all servers.
    duration finish() {
        const time_point end = now_ + 1h;
        while (now_ < end && std::ranges::any_of(servers_, [](const auto& s) { return s.second.plan.chunks() != 0; }))
            step(end);
        return now_ - began_;
    }
    /// Of the file's size.
    std::uint64_t percent_sent() const { return 100 * sent_ / size_; }
    duration time_for(std::uint64_t bytes) const {
        return std::chrono::microseconds(static_cast<std::int64_t>(bytes * 1'000'000 / rate));
    }

    std::uint64_t rate;
    node_id leader = two;
    node_id full_disk;          ///< this server fetches nothing
    bool are_all_slow = false;  ///< each server's upload has the author's rate

private:
    struct server {
        pull_plan plan{};
        std::set<content_hash> stored;
    };
    struct answer {
        node_id asker;
        pull_query query;
        std::vector<bool> had;  ///< for each chunk
    };

    void step(time_point end) {
        time_point next = end;
        for (auto& [id, s] : servers_) {
            s.plan.set_members(id, leader);
            for (pull_query& query : s.plan.take_queries(now_)) {
                const time_point at = answered_at(query);
                answers_.emplace(at, answer{id, query, had_of(query)});
            }
            next = std::min(next, s.plan.deadline());
        }
        now_ = answers_.empty() ? next : std::min(next, answers_.begin()->first);
        while (!answers_.empty() && answers_.begin()->first <= now_)
            deliver(answers_.extract(answers_.begin()).mapped());
    }

    std::vector<bool> had_of(const pull_query& query) const {
        std::vector<bool> had;
        for (const chunk_ref& chunk : query.chunks)
            had.push_back(query.to == author || servers_.at(query.to).stored.contains(chunk.hash));
        return had;
    }

    time_point answered_at(const pull_query& query) {
        if (query.to != author && !are_all_slow) return now_ + 1ms;
        const auto bytes = static_cast<std::uint64_t>(std::ranges::count(had_of(query), true)) * chunk_bytes;
        if (query.to == author) sent_ += bytes;
        time_point& free_at = free_at_[query.to];
        free_at = std::max(free_at, now_) + time_for(bytes);
        return free_at + 1ms;
    }

    void deliver(const answer& a) {
        const auto& [from, id, chunks] = a.query;
        if (!servers_.contains(a.asker) || (from != author && !servers_.contains(from))) return;
        const auto had = std::make_unique<bool[]>(chunks.size());
        std::ranges::copy(a.had, had.get());
        server& asker = servers_.at(a.asker);
        for (const chunk_ref& chunk : asker.plan.answered(from, id, {had.get(), chunks.size()}, now_)) {
            asker.plan.stored(chunk.hash);
            asker.stored.insert(chunk.hash);
        }
    }

    std::map<node_id, server> servers_;
    std::multimap<time_point, answer> answers_;
    time_point now_{1h};
    time_point began_{};
    std::map<node_id, time_point> free_at_;  ///< when each node's link has sent all answers
    std::uint64_t chunks_ = 0;
    std::uint64_t size_ = 0;
    std::uint64_t sent_ = 0;
};

constexpr std::uint64_t film = 16 << 20;

}  // namespace

TEST_CASE("a file crosses a slow link about once, and all servers have it a moment later") {
    upload u(GENERATE(1u, 2u, 10u, 50u) * mbit);
    u.leader = GENERATE(two, author, no_node);
    u.add_file(film);
    CHECK(u.finish() / 1ms < (u.time_for(film * 12 / 10) + 300ms) / 1ms);
    CHECK(u.percent_sent() < 120);
}

TEST_CASE("a file leaves its author about once if all nodes have the same upload limit") {
    upload u(GENERATE(2u, 10u) * mbit);
    u.are_all_slow = true;
    u.leader = GENERATE(two, author);
    if (GENERATE(false, true)) u.kill(three);
    u.add_file(film);
    CHECK(u.finish() / 1ms < u.time_for(film * 17 / 10) / 1ms);
    CHECK(u.percent_sent() < 130);
}

TEST_CASE("another server goes on where a dead relay has stopped") {
    upload u(10 * mbit);
    u.add_file(film);
    u.pass(7s);
    u.kill(two);
    u.pass(1s);
    u.leader = three;
    CHECK(u.finish() / 1s < 16);
    CHECK(u.percent_sent() < 120);
}

TEST_CASE("a relay that fetches nothing delays the others only briefly") {
    upload u(10 * mbit);
    u.full_disk = u.leader;
    u.add_file(film);
    CHECK(u.finish() / 1s < (u.time_for(2 * film) + 7s) / 1s);
}

TEST_CASE("nobody waits for a relay on a fast link") {
    upload u(10 * mbit);
    SECTION("that was slow before a rest") {
        u.add_file(film);
        u.finish();
        u.pass(10s);
    }
    SECTION("that was never slow") {}
    u.rate = 1000 * mbit;
    u.full_disk = u.leader;
    u.add_file(film);
    CHECK(u.finish() / 1ms < 300);
}

TEST_CASE("chunks that only one server wants wait for no relay") {
    upload u(10 * mbit);
    u.full_disk = u.leader;
    u.kill(three);
    u.add_file(film, /*may_be_relayed=*/false);
    CHECK(u.finish() / 1ms < (u.time_for(film) + 500ms) / 1ms);
}
