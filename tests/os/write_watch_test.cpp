// What the kernel tells about other programs that use a real file: their writes, and their mappings.
#include <tests/catch.hpp>

#include <lockstep/os/posix_file_system.hpp>
#include <tests/os/temporary_directory.hpp>

#include <sys/mman.h>

#include <optional>

using namespace lockstep;

namespace {

struct watched_file {
    watched_file() {
        auto file = open(open_mode::create_new);
        REQUIRE(fs.write_at(file, 0, as_bytes("old")));
    }
    os::posix_file_system::file open(open_mode how) { return fs.open_file(root, "f", how, 0644).value(); }
    /// The mapping outlives its descriptor.
    char* map(open_mode how, int protection) {
        void* const mapped = ::mmap(nullptr, 1, protection, MAP_SHARED, open(how).native_handle(), 0);
        REQUIRE(mapped != MAP_FAILED);
        return static_cast<char*>(mapped);
    }

    testing::temporary_directory directory;
    os::posix_file_system fs;
    os::posix_file_system::directory root = fs.open_directory(directory.path()).value();
};

}  // namespace

TEST_CASE("a watched file that was only read and renamed has a ctime that the next write changes") {
    watched_file w;
    const auto watch = w.fs.watch_writes(w.root, "f").value();
    const auto reader = w.open(open_mode::read);
    REQUIRE(w.fs.rename(w.root, "f", w.root, "g", rename_mode::no_replace));
    CHECK(w.fs.unwritten_status(watch).value() == w.fs.status(reader).value());
    CHECK(w.fs.status(reader).value().ctime_ns < w.fs.clock_ns());
}

TEST_CASE("a watch reveals each write, whatever the timestamps say") {
    watched_file w;
    const auto watch = w.fs.watch_writes(w.root, "f").value();
    std::optional<os::posix_file_system::file> writer;
    SECTION("a write") {
        auto file = w.open(open_mode::read_write);
        REQUIRE(w.fs.write_at(file, 0, as_bytes("new")));
    }
    SECTION("a write through a mapping") {
        char* const bytes = w.map(open_mode::read_write, PROT_WRITE);
        *bytes = 'n';
        ::munmap(bytes, 1);
    }
    SECTION("a program that may still write") { writer.emplace(w.open(open_mode::read_write)); }
    CHECK(w.fs.unwritten_status(watch).error() == errc::busy);
}

TEST_CASE("a file that is mapped for reading is open elsewhere") {
    watched_file w;
    const auto own = w.open(open_mode::read_write);
    char* const bytes = w.map(open_mode::read, PROT_READ);
    CHECK(w.fs.is_open_elsewhere(own).value());
    ::munmap(bytes, 1);
    CHECK_FALSE(w.fs.is_open_elsewhere(own).value());
}
