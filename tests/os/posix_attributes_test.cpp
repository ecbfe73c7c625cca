// Tests owner, group, ACLs and extended attributes of real files. Tests that need root are skipped without
// it, with a message.
#include <tests/catch.hpp>

#include <lockstep/os/impl/posix_calls.hpp>
#include <lockstep/os/posix_file_system.hpp>
#include <tests/os/temporary_directory.hpp>

#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <array>
#include <cstdint>
#include <limits>
#include <string>
#include <thread>
#include <vector>

using namespace lockstep;
using namespace lockstep::testing;

namespace {

constexpr const char* access_acl = "system.posix_acl_access";
constexpr const char* default_acl = "system.posix_acl_default";

/// An ACL in the kernel's format: owner rwx, user 1234 r-x, nothing for others, and a mask that allows everything.
std::string acl_for_user_1234() {
    struct entry {
        std::uint16_t tag, rights;
        std::uint32_t id;
    };
    constexpr std::uint32_t nobody = 0xffffffff;
    const std::array<entry, 5> entries{
        {{0x01, 7, nobody}, {0x02, 5, 1234}, {0x04, 0, nobody}, {0x10, 7, nobody}, {0x20, 0, nobody}}};
    std::string text("\x02\0\0\0", 4);
    text.append(reinterpret_cast<const char*>(entries.data()), sizeof entries);
    return text;
}

struct world {
    world() {
        for (const char* name : {"place", "staging"}) REQUIRE(fs.make_directory(root, name, 0755));
    }
    std::string path(const std::string& name) const { return directory.path() + "/" + name; }
    os::posix_file_system::directory open(const std::string& name) { return fs.open_directory_at(root, name).value(); }
    void make(const std::string& directory_name, const std::string& name, std::uint32_t mode) {
        REQUIRE(fs.open_file(open(directory_name), name, open_mode::create_new, mode).has_value());
    }
    struct stat status(const std::string& name) const {
        struct stat found{};
        REQUIRE(::lstat(path(name).c_str(), &found) == 0);
        return found;
    }
    std::uint32_t mode(const std::string& name) const { return status(name).st_mode & 07777; }
    /// Returns the mode with the owning group's permissions in place of the ACL mask.
    std::uint32_t real_mode(const std::string& directory_name, const std::string& name) {
        return fs.status_at(open(directory_name), name).value().mode;
    }
    /// Returns false if the file system does not support such attributes.
    bool set(const std::string& name, const char* attribute, const std::string& value) const {
        if (::setxattr(path(name).c_str(), attribute, value.data(), value.size(), 0) == 0) return true;
        report_skip(std::string(attribute) + " cannot be set here");
        return false;
    }
    std::string get(const std::string& name, const char* attribute) const {
        std::array<char, 1024> value{};
        const ssize_t size = ::getxattr(path(name).c_str(), attribute, value.data(), value.size());
        return size < 0 ? "" : std::string(value.data(), static_cast<std::size_t>(size));
    }
    result<attributes_given> copy() { return fs.copy_attributes(open("place"), "file", open("staging"), "new"); }
    result<attributes_given> inherit(const std::string& name = "new") {
        return fs.inherit_attributes(open("place"), open("staging"), name);
    }

    temporary_directory directory;
    os::posix_file_system fs;
    os::posix_file_system::directory root = fs.open_directory(directory.path()).value();
};

bool is_root() {
    if (::geteuid() == 0) return true;
    report_skip("it needs root");
    return false;
}

/// Runs `work` in a thread whose own mount namespace has an empty /proc. Returns false if that is not allowed.
template <class Work>
bool without_proc(Work work) {
    bool hidden = false;
    std::thread([&] {
        hidden = ::unshare(CLONE_NEWNS) == 0 && ::mount("none", "/", "none", MS_REC | MS_PRIVATE, nullptr) == 0 &&
                 ::mount("none", "/proc", "tmpfs", 0, nullptr) == 0;
        if (!hidden) return;
        work();
        ::umount("/proc");
    }).join();
    if (!hidden) report_skip("it needs a mount namespace");
    return hidden;
}

}  // namespace

