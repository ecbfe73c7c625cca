// Costs, limits and errors of the shared log. tests/sim/shared_log_test.cpp has its crashes and races.
#include <tests/catch.hpp>

#include <tests/storage/shared_log_fixture.hpp>

using namespace lockstep;
using namespace lockstep::testing;

namespace {

using on_disk = shared_log_fixture<wal_fixture>;
using in_memory = shared_log_fixture<memory_disk>;

void set_byte(log_record& record, std::size_t offset, int value) {
    std::string bytes(as_text(record.data.view()));
    bytes.at(offset) = static_cast<char>(value);
    record.data = shared_bytes::copy_of(bytes);
}

}  // namespace

TEST_CASE("the appends of one turn of the loop share one sync") {
    on_disk f;
    f.append(1, "first");
    f.disk.loop().run_until_idle();  // prepares the reserve
    const auto syncs = f.disk.files().syncs();
    std::size_t answered = 0;
    for (std::uint64_t id = 1; id <= 64; ++id)
        f.group(id).append(one_record(1, "x"), [&](const storage_error&) { ++answered; });
    CHECK(f.host->shared.groups().size() == 64);
    REQUIRE(f.drive([&] { return answered == 64; }));
    CHECK(f.disk.files().syncs() == syncs + 1);
}

TEST_CASE("a group that opens again waits for its write, also if that is in the running batch") {
    const std::size_t tasks_before = GENERATE(range(std::size_t{0}, std::size_t{8}));
    on_disk f;
    f.append(1, "first");
    f.group(1).append(one_record(2, "second"), [](const storage_error&) {});
    std::size_t tasks = 0;
    f.drive([&] { return tasks++ == tasks_before; });
    std::optional<std::uint64_t> found;
    f.host->shared.open_group(group_id(1), [&](const storage_error&) { found = f.last_of(1); });
    REQUIRE(f.drive([&] { return found.has_value(); }));
    CHECK(found == 2u);
}

TEST_CASE("records that die in time are dropped without a read") {
    in_memory f;
    f.keep_busy(1, 500, 1000);
    f.disk.loop().run_until_idle();
    CHECK(f.last_of(1) == 500);
    CHECK(f.disk.log().reads == 0);
    CHECK(f.disk.log().bytes() < small_pieces.slack_bytes / 2);
}

TEST_CASE("cleaning keeps up with writers that never pause") {
    on_disk f;  // its loop serves reads only while nothing is written
    for (int i = 0; i < 30; ++i) REQUIRE_FALSE(f.append(100, std::string(2000, 'i')).code);
    for (std::uint64_t id = 1; id <= 10; ++id) f.keep_busy(id, 150, 2000);
    std::uint64_t most = 0;
    REQUIRE(f.drive([&] {
        most = std::max(most, f.disk.log().bytes());
        return f.last_of(10) == 150;
    }));
    CHECK(most <= 8 * small_segments().segment_size);
    REQUIRE_FALSE(f.restart().code);
    CHECK(f.last_of(100) == 30);
}

TEST_CASE("erased groups leave nothing in the log") {
    in_memory f;
    for (std::uint64_t id = 1; id <= 1000; ++id) {
        f.append(id, "x");
        f.host->shared.erase(group_id(id), [](const storage_error&) {});
    }
    f.disk.loop().run_until_idle();
    CHECK(f.disk.log().bytes() < small_pieces.slack_bytes / 2);
    REQUIRE_FALSE(f.restart().code);
    CHECK(f.host->shared.groups().empty());
}

TEST_CASE("reads beyond reads_max wait in turn") {
    on_disk f;
    std::vector<std::uint64_t> answered;
    for (std::uint64_t id = 1; id <= 5; ++id) f.append(id, "x");
    for (std::uint64_t id = 1; id <= 5; ++id)
        f.group(id).read(log_index(1), log_index(1), 0, [&, id](const auto&, const auto&) { answered.push_back(id); });
    CHECK(f.disk.loop().jobs_waiting(lane::reads) == small_pieces.reads_max);
    f.disk.loop().run_until_idle();
    CHECK(answered == std::vector<std::uint64_t>{1, 2, 3, 4, 5});
}

