// Who pays for which damage in a shared log. tests/sim/damaged_log_test.cpp has random damage, with crashes.
#include <tests/catch.hpp>

#include <tests/storage/shared_log_fixture.hpp>

#include <filesystem>

using namespace lockstep;
using namespace lockstep::testing;

namespace {

struct damaged_log : shared_log_fixture<wal_fixture> {
    using ids = std::set<std::uint64_t>;

    /// Changes `count` bytes, from `offset` after the beginning of the word on.
    void spoil(std::string_view word, int offset = 0, std::size_t count = 1) {
        std::string bytes = slurp(disk.segment(1));
        const std::size_t at = bytes.find(word) + static_cast<std::size_t>(offset);
        for (std::size_t i = at; i < at + count; ++i) bytes.at(i) ^= 1;
        spit(disk.segment(1), bytes);
    }
    ids lost_at_restart() {
        REQUIRE_FALSE(restart().code);
        return host->lost;
    }
    void write(std::uint64_t id, std::vector<log_record> entries) {
        group(id).append({entries.back().term, no_node, entries}, [](const storage_error&) {});
        disk.loop().run_until_idle();
    }
    storage_error open(std::uint64_t id) {
        storage_error answer{errc::halted, {}};
        group(id).open([&](const recovered_log&, const storage_error& error) { answer = error; });
        disk.loop().run_until_idle();
        return answer;
    }
    void clean() {
        for (int i = 0; i < 60; ++i) REQUIRE_FALSE(replace(9, std::string(4000, 'x')).code);
        disk.loop().run_until_idle();
    }
    std::string kept_file() const { return slurp(disk.directory() + "/wal/damaged-wal-0000000000000001.log"); }
};

}  // namespace

TEST_CASE_METHOD(damaged_log, "a flipped bit costs only the owner of its record") {
    constexpr int record_begin = -123, record_end = 13, batch_begin = record_begin - 64, batch_end = record_end + 72;
    append(1, "idle");
    append(2, "precious");
    append(3, "later");
    const int offset = GENERATE_COPY(range(batch_begin, batch_end, 7));
    CAPTURE(offset);
    spoil("precious", offset);
    CHECK(lost_at_restart() == (offset >= record_begin && offset < record_end ? ids{2} : ids{}));
    CHECK(read(1).records == one_record(1, "idle").records);
}

TEST_CASE_METHOD(damaged_log, "a lost batch costs all groups without a later record, unless a summary covers it") {
    append(1, "idle");
    append(2, "first");
    append(2, "precious");
    append(3, "later");
    const bool is_covered = GENERATE(false, true);
    if (is_covered) known = host->shared.summary();
    spoil("precious", 0, 40);
    CHECK(lost_at_restart() == (is_covered ? ids{2} : ids{1, 2}));
    CHECK(read(2).records == one_record(1, "first").records);
}

TEST_CASE_METHOD(damaged_log, "damage to the last write is no torn write, once a summary covers it") {
    append(1, "idle");
    append(2, "precious");
    known = host->shared.summary();
    known.is_final = GENERATE(false, true);
    const bool reaches_end = GENERATE(false, true);
    spoil("precious", 0, reaches_end ? 500 : 1);
    CHECK(lost_at_restart() == (reaches_end && !known.is_final ? ids{1, 2} : ids{2}));
}

TEST_CASE_METHOD(damaged_log, "replaced entries do not fill the place of a lost record") {
    write(1, {make_record(1, 1, "a"), make_record(2, 1, "replaced")});
    write(1, {make_record(2, 2, "precious")});
    write(1, {make_record(3, 2, "c")});
    spoil("precious");
    CHECK(lost_at_restart() == ids{1});
    CHECK(last_of(1) == 2);
}

TEST_CASE_METHOD(damaged_log, "a group whose snapshot has the damaged entries keeps the later ones") {
    for (const char* data : {"a", "precious", "c"}) append(1, data);
    spoil("precious");
    host->snapshots = snapshots = log_index(2);
    SECTION("at a start") { CHECK(lost_at_restart().empty()); }
    SECTION("in cleaning") { clean(); }
    CHECK_FALSE(append(1, "d").code);
    CHECK(lost_at_restart().empty());
    CHECK(host->shared.describe(group_id(1)).base == log_position{log_index(2), term(1)});
    CHECK(last_of(1) == 4);
}

TEST_CASE_METHOD(damaged_log, "damage in a running log stops only the group that needs it, and its file is kept") {
    append(1, "precious");
    append(2, "sound");
    append(3, "dropped");
    replace(3, "newer");
    spoil("precious");
    spoil("dropped");
    if (GENERATE(false, true)) CHECK(read(1).error.code == errc::corrupt);
    clean();
    CHECK(host->lost == ids{1});
    CHECK(append(1, "refused").code == errc::corrupt);
    CHECK(host->shared.may_be_cut(group_id(1)));
    host->shared.begin_run(group_id(1));
    CHECK_FALSE(open(1).code);
    CHECK_FALSE(append(1, "again").code);
    CHECK(kept_file().find("qrecious") != std::string::npos);
    CHECK(lost_at_restart().empty());
    CHECK(read(1).records == one_record(1, "again").records);
    CHECK(read(2).records == one_record(1, "sound").records);
}

TEST_CASE_METHOD(damaged_log, "a member cannot open a log that was cut after its start had begun") {
    append(1, "precious");
    append(2, "sound");
    spoil("precious");
    host->shared.begin_run(group_id(1));
    clean();
    CHECK(open(1).code == errc::corrupt);
    CHECK_FALSE(open(2).code);
}

TEST_CASE_METHOD(damaged_log, "a segment that a start finds damaged is kept unchanged") {
    append(1, "dropped");
    replace(1, "newer");
    spoil("dropped");
    const std::string damaged = slurp(disk.segment(1));
    CHECK(lost_at_restart().empty());
    clean();
    CHECK_FALSE(std::filesystem::exists(disk.segment(1)));
    CHECK((kept_file() == damaged));
}

TEST_CASE_METHOD(damaged_log, "records of version 1 open whole, also beside later damage and after cleaning") {
    using u8 = std::uint8_t;
    using u64 = std::uint64_t;
    constexpr term inner = storage::detail::shared_log_term;
    host.reset();
    REQUIRE_FALSE(disk.reopen_and_open().code);
    for (u64 n = 1; n <= 2; ++n) {
        const auto bytes =
            bytes_le(u8{1}, u8{0}, n, u64{7}, n, u64{9}, u64{0}, u64{0}, n, u64{0}, 1u, n, u8{1}, 1u, u8{'x'});
        disk.append({inner, no_node, {{log_index(n), inner, 0, shared_bytes::copy_of(as_text(bytes))}}});
    }
    CHECK(lost_at_restart().empty());
    append(1, "precious");
    append(2, "later");
    spoil("precious");
    CHECK(lost_at_restart() == ids{1});
    clean();
    CHECK(lost_at_restart().empty());
    CHECK(read(7).records == std::vector{make_record(1, 1, "x"), make_record(2, 2, "x")});
}
