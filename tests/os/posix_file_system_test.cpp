#include <tests/catch.hpp>

#include <lockstep/os/file_error.hpp>
#include <lockstep/os/impl/posix_calls.hpp>
#include <lockstep/os/posix_file_system.hpp>
#include <lockstep/testing/faulty_file_system.hpp>
#include <lockstep/testing/file_system_conformance.hpp>
#include <tests/os/portable_fixture.hpp>
#include <tests/os/temporary_directory.hpp>

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <cstring>
#include <thread>

using namespace lockstep;
using namespace lockstep::testing;

namespace {

class posix_fixture {
public:
    using file_system = os::posix_file_system;
    explicit posix_fixture(os::path_resolution how) : fs_(how) {}
    file_system& fs() { return fs_; }
    std::string root() const { return directory_.path(); }
    bool make_other(const std::string& name) { return ::mkfifo((root() + "/" + name).c_str(), 0666) == 0; }

private:
    temporary_directory directory_;
    file_system fs_;
};

struct world {
    temporary_directory directory;
    os::posix_file_system fs;
    os::posix_file_system::directory root = fs.open_directory(directory.path()).value();

    os::posix_file_system::file open(std::string_view name, open_mode how) {
        return fs.open_file(root, name, how, 0644).value();
    }
};

}  // namespace

TEST_CASE("posix_file_system passes the file_system conformance tests") {
    for (const auto& failure : check_file_system<posix_fixture>(os::path_resolution::kernel)) FAIL_CHECK(failure);
}

TEST_CASE("posix_file_system passes the conformance tests without openat2") {
    for (const auto& failure : check_file_system<posix_fixture>(os::path_resolution::components)) FAIL_CHECK(failure);
}

TEST_CASE("portable_file_system passes the conformance tests") {
    for (const auto& failure : check_file_system<portable_fixture>()) FAIL_CHECK(failure);
}

TEST_CASE("portable_file_system notices that an open file has lost its name") {
    portable_fixture place;
    os::portable_file_system& fs = place.fs();
    const auto root = fs.open_directory(place.root()).value();
    const auto first = fs.open_file(root, "log", open_mode::create_new, 0600).value();
    CHECK_FALSE(fs.has_lost_name(root, "log", first));
    REQUIRE(fs.remove_file(root, "log"));
    CHECK(fs.has_lost_name(root, "log", first));
    const auto second = fs.open_file(root, "log", open_mode::create_new, 0600).value();
    CHECK(fs.has_lost_name(root, "log", first));
    CHECK_FALSE(fs.has_lost_name(root, "log", second));
}

TEST_CASE("ignores_case() is false on a case-sensitive file system, unless a hard link has the other case") {
    world w;
    (void)w.open("f1", open_mode::create_new);
    (void)w.open("1", open_mode::create_new);
    CHECK_FALSE(w.fs.ignores_case(w.root, "f1"));
    CHECK_FALSE(w.fs.ignores_case(w.root, "1"));
    REQUIRE(::link((w.directory.path() + "/f1").c_str(), (w.directory.path() + "/F1").c_str()) == 0);
    CHECK(w.fs.ignores_case(w.root, "f1"));
    REQUIRE(w.fs.make_directory(w.root, "d", 0755));
    CHECK(w.fs.ignores_case(w.root, "d/../f1"));
}

TEST_CASE("the umask does not change the mode of new files") {
    const mode_t old = ::umask(0077);
    world w;
    (void)w.fs.open_file(w.root, "f", open_mode::create_new, 0666);
    (void)w.fs.make_directory(w.root, "d", 0777);
    ::umask(old);
    CHECK(w.fs.status_at(w.root, "f")->mode == 0666);
    CHECK(w.fs.status_at(w.root, "d")->mode == 0777);
}

