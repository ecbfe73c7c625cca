// A call that fails for lack of descriptors delays the mirror's work. It never cancels a watch or an fsync.
#include <tests/catch.hpp>
#include <tests/mirror/mirror_world.hpp>

#include <thread>

namespace {

using namespace sync_test;

struct short_world : world {
    short_world() : world(1) {
        write(1, "d/f", "text");
        settle();
        (*this)[1].watch.everything = [] {};
    }
    site::sync_type& mirror() { return *(*this)[1].sync; }
    void fail_call(std::uint64_t n) { disk().fail_at(disk().calls() + n, errc::too_many_open_files); }
    void report_removal(const std::string& name) { mirror().hinted({{hint::kind::name, name, false, true}}); }

    bool passes_barrier() {
        bool has_passed = false;
        mirror().flush([&] { has_passed = true; });
        for (int second = 0; second < 30 && !has_passed; ++second) {
            pass_seconds(1);
            deliver(1);
        }
        return has_passed;
    }
    void pass_barrier() { REQUIRE(passes_barrier()); }
};

}  // namespace

TEST_CASE("a root that could not be opened for its watch gets one later") {
    short_world w;
    w.fail_call(1);
    w.look(1);
    w[1].watch.has_root = false;
    w.fail_call(1);
    w.pass_seconds(5);
    CHECK(w[1].watch.has_root);
}

TEST_CASE("no failed call lets a barrier pass before a fleeting name is durably gone") {
    for (std::uint64_t call = 1;; ++call) {
        CAPTURE(call);
        short_world w;
        w.pass_barrier();  // the first one syncs all directories
        w.report_removal("d/fleeting");
        w.pass_seconds(1);
        const std::uint64_t calls = w.disk().calls(), syncs = w.disk().syncs();
        w.fail_call(call);
        if (w.passes_barrier()) CHECK(w.disk().syncs() > syncs);
        else CHECK((!w[1].reports.empty() && w[1].reports.back().starts_with("fatal: ")));
        if (w.disk().calls() < calls + call) break;
    }
}

TEST_CASE("no failed call lets a removal leave the node before its directory is synced") {
    int stops = 0;
    for (std::uint64_t call = 1;; ++call) {
        CAPTURE(call);
        short_world w;
        const std::uint64_t calls = w.disk().calls(), syncs = w.disk().syncs();
        native::remove(w.path(1, "d/f"));
        // Scans make other calls for a fresh timestamp. All rounds must make the same ones, however slow the machine.
        std::this_thread::sleep_for(2 * duration(sync::scan_request{}.racy_ns));
        w.fail_call(call);
        w.report_removal("d/f");
        for (int second = 0; second < 30 && w.log().back().what != folder::operation::remove; ++second)
            w.pass_seconds(1);
        const bool has_stopped = !w[1].reports.empty() && w[1].reports.back().starts_with("fatal: ");
        if (has_stopped) ++stops;
        REQUIRE((w.log().back().what == folder::operation::remove) != has_stopped);
        if (!has_stopped) CHECK(w.disk().syncs() > syncs);
        if (w.disk().calls() < calls + call) break;
    }
    CHECK(stops == 1);  // if the fsync itself fails, it must not be repeated
}