TEST_CASE("a read visits at most read_places_max places, and adjacent records are one") {
    on_disk f;
    for (std::uint64_t i = 0; i < 24; ++i) f.append(1 + i % 2, "scattered");
    for (std::uint64_t i = 1; i <= 12; ++i) f.group(3).append(one_record(i, "adjacent"), [](const storage_error&) {});
    f.disk.loop().run_until_idle();
    CHECK(f.read(1).records.size() == small_pieces.read_places_max);
    CHECK(f.read(3).records.size() == 12);
}

TEST_CASE("a full disk fails all groups once, and loses no acknowledged entry") {
    on_disk f;
    REQUIRE_FALSE(f.append(1, "kept").code);
    f.disk.files().fail_writes(errc::no_space);
    f.group(1).append(one_record(2, std::string(small_pieces.batch_bytes_max, 'x')), [](const storage_error&) {});
    CHECK(f.append(2, "waits for the next batch").code == errc::no_space);
    f.disk.files().fail_writes({});
    CHECK(f.append(3, "later").code == errc::no_space);
    CHECK(f.host->failures.size() == 1);
    REQUIRE_FALSE(f.restart().code);
    CHECK(f.read(1).records == one_record(1, "kept").records);
}

TEST_CASE("a handler may close or destroy the shared log") {
    in_memory f;
    const bool destroys = GENERATE(false, true);
    f.host->shared.erase(group_id(2),
                         [&](const storage_error&) { destroys ? f.host.reset() : f.host->shared.close(); });
    f.group(1).append(one_record(1, "a"), [](const storage_error&) { FAIL_CHECK("the log is closed"); });
    f.disk.loop().run_until_idle();
    if (destroys) return;
    CHECK(f.append(1, "b").code == errc::halted);
    CHECK(f.read(1).error.code == errc::halted);
}

TEST_CASE("a record of the shared log has the documented bytes") {
    in_memory f;
    f.group(7).reset({log_index(20), term(3)}, term(3), no_node, [](const storage_error&) {});
    f.group(7).append({term(5), node_id(9), {make_record(21, 4, "x")}}, [](const storage_error&) {});
    f.disk.loop().run_until_idle();
    using u8 = std::uint8_t;
    using u64 = std::uint64_t;
    const log_record& stored = f.disk.kept->records.at(1);
    CHECK(equal(bytes_le(stored.term.value), as_bytes("LSGROUPS")));
    CHECK(equal(stored.data.view(), bytes_le(u8{2}, u8{0}, u64{2}, u64{7}, u64{5}, u64{9}, u64{20}, u64{3}, u64{21},
                                             u64{0}, 1u, u64{3}, u64{4}, u8{1}, 1u, u8{'x'})));
    const log_record& summary = f.disk.kept->records.at(2);
    CHECK(summary.kind == 1);
    CHECK(equal(summary.data.view(), bytes_le(u8{2}, u8{0}, u64{0}, u64{2}, u64{7}, u64{1}, u64{7}, u64{2})));
}

TEST_CASE("a start refuses a shared log that it cannot trust") {
    in_memory f;
    for (int i = 0; i < 3; ++i) f.append(7, "x");
    log_record& second = f.disk.kept->records.at(2);
    storage_error expected{errc::corrupt, "record 3 of the shared log is invalid"};

    SECTION("a newer version") {
        set_byte(second, 0, 3);
        expected = {errc::newer_format, "record 3 of the shared log was written by a newer version"};
    }
    SECTION("version 0") { set_byte(second, 0, 0); }
    SECTION("a wrong kind, serial, base, last index, count or length") {
        set_byte(second, GENERATE(1u, 2u, 34u, 57u, 66u, 87u), 200);
    }
    SECTION("bytes left over") { set_byte(second, 87, 0); }
    SECTION("missing bytes") { second.data = second.data.slice(0, GENERATE(0u, 1u, 77u, 78u, 91u)); }
    SECTION("a gap") {
        set_byte(second, 10, 8);  // the group
        expected.detail = "the shared log lacks entry 2 of group 7";
    }
    SECTION("the log of a single node") {
        *f.disk.kept = {term(GENERATE(0u, 1u)), node_id(1), {}, {}};
        expected.detail = "the log belongs to a single node, not to a host of groups";
    }

    const auto before = f.disk.kept->records;
    const storage_error error = f.restart();
    CHECK(error.code == expected.code);
    CHECK(error.detail == expected.detail);
    CHECK(f.append(9, "x").code == errc::halted);
    CHECK(f.disk.kept->records == before);
}
