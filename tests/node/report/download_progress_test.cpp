// What a node that is behind learns from its leader, and the size, share and time that it makes of that.
#include <tests/catch.hpp>

#include <lockstep/folder/node/report/download_progress.hpp>

using namespace lockstep;
using namespace std::chrono_literals;
using detail::download_progress;

namespace {

constexpr std::uint64_t mib = 1 << 20;

/// The leader has applied 100 files of one MiB. The other node starts.
struct node_and_leader {
    node_and_leader() {
        for (std::uint64_t index = 1; index <= 100; ++index) leader.applied(log_index(index), mib);
        own.id = node_id(2);
        own.leader = own.peers.emplace_back().id = node_id(1);
    }
    void applies(std::uint64_t files) {
        for (; files != 0; --files) node.applied(own.applied = own.applied + 1, mib);
    }
    /// Lets a second pass. Returns the progress in the node's status.
    std::vector<work_status> tick() {
        const auto question = node.update(own, own.works(), now += 1s);
        has_asked = question.has_value();
        if (question && answers) node.answered(leader.answer(*question, log_index(100), 80 * mib));
        node_status s = own;
        node.fill(s);
        return s.progress;
    }
    work_status receives(std::uint64_t files) {
        std::vector<work_status> progress;
        for (; files != 0; --files) {
            applies(1);
            own.bytes_received += mib;
            progress = tick();
        }
        REQUIRE(progress.size() == 1);
        return progress.front();
    }

    download_progress leader, node;
    node_status own;
    time_point now{};
    bool answers = true;
    bool has_asked = false;
};

}  // namespace

TEST_CASE("a first copy knows its whole size early, and its share never falls") {
    node_and_leader both;
    const work_status early = both.receives(10);
    CHECK(early.bytes == 100 * mib);
    CHECK(early.done == 10 * mib);
    CHECK(early.left_ms == 90'000u);
    both.receives(90);

    both.own.set_state(node_state::ready);
    both.own.to_write = 100;
    for (const std::uint64_t left : {100u, 90u, 80u}) {
        both.own.to_write_bytes = left * mib;
        CHECK(both.tick().at(0).done == 100 * mib);
    }
    both.own.to_write_bytes = 70 * mib;
    CHECK(both.tick().at(0).left_ms == 7'000u);
    both.own.to_write = both.own.to_write_bytes = 0;
    CHECK(both.tick().empty());
    CHECK(!both.has_asked);
}

TEST_CASE("a node that was away counts only what it has missed") {
    node_and_leader both;
    both.node.start(log_index(60));
    both.applies(60);
    CHECK(both.receives(4).bytes == 40 * mib);
}

TEST_CASE("a first copy keeps its size and its share across a restart") {
    node_and_leader both;
    member_status& self = both.own.members.list.emplace_back();
    self.id = both.own.id;
    self.joining = true;
    SECTION("with entries in its log") {
        both.node.start(log_index(60));
        both.applies(60);
        const work_status work = both.receives(4);
        CHECK(work.bytes == 100 * mib);
        CHECK(work.done == 64 * mib);
        CHECK(work.left_ms == 36'000u);
    }
    SECTION("with entries that have passed without their contents") {
        both.node.start(log_index(60));
        while (both.own.applied < log_index(60))
            both.node.applied(both.own.applied = both.own.applied + 1, mib, /*is_chunked=*/true);
        const work_status work = both.receives(4);
        CHECK(work.bytes == 100 * mib);
        CHECK(work.done == 4 * mib);
    }
    SECTION("with the chunks of entries that it has not stored yet") {
        both.own.chunk_bytes = 60 * mib;
        both.own.fetching = 40 * mib;
        for (int i = 0; i < 3; ++i) both.tick();
        CHECK(both.tick().at(0).bytes == 100 * mib);
        CHECK(both.tick().at(0).done == 60 * mib);
    }
}

TEST_CASE("the bytes of a long message of entries count while it arrives") {
    node_and_leader both;
    for (int i = 0; i < 5; ++i) {
        both.own.bytes_received += 100'000;
        both.tick();
    }
    const work_status work = both.tick().at(0);
    CHECK(work.done >= 400'000);
    CHECK(work.left_ms.has_value());
}

TEST_CASE("entries that pass without their contents do not count as done") {
    node_and_leader both;
    both.receives(4);
    both.applies(90);
    CHECK(both.tick().at(0).done == 4 * mib);
}

TEST_CASE("beyond the leader's log, the size is that of the directory, and then that of the snapshot") {
    node_and_leader both;
    both.leader.log_cut(log_index(90));
    for (int i = 0; i < 3; ++i) both.tick();
    CHECK(both.tick().at(0).bytes == 80 * mib);

    folder::tree coming;
    folder::entry film;
    film.id = {{node_id(1), 1}, 1};
    film.where = {root_entry, "film"};
    film.size = 75 * mib;
    coming.put(film);
    both.node.fetches(log_index(90), coming, {});
    both.tick();
    CHECK(both.tick().at(0).bytes == 85 * mib);
}

TEST_CASE("the whole size is unknown while the leader does not answer") {
    node_and_leader both;
    both.answers = false;
    const work_status work = both.receives(5);
    CHECK(work.done == 5 * mib);
    CHECK((!work.bytes && !work.left_ms));
}
