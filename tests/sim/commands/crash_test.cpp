// Tests which crashes the shrinker treats as the same failure.
#include <tests/catch.hpp>

#include <sim/commands/isolated_run.hpp>

using namespace lockstep::sim;

TEST_CASE("two failed assertions match only if condition and location are equal") {
    const auto crash = [](const char* text) { return commands::crash_of(text); };
    const failure first =
        crash("assertion failed: last == request.entries.back().index (include/lockstep/raft/core.ipp:12)");
    CHECK(is_alike(crash(first.text.c_str()), first));
    CHECK(!is_alike(crash("assertion failed: last == request.entries.back().index (include/lockstep/raft/core.ipp:13)"),
                    first));
    CHECK(!is_alike(crash("assertion failed: last == request.entries.back().term (include/lockstep/raft/core.ipp:12)"),
                    first));
    CHECK(!is_alike(crash("ended by a signal: Segmentation fault"), first));
    CHECK(is_alike(crash("ended by an uncaught exception: at 12"), crash("ended by an uncaught exception: at 7")));
}