TEST_CASE("a socket is not opened as a file") {
    world w;
    const os::descriptor socket(::socket(AF_UNIX, SOCK_STREAM, 0));
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    std::strncpy(address.sun_path, (w.directory.path() + "/s").c_str(), sizeof address.sun_path - 1);
    REQUIRE(::bind(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0);
    CHECK(w.fs.open_file(w.root, "s", open_mode::read, 0).error() == errc::unsupported);
    CHECK(w.fs.open_file(w.root, "s", open_mode::read_write, 0).error() == errc::unsupported);
}

TEST_CASE("has_writers() detects a shared mapping whose descriptor is closed") {
    world w;
    auto reader = [&] {
        auto writer = w.open("f", open_mode::create_new);
        REQUIRE(w.fs.resize(writer, 4096).has_value());
        return w.open("f", open_mode::read);
    }();
    const auto none = w.fs.has_writers(reader);
    if (!none) return report_skip("this process may not request leases here");
    CHECK_FALSE(*none);
    void* mapped = MAP_FAILED;
    {
        const auto writer = w.open("f", open_mode::read_write);
        mapped = ::mmap(nullptr, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, writer.native_handle(), 0);
    }
    REQUIRE(mapped != MAP_FAILED);
    CHECK(w.fs.has_writers(reader).value());
    ::munmap(mapped, 4096);
    CHECK_FALSE(w.fs.has_writers(reader).value());
}

TEST_CASE("has_writers() needs a read-only descriptor and leaves no lease") {
    world w;
    auto writer = w.open("f", open_mode::create_new);
    CHECK(w.fs.has_writers(writer).error() == errc::unsupported);
    auto reader = w.open("f", open_mode::read);
    (void)w.fs.has_writers(reader);
    CHECK(::fcntl(reader.native_handle(), F_GETLEASE) == F_UNLCK);
}

TEST_CASE("a lease that NFS or SMB refuses does not prove a writer") {
    using os::detail::writers_after_refusal;
    for (const char* sharing : {"NFS", "SMB"})
        CHECK(writers_after_refusal(EAGAIN, sharing).error() == errc::unsupported);
    for (const char* sharing : {"", "FUSE"}) CHECK(writers_after_refusal(EAGAIN, sharing).value());
    CHECK(writers_after_refusal(EACCES, "").error() == errc::unsupported);
}

TEST_CASE("open_files() lists a shared mapping whose descriptor is closed") {
    world w;
    void* mapped = MAP_FAILED;
    {
        auto writer = w.open("f", open_mode::create_new);
        REQUIRE(w.fs.resize(writer, 4096).has_value());
        mapped = ::mmap(nullptr, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, writer.native_handle(), 0);
    }
    REQUIRE(mapped != MAP_FAILED);
    const open_inode file{open_inode::any_device, w.fs.status_at(w.root, "f").value().inode};
    const auto before = std::ranges::count(w.fs.open_files().value(), file);
    ::munmap(mapped, 4096);
    CHECK(std::ranges::count(w.fs.open_files().value(), file) == before - 1);
}

TEST_CASE("a call that fails with too_many_open_files has no effect") {
    world w;
    (void)w.open("f", open_mode::create_new);
    rlimit old{};
    REQUIRE(::getrlimit(RLIMIT_NOFILE, &old) == 0);
    rlimit few = old;
    few.rlim_cur = 0;
    REQUIRE(::setrlimit(RLIMIT_NOFILE, &few) == 0);
    const auto opened = w.fs.open_file(w.root, "f", open_mode::read, 0);
    const auto made = w.fs.open_file(w.root, "g", open_mode::create_new, 0644);
    const auto listed = w.fs.list(w.root);
    const auto directory = w.fs.open_directory_at(w.root, "");
    ::setrlimit(RLIMIT_NOFILE, &old);
    CHECK(opened.error() == errc::too_many_open_files);
    CHECK(made.error() == errc::too_many_open_files);
    CHECK_FALSE(listed.has_value());
    CHECK(directory.error() == errc::too_many_open_files);
    CHECK(w.fs.status_at(w.root, "g").error() == errc::not_found);
    CHECK(w.fs.list(w.root)->size() == 1);
}

TEST_CASE("file_error() converts errno to errc") {
    using os::file_error;
    CHECK_FALSE(file_error(0));
    CHECK(file_error(ENOSPC) == errc::no_space);
    CHECK(file_error(EDQUOT) == errc::no_space);
    CHECK(file_error(EIO) == errc::io_error);
    CHECK(file_error(EMFILE) == errc::too_many_open_files);
    CHECK(file_error(ENFILE) == errc::too_many_open_files);
    CHECK(file_error(ELOOP) == errc::symlink_in_path);
    CHECK(file_error(EXDEV) == errc::cross_device);
    CHECK(file_error(EROFS) == errc::read_only);
    CHECK(file_error(EACCES) == errc::permission_denied);
    CHECK(file_error(EPERM) == errc::permission_denied);
    CHECK(file_error(ENOSYS) == errc::unsupported);
    CHECK(file_error(EUCLEAN).message() == std::generic_category().message(EUCLEAN));
}

TEST_CASE("a device is not opened as a file") {
    os::posix_file_system fs;
    auto dev = fs.open_directory("/dev");
    REQUIRE(dev.has_value());
    CHECK(fs.open_file(*dev, "full", open_mode::read_write, 0).error() == errc::unsupported);
}

TEST_CASE("directories can be listed in several threads at once") {
    world w;
    for (int i = 0; i < 300; ++i) (void)w.open("f" + std::to_string(i), open_mode::create_new);
    std::vector<std::thread> threads;
    std::vector<std::size_t> counts(4);
    for (auto& count : counts) {
        threads.emplace_back([&] {
            auto mine = w.fs.open_directory_at(w.root, "");
            for (int i = 0; i < 20 && mine; ++i) {
                const auto items = w.fs.list(*mine);
                if (items && items->size() == 300) ++count;
            }
        });
    }
    for (auto& t : threads) t.join();
    for (const auto count : counts) CHECK(count == 20);
}

TEST_CASE("faulty_file_system passes the conformance tests while it injects no faults") {
    class fixture {
    public:
        using file_system = faulty_file_system<os::posix_file_system>;
        file_system& fs() { return fs_; }
        std::string root() const { return directory_.path(); }

    private:
        temporary_directory directory_;
        os::posix_file_system base_;
        file_system fs_{base_};
    };
    for (const auto& failure : check_file_system<fixture>()) FAIL_CHECK(failure);
}
