// Tests the calls with which the log fills its segments and appends to them, on real files.
#include <tests/catch.hpp>

#include <tests/os/asio_fixture.hpp>
#include <tests/storage/storage_fixture.hpp>

#include <fcntl.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <string>

using namespace lockstep;
using namespace lockstep::testing;

namespace {

/// Records one letter for each direct write, synchronous write, other write, and sync of a file.
struct recording_files : os::posix_file_system {
    result<> write_direct(file& f, std::uint64_t at, byte_view in) {
        if (refuses_direct_writes) return make_error_code(errc::unsupported);
        calls += 'd';
        return posix_file_system::write_at(f, at, in);
    }
    result<file> open_synchronous(const directory& dir, std::string_view name) {
        if (refuses_direct_writes) return make_error_code(errc::unsupported);
        auto opened = open_file(dir, name, open_mode::read_write, 0);
        synchronous = opened.value().native_handle();
        return opened;
    }
    result<> write_at(file& f, std::uint64_t at, byte_view in) {
        const bool is_synchronous = f.native_handle() == synchronous;
        calls += is_synchronous ? 'S' : 'w';
        if (is_synchronous) {
            CHECK((at | in.size() | reinterpret_cast<std::uintptr_t>(in.data())) % direct_write_alignment == 0);
            if (synchronous_error) return synchronous_error;
        }
        write_end = at + in.size();
        return posix_file_system::write_at(f, at, in);
    }
    result<> sync_data(file& f) {
        calls += 's';
        return posix_file_system::sync_data(f);
    }
    result<> allocate(file& f, std::uint64_t size) {
        if (refuses_allocation) return make_error_code(errc::unsupported);
        return resize(f, size);
    }
    result<> sync_file(file& f) { return sync_data(f); }

    bool refuses_direct_writes = false;
    bool refuses_allocation = false;
    int synchronous = -1;  ///< the descriptor
    error_code synchronous_error;
    std::string calls;
    std::uint64_t write_end = 0;
};

struct files_with_own_syncs : os::posix_file_system {
    result<> sync_data(file& f) { return sync_file(f); }
    result<> sync_file(file& f) { return posix_file_system::sync_file(f); }
};
static_assert(!writes_synchronously<files_with_own_syncs> && !syncs_volumes<files_with_own_syncs>);

struct world {
    storage::wal_writer<recording_files> start(std::uint64_t segment_size) {
        storage::wal_writer<recording_files> writer(fs, fs.open_directory(directory.path()).value(), "wal",
                                                    segment_size, 1, {});
        REQUIRE_FALSE(writer.start().code);
        return writer;
    }

    temporary_directory directory;
    recording_files fs;
};

/// A log that keeps about one segment of records, and writes over its dropped segments.
struct reusing_log : wal_fixture {
    reusing_log() {
        REQUIRE_FALSE(open().code);
        log().keep_for_reuse(1 << 20);
    }
    static std::string data_of(std::uint64_t index) {
        return std::string(9000 + index * 700 % 5000, 'a') + std::to_string(index);
    }

    /// Ends at the first failure.
    void append_up_to(std::uint64_t end) {
        while (last < end && !append(one_record(last + 1, data_of(last + 1))).code) {
            if (++last > 6) log().drop_prefix({log_index(last - 6), term(1)});
            drive([] { return false; });
        }
    }
    void check_recovery() {
        REQUIRE_FALSE(reopen_and_open().code);
        CHECK(recovered.last_index.value >= last);
        const auto records = read_all();
        CHECK(records.size() == recovered.last_index - recovered.base.index);
        CHECK(std::ranges::all_of(
            records, [](const log_record& r) { return as_text(r.data.view()) == data_of(r.index.value); }));
        CHECK(files_named("wal.spare").empty());
    }
    std::vector<std::string> files_named(std::string_view prefix) const {
        std::vector<std::string> paths;
        for (const auto& item : std::filesystem::directory_iterator(directory() + "/wal"))
            if (item.path().filename().string().starts_with(prefix)) paths.push_back(item.path());
        return paths;
    }

    std::uint64_t last = 0;
};

}  // namespace

TEST_CASE("the zeros of a segment are written directly, and synced once before its header") {
    world w;
    w.start(1 << 20);
    CHECK(w.fs.calls == "ddddsws");
}

TEST_CASE("without direct writes, each piece of zeros is synced") {
    world w;
    w.fs.refuses_direct_writes = true;
    w.start(1 << 19);
    CHECK(w.fs.calls == "wswssws");
}

