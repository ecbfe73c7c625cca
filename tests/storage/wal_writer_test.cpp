// Tests the calls with which the log fills its segments and appends to them, on real files.
#include <tests/catch.hpp>

#include <tests/storage/storage_fixture.hpp>

#include <array>
#include <string>

using namespace lockstep;
using namespace lockstep::testing;

namespace {

/// Records one letter for each direct write, other write, and sync of a file.
struct recording_files : os::posix_file_system {
    result<> write_direct(file& f, std::uint64_t at, byte_view in) {
        if (refuses_direct_writes) return make_error_code(errc::unsupported);
        calls += 'd';
        return posix_file_system::write_at(f, at, in);
    }
    result<> write_at(file& f, std::uint64_t at, byte_view in) {
        calls += 'w';
        write_end = at + in.size();
        return posix_file_system::write_at(f, at, in);
    }
    result<> sync_data(file& f) {
        calls += 's';
        return posix_file_system::sync_data(f);
    }
    result<> sync_file(file& f) { return sync_data(f); }

    bool refuses_direct_writes = false;
    std::string calls;
    std::uint64_t write_end = 0;
};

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
