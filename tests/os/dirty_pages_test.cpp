// dirty_again() on real files. It runs beside users' programs, so they must notice nothing of it.
#include <tests/catch.hpp>

#include <lockstep/os/posix_file_system.hpp>
#include <tests/os/temporary_directory.hpp>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <csignal>
#include <cstdint>
#include <string>
#include <thread>

using namespace lockstep;

namespace {

struct synced_file {
    static constexpr std::size_t bytes = 300'001;

    synced_file() {
        REQUIRE(fs.write_at(writer, 0, as_bytes(std::string(bytes, 'a'))));
        REQUIRE(fs.sync_file(writer));
    }
    std::string text() {
        byte_buffer all(bytes);
        REQUIRE(fs.read_at(reader, 0, all).value() == bytes);
        return std::string(as_text(byte_view(all)));
    }
    auto blocks() const {
        struct stat found{};
        REQUIRE(::fstat(reader.native_handle(), &found) == 0);
        return found.st_blocks;
    }
    /// False also if the kernel does not tell, as before Linux 6.5.
    bool has_dirty_pages() const {
        constexpr long cachestat_call = 451;
        const std::uint64_t whole_file[2] = {};
        std::uint64_t pages[5] = {};  // cached, dirty, and three more
        return ::syscall(cachestat_call, reader.native_handle(), whole_file, pages, 0) == 0 && pages[1] != 0;
    }

    testing::temporary_directory directory;
    os::posix_file_system fs;
    os::posix_file_system::directory root = fs.open_directory(directory.path()).value();
    os::posix_file_system::file writer = fs.open_file(root, "f", open_mode::create_new, 0644).value();
    os::posix_file_system::file reader = fs.open_file(root, "f", open_mode::read, 0).value();
};

}  // namespace

TEST_CASE("a file whose pages are dirtied again keeps its bytes, holes, mode and mtime") {
    const std::uint32_t mode = GENERATE(0644u, 0444u);
    const std::int64_t mtime_ns = 1'000'000'000'000'000'000;
    synced_file f;
    REQUIRE(f.fs.resize(f.writer, 8 << 20));
    byte_buffer hole(6 << 20);
    REQUIRE(f.fs.read_at(f.reader, 2 << 20, hole));  // the cache gets pages of zeros
    REQUIRE(f.fs.set_mode(f.writer, mode));
    REQUIRE(f.fs.set_mtime(f.writer, mtime_ns));

    f.fs.dirty_again(f.reader);

    REQUIRE(f.fs.sync_file(f.reader));
    CHECK(f.text() == std::string(f.bytes, 'a'));
    CHECK(f.blocks() * 512 < (4 << 20));
    CHECK(f.fs.status(f.reader).value().mode == mode);
    CHECK(f.fs.status(f.reader).value().mtime_ns == mtime_ns);
}

TEST_CASE("a program that writes while the pages are dirtied again loses no byte") {
    synced_file f;
    {
        const std::jthread program([&f] {
            for (std::size_t at = 0; at < f.bytes; at += 50)
                (void)f.fs.write_at(f.writer, at, as_bytes(std::string(50, 'b')));
        });
        for (int round = 0; round < 20; ++round) f.fs.dirty_again(f.reader);
    }
    CHECK(f.text() == std::string(f.bytes, 'b'));
}

TEST_CASE("the kernel writes the pages of a synced file again, also after a program has given up its lease") {
    const bool has_lease = GENERATE(false, true);
    synced_file f;
    REQUIRE(f.fs.write_at(f.writer, 0, as_bytes(std::string(1, 'a'))));
    if (!f.has_dirty_pages()) return;  // as in a tmpfs
    {
        const auto closed = std::move(f.writer);
    }

    // Another program may sync the whole disk at any moment.
    bool is_dirty = false;
    for (int attempt = 0; attempt < 10 && !is_dirty; ++attempt) {
        REQUIRE(f.fs.sync_file(f.reader));
        const int fd = f.reader.native_handle();
        if (has_lease && ::fcntl(fd, F_SETSIG, SIGURG) == 0) (void)::fcntl(fd, F_SETLEASE, F_RDLCK);
        const std::jthread holder([fd](const std::stop_token& stop) {
            // A lease that is being broken reads as F_UNLCK.
            while (::fcntl(fd, F_GETLEASE) == F_RDLCK && !stop.stop_requested()) std::this_thread::yield();
            (void)::fcntl(fd, F_SETLEASE, F_UNLCK);
        });
        f.fs.dirty_again(f.reader);
        is_dirty = f.has_dirty_pages();
    }
    CHECK(is_dirty);
}

TEST_CASE("a file may shrink while its pages are dirtied again") {
    synced_file f;
    const std::string text(f.bytes, 'b');
    {
        const std::jthread program([&f, &text](const std::stop_token& stop) {
            do {
                (void)f.fs.resize(f.writer, 0);
                (void)f.fs.write_at(f.writer, 0, as_bytes(text));
            } while (!stop.stop_requested());
        });
        for (int round = 0; round < 50; ++round) f.fs.dirty_again(f.reader);
    }
    CHECK(f.text() == text);
}