TEST_CASE("an append writes up to the end of its last block, but not beyond its segment") {
    world w;
    constexpr std::uint64_t segment_size = 65536 + 1000;
    auto writer = w.start(segment_size);
    REQUIRE(writer.write({{one_record(1, "data"), {}}}).durable == 1);
    CHECK(w.fs.write_end == 8192);
    const auto second = writer.write({{one_record(2, std::string(61'500, 'x')), {}}});
    REQUIRE(second.durable == 1);
    CHECK(second.places.at(0).place.offset < 8192);
    CHECK(w.fs.write_end == segment_size);
}

TEST_CASE("appends that bypass the page cache are synchronous, once their first block is known") {
    world w;
    auto writer = w.start(4 << 20);
    std::uint64_t index = 0;
    const auto calls_for = [&](std::size_t size) {
        w.fs.calls.clear();
        REQUIRE(writer.write({{one_record(++index, std::string(size, 'x')), {}}}).durable == 1);
        return w.fs.calls;
    };
    CHECK(calls_for(100) == "ws");
    writer.bypass_page_cache();
    CHECK(calls_for(100) == "ws");
    CHECK(calls_for(5000) == "ws");
    CHECK(calls_for(100) == "S");
    CHECK(calls_for(2 << 20) == "ws");
    CHECK(calls_for(9000) == "S");

    SECTION("a refused alignment is not tried again") {
        w.fs.synchronous_error = errc::invalid_argument;
        CHECK(calls_for(100) == "Sws");
        CHECK(calls_for(100) == "ws");
    }
    SECTION("a failed write ends the log") {
        w.fs.synchronous_error = errc::io_error;
        CHECK(writer.write({{one_record(++index, "x"), {}}}).error.code == errc::io_error);
    }
    SECTION("a replaced segment ends the log") {
        const std::string segment = w.directory.path() + "/" + storage::wal_format::segment_name(1);
        std::filesystem::copy_file(segment, segment + ".copy");
        std::filesystem::rename(segment + ".copy", segment);
        CHECK(writer.write({{one_record(++index, "x"), {}}}).error.code == errc::not_found);
    }
}

TEST_CASE("the first append to a segment syncs the whole file, and so does each one without direct I/O") {
    world w;
    w.fs.refuses_direct_writes = GENERATE(false, true);
    auto writer = w.start(16384);
    writer.bypass_page_cache();
    for (std::uint64_t index = 1; index <= 4; ++index) {
        REQUIRE(writer.write({{one_record(index, std::string(5000, 'x')), {}}}).durable == 1);
        CHECK(w.fs.calls.ends_with(index % 2 == 1 || w.fs.refuses_direct_writes ? "ws" : "S"));
    }
}

TEST_CASE("a synchronous handle has O_DIRECT and O_DSYNC, or is unsupported") {
    const temporary_directory directory;
    os::posix_file_system fs;
    const auto root = fs.open_directory(directory.path()).value();
    REQUIRE(fs.open_file(root, "f", open_mode::create_new, 0600).has_value());
    constexpr int wanted = O_DIRECT | O_DSYNC;
    const auto opened = fs.open_synchronous(root, "f");
    if (opened) CHECK((::fcntl(opened->native_handle(), F_GETFL) & wanted) == wanted);
    else CHECK(opened.error() == errc::unsupported);
}

TEST_CASE("appends that bypass the page cache leave the same segments as others") {
    const std::uint64_t segment_size = GENERATE(16384u, 16384u + 1000u);
    const std::uint64_t first_direct = GENERATE(1u, 3u);
    world cached, direct;
    auto cached_writer = cached.start(segment_size);
    auto direct_writer = direct.start(segment_size);
    for (std::uint64_t index = 1; index <= 60; ++index) {
        if (index == first_direct) direct_writer.bypass_page_cache();
        const std::string data(index % 7 == 0 ? index * 500 : index * 20, static_cast<char>(index));
        REQUIRE(cached_writer.write({{one_record(index, data), {}}}).durable == 1);
        REQUIRE(direct_writer.write({{one_record(index, data), {}}}).durable == 1);
    }
    CHECK(std::ranges::count(direct.fs.calls, 'S') > 30);
    for (const auto& item : std::filesystem::directory_iterator(cached.directory.path()))
        CHECK((slurp(item.path()) == slurp(direct.directory.path() / item.path().filename())));
}

TEST_CASE("the first direct write after a busy time keeps the earlier bytes of its block") {
    world cached, direct;
    auto cached_writer = cached.start(2 << 20);
    auto direct_writer = direct.start(2 << 20);
    direct_writer.bypass_page_cache();
    for (std::uint64_t index = 1; index <= 30; ++index) {
        const std::string data(index <= 20 ? 40000 : 100, static_cast<char>(index));
        REQUIRE(cached_writer.write({{one_record(index, data), {}}}).durable == 1);
        REQUIRE(direct_writer.write({{one_record(index, data), {}}}).durable == 1);
    }
    CHECK(direct.fs.calls.ends_with("wsSSSS"));
    const std::string segment = "/" + storage::wal_format::segment_name(1);
    CHECK((slurp(cached.directory.path() + segment) == slurp(direct.directory.path() + segment)));
}

TEST_CASE("a record can be read while the next one is written past the page cache") {
    const temporary_directory directory;
    os::posix_file_system fs;
    asio_runtime rt;
    storage::wal log(rt, fs, directory.path(), small_segments());
    int pending = 1;
    const auto ended = [&](const storage_error& error) {
        CHECK_FALSE(error.code);
        --pending;
    };
    const auto is_idle = [&] { return pending == 0; };
    log.open([&](const recovered_log&, const storage_error& error) { ended(error); });
    REQUIRE(drive(rt, is_idle, std::chrono::seconds(60)));
    log.bypass_page_cache();
    for (std::uint64_t index = 1; index <= 200; ++index) {
        pending = index > 1 ? 2 : 1;
        log.append(one_record(index, std::string(500, 'x')), ended);
        if (index > 1)
            log.read(log_index(index - 1), log_index(index - 1), 0,
                     [&](const std::vector<log_record>&, const storage_error& error) { ended(error); });
        REQUIRE(drive(rt, is_idle, std::chrono::seconds(60)));
    }
}

TEST_CASE("a direct write stores its bytes or is unsupported, and leaves the file usable") {
    const temporary_directory directory;
    os::posix_file_system fs;
    const auto root = fs.open_directory(directory.path()).value();
    auto file = fs.open_file(root, "f", open_mode::create_new, 0600).value();
    alignas(direct_write_alignment) std::array<std::byte, direct_write_alignment> block;
    block.fill(std::byte{'a'});
    REQUIRE(write_through(fs, file, 0, block));
    REQUIRE(fs.write_at(file, 1, as_bytes("b")));
    REQUIRE(write_through(fs, file, 2, as_bytes("c")));
    CHECK(slurp(directory.path() + "/f") == "abc" + std::string(block.size() - 3, 'a'));
}

TEST_CASE("while writes are large, the next segment gets no zeros") {
    world w;
    const bool are_large = GENERATE(false, true);
    w.fs.refuses_allocation = GENERATE(false, true);
    auto writer = w.start(1 << 20);
    for (std::uint64_t index = 1; index <= 20; ++index) {
        const std::size_t size = index == 20 ? 500'000 : 100;
        REQUIRE(writer.write({{one_record(index, std::string(are_large ? 40'000 : size + 2000, 'x')), {}}}).durable ==
                1);
    }
    w.fs.calls.clear();
    while (writer.wants_preparation()) REQUIRE_FALSE(writer.prepare().code);
    CHECK(w.fs.calls == (are_large && !w.fs.refuses_allocation ? "ws" : "ddddsws"));
}

TEST_CASE("the old bytes in a reused segment are neither records nor an unfinished write") {
    reusing_log l;
    l.append_up_to(GENERATE(range(std::uint64_t{40}, std::uint64_t{46})));
    for (const std::string& path : l.files_named("wal-"))
        CHECK(storage::wal_format::decode_header(as_bytes(slurp(path)))->is_reused);
    l.check_recovery();
    CHECK(l.recovered.last_index.value == l.last);
    CHECK(l.recovered.torn_bytes == 0);
}

TEST_CASE("a log that reuses segments recovers from a crash at each call") {
    reusing_log l;
    l.append_up_to(30);
    l.files().crash_at(GENERATE(range(std::uint64_t{1}, std::uint64_t{60})), 100);
    l.append_up_to(100);
    REQUIRE(l.last < 100);
    l.check_recovery();
}

TEST_CASE("a log goes on without its spare segments") {
    reusing_log l;
    while (l.last < 100 && l.files_named("wal.spare").empty()) l.append_up_to(l.last + 1);
    const std::string spare = l.files_named("wal.spare").at(0);
    SECTION("if another program has removed one") { std::filesystem::remove(spare); }
    SECTION("if another program has cut one") { spit(spare, ""); }
    SECTION("if the node needs their space") {
        l.log().keep_for_reuse(0);
        CHECK(l.drive([&] { return l.files_named("wal.spare").empty(); }));
    }
    l.append_up_to(50);
    CHECK(l.last == 50);
    l.check_recovery();
}