TEST_CASE("a new file gets the extended attributes and ACL of the replaced one") {
    world w;
    w.make("place", "file", 0600);
    w.make("staging", "new", 0750);
    if (!w.set("place/file", "user.note", "mine") || !w.set("place/file", access_acl, acl_for_user_1234())) return;
    const auto given = w.copy();
    REQUIRE(given.has_value());
    CHECK(given->changed);
    CHECK_FALSE(given->rights_dropped);
    CHECK(w.get("staging/new", "user.note") == "mine");
    CHECK(w.get("staging/new", access_acl).size() == acl_for_user_1234().size());
    CHECK(w.real_mode("staging", "new") == 0750);
}

TEST_CASE("a file without special attributes stays unchanged") {
    world w;
    w.make("place", "file", 0644);
    w.make("staging", "new", 0644);
    CHECK_FALSE(w.copy().value().changed);
    CHECK_FALSE(w.inherit().value().changed);
}

TEST_CASE("an ACL inherited from the staging directory is removed") {
    world w;
    if (!w.set("staging", default_acl, acl_for_user_1234())) return;
    for (const bool replaces : {true, false}) {
        const std::string name = replaces ? "new" : "other";
        if (replaces) w.make("place", "file", 0644);
        w.make("staging", name, 0644);
        REQUIRE(w.get("staging/" + name, access_acl) != "");
        const auto given = replaces ? w.copy() : w.inherit(name);
        REQUIRE(given.has_value());
        CHECK(given->changed);
        CHECK(w.get("staging/" + name, access_acl) == "");
        CHECK(w.mode("staging/" + name) == 0644);
    }
}

TEST_CASE("files, symlinks and directories get the owner and group of the replaced one") {
    if (!is_root()) return;
    world w;
    w.make("place", "file", 0644);
    w.make("staging", "new", 0644);
    REQUIRE(::chown(w.path("place/file").c_str(), 1000, 33) == 0);
    CHECK(w.copy().value().changed);
    CHECK(w.status("staging/new").st_uid == 1000);
    CHECK(w.status("staging/new").st_gid == 33);

    REQUIRE(w.fs.make_symlink(w.open("place"), "link", "nowhere"));
    REQUIRE(w.fs.make_symlink(w.open("staging"), "link", "nowhere either"));
    REQUIRE(::lchown(w.path("place/link").c_str(), 1000, 33) == 0);
    REQUIRE(w.fs.copy_attributes(w.open("place"), "link", w.open("staging"), "link").has_value());
    CHECK(w.status("staging/link").st_uid == 1000);
    CHECK(w.status("staging/link").st_gid == 33);
}

TEST_CASE("file capabilities are not copied, and this is reported") {
    if (!is_root()) return;
    world w;
    w.make("place", "file", 0755);
    w.make("staging", "new", 0755);
    // Capabilities in version 2, effective: CAP_NET_BIND_SERVICE.
    if (!w.set("place/file", "security.capability", std::string("\x01\0\0\x02\0\x04\0\0\0\0\0\0\0\0\0\0\0\0\0\0", 20)))
        return;
    CHECK(w.copy().value().rights_dropped);
    CHECK(w.get("staging/new", "security.capability") == "");
}

TEST_CASE("a new file inherits the group and ACL of its directory") {
    if (!is_root()) return;
    world w;
    REQUIRE(::chown(w.path("place").c_str(), 0, 33) == 0);
    REQUIRE(::chmod(w.path("place").c_str(), 02775) == 0);
    if (!w.set("place", default_acl, acl_for_user_1234())) return;
    w.make("staging", "new", 0640);
    REQUIRE(w.fs.make_directory(w.open("staging"), "directory", 0755));
    REQUIRE(w.inherit().has_value());
    REQUIRE(w.inherit("directory").has_value());
    CHECK(w.status("staging/new").st_gid == 33);
    CHECK(w.real_mode("staging", "new") == 0640);
    CHECK(w.get("staging/new", access_acl) != "");
    CHECK(w.status("staging/directory").st_gid == 33);
    CHECK(w.real_mode("staging", "directory") == 02755);
    CHECK(w.get("staging/directory", default_acl) == w.get("place", default_acl));
}

