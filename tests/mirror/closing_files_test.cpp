// Files whose close is reported while they still count as open. Each test sends the hint first and closes later, in
// virtual time.
#include <tests/catch.hpp>
#include <tests/mirror/mirror_world.hpp>
#include <tests/skip.hpp>

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <chrono>
#include <fstream>
#include <string>

using namespace std::chrono_literals;

namespace {

/// Two nodes with a file `f`.
class closing_world : public sync_test::world {
public:
    closing_world() : world(2) {
        write(1, "f", "old");
        settle();
        auto root = disk().open_directory(path(1, "").string()).value();
        auto file = disk().open_file(root, "f", lockstep::open_mode::read, 0).value();
        has_leases = disk().has_writers(file).has_value();
    }

    std::ofstream open_and_write(const std::string& name, const std::string& text) {
        std::ofstream file(path(1, name));
        file << text << std::flush;
        return file;
    }
    void report(const std::string& name, bool is_close) {
        (*this)[1].sync->hinted({{.what = lockstep::hint::kind::name, .path = name, .closed_write = is_close}});
    }
    /// Returns how many commands are proposed meanwhile.
    std::size_t pass(lockstep::duration time) {
        const std::size_t before = log().size();
        for (; time > 0ms; time -= 1ms) runtime().advance(1ms);
        return log().size() - before;
    }

    bool has_leases = false;
};

}  // namespace

TEST_CASE("a file is sent soon after a close that was reported early") {
    const std::string name = GENERATE("f", "new");
    const std::string text(GENERATE(10u, 100u << 10), 'x');
    const auto open_for = GENERATE(0ms, 1200ms);
    const auto close_takes = GENERATE(1ms, 100ms);
    closing_world w;
    if (!w.has_leases) return report_skip("no lease can be taken here");
    w[1].options.open_file_interval = 1h;
    w.restart(1);
    w.pass(1s);
    std::ofstream file = w.open_and_write(name, text);
    w.report(name, /*is_close=*/false);
    REQUIRE(w.pass(open_for) == 0);
    w.report(name, /*is_close=*/true);
    REQUIRE(w.pass(close_takes) == 0);
    file.close();
    REQUIRE(w.pass(close_takes + 2ms) == 1);
    CHECK(w.log().back().size == text.size());
}

TEST_CASE("a file is sent soon after a close that preceded the watch of its directory") {
    closing_world w;
    if (!w.has_leases) return report_skip("no lease can be taken here");
    std::filesystem::create_directory(w.path(1, "d"));
    std::ofstream file = w.open_and_write("d/f", "text");
    w.report("d", /*is_close=*/false);
    REQUIRE(w.pass(2ms) == 1);
    file.close();
    CHECK(w.pass(4ms) == 1);
}

TEST_CASE("an edit of a replaced file is sent soon after its close") {
    closing_world w;
    if (!w.has_leases) return report_skip("no lease can be taken here");
    w.write(2, "f", "theirs");
    w.look(2);
    std::ofstream file(w.path(1, "f"), std::ios::app);
    w.deliver(1);
    REQUIRE(w.read(1, "f") == "theirs");
    REQUIRE(w.pass(2ms) == 0);
    file << " and mine";
    file.close();
    CHECK(w.pass(4ms) == 1);
}

TEST_CASE("quick looks never send a file that stays open") {
    closing_world w;
    if (!w.has_leases) return report_skip("no lease can be taken here");
    w[1].options.open_file_interval = 1h;
    w[1].options.changing_scans_max = 1;
    w.restart(1);
    const std::ofstream file = w.open_and_write("f", "half");
    w.report("f", /*is_close=*/true);
    CHECK(w.pass(5s) == 0);
}

TEST_CASE("a file that stays open gets ten quick looks") {
    lockstep::sync::detail::closing_files files;
    std::size_t looks = 0;
    for (lockstep::time_point now; now < lockstep::time_point(30s); now += 1ms) {
        files.found_open("f", now);
        looks += files.take_due(now).size();
    }
    CHECK(looks == 10);
}

TEST_CASE("a barrier covers a mapped write whose close was reported early") {
    closing_world w;
    if (!w.has_leases) return report_skip("no lease can be taken here");
    w[1].options.barriers_search = false;
    w.restart(1);
    w[1].watch.everything = [] {};
    const int fd = ::open(w.path(1, "f").c_str(), O_RDWR);
    auto* const bytes = static_cast<char*>(::mmap(nullptr, 3, PROT_WRITE, MAP_SHARED, fd, 0));
    REQUIRE(static_cast<void*>(bytes) != MAP_FAILED);
    REQUIRE(::ftruncate(fd, 2) == 0);
    ::close(fd);
    bytes[0] = 'b';
    w.report("f", /*is_close=*/false);
    w[1].sync->flush([] {});
    w.runtime().run_until_idle();
    bytes[1] = 'e';  // the page is dirty already, so no timestamp changes
    w.deliver(1);
    w.pass(3s);
    w.report("f", /*is_close=*/true);
    w.runtime().run_until_idle();
    ::munmap(bytes, 3);
    w[1].sync->flush([] {});
    w.runtime().run_until_idle();
    w.deliver(2);
    CHECK(w.read(2, "f") == "be");
}
