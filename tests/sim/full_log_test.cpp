// The log of a host on a disk that runs full.
#include <tests/sim/kept_log.hpp>

using namespace lockstep;

namespace {

struct full_log : testing::kept_log {
    static constexpr std::uint64_t capacity = 16 * segment_bytes;

    explicit full_log(std::uint64_t seed) : kept_log(seed, 4 * segment_bytes) { box.disk().set_capacity(capacity); }

    bool write(std::uint64_t group) {
        append(group_id(group), 1, random.between(500, 1500));
        return settle();
    }
    /// Group 0 has the first `old` records. Ten groups then write in turn.
    void fill(std::uint64_t old) {
        for (; old > 0; --old) REQUIRE(write(0));
        for (std::uint64_t turn = 0; write(turn % 10);) ++turn;
        REQUIRE(failure.code == errc::no_space);
    }
    void restart() {
        crash();
        REQUIRE(start());
        for (const auto& [group, model] : models) REQUIRE(is_whole(group));
    }
    void erase_most() {
        for (group_id group(1); group.value < 10; ++group) {
            erase(group);
            REQUIRE(settle());
        }
    }
};

}  // namespace

TEST_CASE("a full log starts, erases and cleans, although it never gets another byte") {
    full_log log(GENERATE(range(1U, 11U)));
    log.fill(log.random.below(200));
    log.box.disk().set_capacity(0);
    log.restart();
    log.append(group_id(0), 1, 0);  // as a group does at its start
    REQUIRE(log.settle());
    log.erase_most();
    for (int crashes = 0; crashes < 3; ++crashes) {
        log.box.crash_at_call(log.random.between(1, 40), sim::crash_kind::power, &sim::changes);
        log.rest();
        log.restart();
    }
    log.rest();
    CHECK(log.box.disk().used_bytes() < full_log::capacity - 2 * full_log::segment_bytes);
    log.box.disk().set_capacity(full_log::capacity);
    for (int i = 0; i < 60; ++i) REQUIRE(log.write(0));
    log.restart();
}

TEST_CASE("dead records go before a log fails for lack of room") {
    full_log log(1);
    for (int i = 0; i < 250; ++i) REQUIRE(log.write(0));  // more than half of the disk
    for (int i = 0; i < 500; ++i) {
        REQUIRE(log.write(1));
        log.drop(group_id(1), log.models[group_id(1)].newest().last());
    }
    log.restart();
}

TEST_CASE("a log that has run full without a reserve cleans within less than a segment") {
    full_log log(1);
    log.fill(0);
    log.crash();
    for (const auto& [name, file] : std::map(log.box.disk().find(full_log::segments_path)->entries)) {
        const std::uint64_t end = storage::detail::wal_data_end(file->content, 0);
        if (end <= storage::wal_format::header_size) log.remove(full_log::segments_path, name);
        else log.cut(name, end + 2 * storage::wal_format::base_batch_size);
    }
    log.box.disk().set_capacity(log.box.disk().used_bytes() + 3 * full_log::segment_bytes / 4);
    log.restart();
    log.erase_most();
    for (int i = 0; i < 100; ++i) REQUIRE(log.write(0));
    log.restart();
}
