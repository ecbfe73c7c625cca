// The main() of every test executable. Its exit status is 0 if all tests passed, 77 if they passed but some were
// skipped, and 1 if a test failed or none matched.
//
// A failed library assertion aborts the process, and Catch reports SIGABRT without its location. So the assertion
// handler first prints the assertion and the name of the running test.
#define CATCH_CONFIG_RUNNER  // for Catch2 2
#include <tests/catch.hpp>

#include <lockstep/base/assert.hpp>

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <set>
#include <string>
#include <string_view>

namespace {

constexpr int exit_skipped = 77;

std::string running_test = "outside any test";
bool has_skipped = false;
bool has_run_nothing = false;

#if CATCH_VERSION_MAJOR >= 3
using listener_base = Catch::EventListenerBase;
#else
using listener_base = Catch::TestEventListenerBase;
#endif

class run_listener final : public listener_base {
public:
    using listener_base::listener_base;
    void testCaseStarting(const Catch::TestCaseInfo& info) override {
        listener_base::testCaseStarting(info);
        running_test = info.name;
    }
    void testCaseEnded(const Catch::TestCaseStats& stats) override {
        listener_base::testCaseEnded(stats);
        running_test = "outside any test";
    }
    void testRunEnded(const Catch::TestRunStats& stats) override {
        listener_base::testRunEnded(stats);
        has_run_nothing = stats.totals.testCases.total() == 0;
    }
};

void name_the_test(const char* what, const char* file, int line) {
    std::fprintf(stderr, "%s:%d: in test \"%s\": assertion failed: %s\n", file, line, running_test.c_str(), what);
    std::fflush(stderr);
}

}  // namespace

CATCH_REGISTER_LISTENER(run_listener)

void report_skip(const std::string& reason) {
    const char* const no_skips = std::getenv("LOCKSTEP_NO_SKIPS");
    if (no_skips && std::string_view(no_skips) == "1") {
        FAIL_CHECK("LOCKSTEP_NO_SKIPS=1, and this test cannot run: " << reason);
        return;
    }
    has_skipped = true;
    std::printf("skipped: \"%s\": %s\n", running_test.c_str(), reason.c_str());
}

void report_left_out(const std::string& reason) {
    static std::set<std::string> reported;  // a test runs again for each section or generated value
    const std::string line = '"' + running_test + "\": " + reason + '\n';
    if (reported.contains(line)) return;
    reported.insert(line);
    has_skipped = true;
    std::printf("left out: %s", line.c_str());

    const char* const path = std::getenv("LOCKSTEP_LEFT_OUT");
    if (!path || !*path) return;
    std::ofstream list(path, std::ios::app);
    list << line << std::flush;
    if (!list) FAIL_CHECK("cannot append to LOCKSTEP_LEFT_OUT: " << path);
}

int main(int argc, char** argv) {
    lockstep::set_assertion_handler(&name_the_test);
    if (Catch::Session().run(argc, argv) != 0 || has_run_nothing) return EXIT_FAILURE;
    return has_skipped ? exit_skipped : EXIT_SUCCESS;
}
