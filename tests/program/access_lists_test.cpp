// Tests that access control lists (ACLs) are local to a node. They grant no permissions on other nodes, and edits from
// other nodes preserve them.
#include <tests/program/cluster.hpp>

#include <sys/stat.h>

#include <cstdio>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

struct nodes : cluster {
    /// Runs setfacl. Reports a skip and returns false if it fails, so that the test can be skipped.
    static bool set(const std::string& change, const fs::path& path) {
        if (std::system(("setfacl " + change + " " + path.string() + " >/dev/null 2>&1").c_str()) == 0) return true;
        report_skip("setfacl fails here");
        return false;
    }
    static std::string list(const fs::path& path) {
        FILE* const output = ::popen(("getfacl -cpEn " + path.string()).c_str(), "r");
        REQUIRE(output);
        std::string lines;
        for (int c = std::fgetc(output); c != EOF; c = std::fgetc(output)) lines += static_cast<char>(c);
        REQUIRE(::pclose(output) == 0);
        std::ranges::replace(lines, '\n', ' ');
        return lines.substr(0, lines.find_last_not_of(' ') + 1);
    }
    unsigned mode(std::size_t id, const std::string& name) const {
        struct stat found{};
        REQUIRE(::stat((dir[id] / name).c_str(), &found) == 0);
        return found.st_mode & 0777;
    }
    void replace(std::size_t id, const std::string& name, const std::string& text, unsigned mode) const {
        write(id, name + ".new", text);
        REQUIRE(::chmod((dir[id] / (name + ".new")).c_str(), mode) == 0);
        fs::rename(dir[id] / (name + ".new"), dir[id] / name);
    }
};

}  // namespace

TEST_CASE("ACL permissions are not replicated, and edits from other nodes preserve them") {
    nodes n;
    n.replace(1, "page", "one\n", 0644);
    n.start();
    REQUIRE(n.barrier(1).code == 0);
    const fs::path page = n.dir[2] / "page";
    if (!nodes::set("-m u:33:rw", page)) return;
    REQUIRE(n.barrier(2).code == 0);
    CHECK(n.mode(1, "page") == 0644);
    const std::string before = nodes::list(page);
    REQUIRE(before == "user::rw- user:33:rw- group::r-- mask::rw- other::r--");

    n.replace(1, "page", "two\n", 0644);
    REQUIRE(n.barrier(1).code == 0);
    CHECK(text_of(page) == "two\n");
    CHECK(nodes::list(page) == before);
    REQUIRE(::chmod((n.dir[1] / "page").c_str(), 0600) == 0);
    REQUIRE(n.barrier(1).code == 0);
    CHECK(nodes::list(page) == "user::rw- user:33:rw- group::r-- mask::--- other::---");
    REQUIRE(n.barrier(2).code == 0);
    CHECK(n.mode(1, "page") == 0600);
    CHECK(n.mode(3, "page") == 0600);
}

TEST_CASE("files from another node inherit the default ACL of their directory") {
    nodes n;
    fs::create_directory(n.dir[1] / "uploads");
    n.start();
    REQUIRE(n.barrier(1).code == 0);
    if (!nodes::set("-d -m u:33:rwx", n.dir[2] / "uploads")) return;
    REQUIRE(n.barrier(2).code == 0);
    n.replace(1, "uploads/public", "x\n", 0644);
    n.replace(1, "uploads/private", "x\n", 0600);
    fs::create_directory(n.dir[1] / "uploads/more");
    REQUIRE(n.barrier(1).code == 0);
    const std::string open = nodes::list(n.dir[2] / "uploads/public");
    INFO(open);
    CHECK(open.find("user:33:rwx") != std::string::npos);
    CHECK(open.find("mask::rw-") != std::string::npos);
    CHECK(nodes::list(n.dir[2] / "uploads/private").find("mask::---") != std::string::npos);
    CHECK(nodes::list(n.dir[2] / "uploads/more").find("mask::rwx") != std::string::npos);
    REQUIRE(n.barrier(2).code == 0);
    CHECK(n.mode(1, "uploads/public") == 0644);
    CHECK(n.mode(1, "uploads/private") == 0600);
    CHECK(n.mode(1, "uploads/more") == 0755);
}
