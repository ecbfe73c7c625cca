// Tests which links the path of a node's own directory may have.
#include <lockstep/os/impl/attribute_access.hpp>
#include <lockstep/os/trusted_path.hpp>

#include <tests/catch.hpp>
#include <tests/os/temporary_directory.hpp>
#include <tests/skip.hpp>

#include <filesystem>

namespace {

/// `links/near` and `links/far` lead to `target`.
struct linked_directories {
    linked_directories() {
        for (const char* name : {"links", "target"}) REQUIRE(::mkdir((top / name).c_str(), 0700) == 0);
        std::filesystem::create_symlink("../target", top / "links/near");
        std::filesystem::create_symlink(top / "links/near", top / "links/far");
    }
    lockstep::error_code open(const char* path, const lockstep::os::trusted_path_options& options = {}) const {
        return lockstep::os::open_trusted_path(top / path, options).error();
    }

    lockstep::testing::temporary_directory home;
    std::filesystem::path top = home.path();
};

}  // namespace

TEST_CASE("a trusted path follows the user's own links as the kernel does") {
    const linked_directories d;
    CHECK(d.open("links/far/new") == lockstep::errc::not_found);
    CHECK_FALSE(d.open("links//./far/../target/new/deep/", {.creates = true}));
    CHECK(std::filesystem::is_directory(d.top / "target/new/deep"));
    std::filesystem::create_symlink("loop", d.top / "loop");
    CHECK(d.open("loop") == lockstep::errc::symlink_in_path);
}

TEST_CASE("a trusted path has no link that another user could have made or renamed") {
    const linked_directories d;
    CHECK(d.open("links/far", {.replicated = d.top}) == lockstep::errc::foreign_link);
    CHECK_FALSE(d.open("links/far", {.replicated = d.top / "target"}));
    ::chmod((d.top / "links").c_str(), 0777);
    CHECK(d.open("links/far/new", {.creates = true}) == lockstep::errc::foreign_link);
    CHECK(std::filesystem::is_empty(d.top / "target"));
    ::chmod((d.top / "links").c_str(), 01777);
    CHECK_FALSE(d.open("links/far"));
    if (::lchown((d.top / "links/near").c_str(), 65534, 65534) != 0) return report_skip("it needs root");
    CHECK(d.open("links/far") == lockstep::errc::foreign_link);
}

TEST_CASE("a change of permissions does not follow a link") {
    const linked_directories d;
    lockstep::os::detail::attribute_access((d.top / "links/near").string()).change_mode(0777);
    CHECK(std::filesystem::status(d.top / "target").permissions() == std::filesystem::perms::owner_all);
}
