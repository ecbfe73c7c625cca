// Tests that barriers, the status and the log report every path that needs a user's attention.
#include <tests/program/cluster.hpp>

#include <sys/stat.h>

using namespace program_test;
namespace fs = std::filesystem;

TEST_CASE("a barrier lists ten unwritable paths and counts the rest") {
    cluster n;
    constexpr int count = 12;
    const auto page = [](int i) { return "page" + std::to_string(10 + i); };
    for (int i = 0; i < count; ++i) n.write(1, page(i), "one\n");
    n.start();
    REQUIRE(n.barrier(1).code == 0);
    const std::string all = (n.dir[2] / "page*").string();
    if (::geteuid() != 0 || std::system(("chattr +i " + all + " 2>/dev/null").c_str()) != 0) {
        report_skip("no file can be made immutable here");
        return;
    }
    for (int i = 0; i < count; ++i) n.write(1, page(i), "two\n");
    const outcome refused = n.barrier(1);
    const std::string status = n.status(2);
    CHECK(std::system(("chattr -i " + all).c_str()) == 0);
    CHECK(n.barrier(1).code == 0);  // passes immediately after the repair
    CHECK(refused.code == 3);
    INFO(refused.err);
    for (int i = 0; i < 10; ++i) CHECK(refused.err.find(page(i) + ": ") != std::string::npos);
    CHECK(refused.err.find("and 2 more") != std::string::npos);
    for (int i = 0; i < count; ++i) CHECK(status.find(page(i)) != std::string::npos);
}

TEST_CASE("a directory that contains a FIFO is reported when another node replaces it") {
    cluster n;
    fs::create_directory(n.dir[1] / "box");
    n.write(1, "box/page", "page\n");
    n.start();
    REQUIRE(n.barrier(1).code == 0);
    REQUIRE(::mkfifo((n.dir[2] / "box/fifo").c_str(), 0600) == 0);
    REQUIRE(n.barrier(2).code == 0);
    fs::remove_all(n.dir[1] / "box");
    SECTION("by a file") { n.write(1, "box", "a file\n"); }
    SECTION("by a link") { fs::create_symlink("elsewhere", n.dir[1] / "box"); }
    const outcome refused = n.barrier(1);
    CHECK(refused.code == 3);
    check_refused(refused, {"box: ", "box/fifo"});
    CHECK(within(seconds(20), [&] { return n.status(2).find("{\"path\":\"box\"") != std::string::npos; }));
    fs::remove(n.dir[2] / "box/fifo");
    CHECK(within(seconds(20), [&] { return n.barrier(1).code == 0; }));
    n.settle();
}

TEST_CASE("a directory move that makes paths too deep is undone and logged") {
    cluster n;
    fs::path low = "low", high = "high";
    for (int i = 0; i < 70; ++i) low /= "d", high /= "d";
    for (const fs::path& path : {low, high}) fs::create_directories(n.dir[1] / path);
    n.write(1, (low / "file").string(), "deep\n");
    n.start();
    REQUIRE(n.barrier(1).code == 0);
    fs::rename(n.dir[1] / "low", n.dir[1] / high / "low");
    REQUIRE(within(seconds(20), [&] { return fs::exists(n.dir[1] / low / "file"); }));
    n.settle();
    const outcome ended = n.node[1]->end(SIGTERM);
    INFO(ended.out);
    CHECK((ended.out + ended.err).find("d/low: moved back to low, because") != std::string::npos);
}