TEST_CASE("a new file gets the exact mtime of the old one, even outside the 64-bit range") {
    world w;
    w.make("place", "file", 0644);
    w.make("staging", "new", 0644);
    constexpr std::int64_t last = std::numeric_limits<std::int64_t>::max();
    constexpr time_t in_2300 = 10'413'792'000;
    const std::array<timespec, 2> times{timespec{in_2300, 0}, timespec{in_2300, 0}};
    REQUIRE(::utimensat(AT_FDCWD, w.path("place/file").c_str(), times.data(), 0) == 0);
    if (w.status("place/file").st_mtim.tv_sec != in_2300) {
        report_skip("this file system does not hold the year 2300");
        return;
    }
    CHECK(w.fs.status_at(w.open("place"), "file").value().mtime_ns == last);
    auto fresh = w.fs.open_file(w.open("staging"), "new", open_mode::read_write, 0);
    REQUIRE(fresh.has_value());
    REQUIRE(w.fs.set_mtime(*fresh, last));
    REQUIRE(w.copy().has_value());
    CHECK(w.status("staging/new").st_mtim.tv_sec == in_2300);
    CHECK(os::detail::nanoseconds(-70'000'000'000, 0) == std::numeric_limits<std::int64_t>::min());
    CHECK(os::detail::nanoseconds(-1, 999'999'999) == -1);
}

TEST_CASE("with an ACL, the mode shows the owning group's permissions, and only their change sets the mask") {
    world w;
    w.make("place", "file", 0640);
    if (!w.set("place/file", access_acl, acl_for_user_1234())) return;
    CHECK(w.mode("place/file") == 0770);
    CHECK(w.real_mode("place", "file") == 0700);
    auto file = w.fs.open_file(w.open("place"), "file", open_mode::read, 0);
    REQUIRE(file.has_value());
    REQUIRE(w.fs.set_mode(*file, 0600));
    CHECK(w.mode("place/file") == 0670);
    for (const std::uint32_t mode : {0644u, 0600u, 0770u, 0640u}) {
        REQUIRE(w.fs.set_mode(*file, mode));
        CHECK(w.fs.status(*file).value().mode == mode);
        CHECK(w.mode("place/file") == mode);
    }
    // Below a default ACL, the mask becomes that of a new file.
    REQUIRE(w.set("place", default_acl, acl_for_user_1234()));
    for (const auto& [mode, shown] : {std::pair(0600u, 0600u), {0644u, 0664u}, {0750u, 0770u}, {0700u, 0700u}}) {
        REQUIRE(w.fs.set_mode_in(w.open("place"), *file, mode));
        CHECK(w.real_mode("place", "file") == mode);
        CHECK(w.mode("place/file") == shown);
    }
}

TEST_CASE("attributes are copied and inherited without /proc") {
    world w;
    w.make("place", "file", 0600);
    w.make("staging", "new", 0750);
    w.make("staging", "other", 0640);
    for (const char* name : {"place", "staging"}) REQUIRE(w.fs.make_symlink(w.open(name), "link", "nowhere"));
    if (!w.set("place/file", "user.note", "mine") || !w.set("place/file", access_acl, acl_for_user_1234()) ||
        !w.set("place", default_acl, acl_for_user_1234()))
        return;
    std::vector<bool> worked;
    const bool ran = without_proc([&] {
        worked = {w.copy().has_value(), w.inherit("other").has_value(),
                  w.fs.copy_attributes(w.open("place"), "link", w.open("staging"), "link").has_value(),
                  w.fs.set_directory_mode_at(w.root, "staging", 0711).has_value(), w.fs.open_files().has_value()};
    });
    if (!ran) return;
    CHECK(worked == std::vector<bool>(5, true));
    CHECK(w.get("staging/new", "user.note") == "mine");
    CHECK(w.get("staging/new", access_acl).size() == acl_for_user_1234().size());
    CHECK(w.real_mode("staging", "new") == 0750);
    CHECK(w.get("staging/other", access_acl).size() == acl_for_user_1234().size());
    CHECK(w.mode("staging") == 0711);
}
