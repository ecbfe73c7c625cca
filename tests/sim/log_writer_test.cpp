// Tests the program that keeps a log open.
#include <tests/catch.hpp>

#include <sim/folder/users/log_writer.hpp>

using namespace lockstep;
using namespace lockstep::sim;
using namespace std::chrono_literals;

namespace {

struct bench {
    explicit bench(std::uint64_t seed = 1) : w(seed), here(w, 1), writer(w, here, node_id(1), history, "/data") {
        REQUIRE(here.make_directory(here.open_directory(sim_disk::user, "/").value(), "data", 0755));
        writer.start();
        w.run_until(w.now() + 5s);
    }
    std::string state() const { return std::string(as_text(byte_view(here.find("/data/log-1")->content))); }

    world w;
    sim_disk here;
    edit_history history;
    log_writer writer;
};

}  // namespace

TEST_CASE("a log is closed once, with all that was written") {
    bench b;
    CHECK(b.history.contents().empty());
    b.writer.stop();
    const std::string last = b.state();
    b.w.run_until(b.w.now() + 5s);
    CHECK(b.state() == last);
    CHECK(b.history.contents().size() == 1);
    CHECK(b.history.find(as_bytes(last)) != nullptr);
}

TEST_CASE("some log writers keep their file open until it loses its name") {
    std::uint64_t open = 0;
    for (std::uint64_t seed = 1; seed <= 12; ++seed) {
        bench b(seed);
        b.writer.stop();
        b.w.run_until(b.w.now() + 5s);
        CHECK(b.history.find(as_bytes(b.state())) != nullptr);
        if (!b.writer.has_it_open()) continue;
        ++open;
        auto data = b.here.open_directory(sim_disk::user, "/data").value();
        REQUIRE(b.here.rename(data, "log-1", data, "log-2", rename_mode::replace));
        b.w.run_until(b.w.now() + 5s);
        CHECK_FALSE(b.writer.has_it_open());
    }
    CHECK(open > 1);
    CHECK(open < 12);
}
