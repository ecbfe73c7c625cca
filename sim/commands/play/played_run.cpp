#include <sim/commands/play/played_run.hpp>

#include <sim/commands/clean_text.hpp>
#include <sim/commands/foreign_scenario.hpp>
#include <sim/commands/isolated_run.hpp>
#include <sim/commands/trace_run.hpp>
#include <sim/core/seed_range.hpp>

#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <iostream>
#include <sstream>

namespace lockstep::sim::commands {
namespace {

/// The page gets the last events of a longer run. The viewer is tested with this many.
constexpr std::uint64_t played_events_max = 100'000;

[[noreturn]] void refuse_to_play(const std::string& why) {
    std::cout << why << std::flush;
    std::_Exit(static_cast<int>(exit_class::usage));
}

/// The seed of a range that `--scenario` would report.
std::uint64_t deciding_seed(const scenario& s) {
    if (s.more_seeds == 0) return s.seed;
    seed_range seeds(s, seed_range::extent::until_met);
    while (!seeds.is_decided()) {
        const scenario next = seeds.next();
        report_crashes_to([seed = next.seed](const std::string&) {
            refuse_to_play("a run crashes; to see it, replace the range by \"seed " + std::to_string(seed) + "\"");
        });
        seeds.add(run_here(next, false));
    }
    return seeds.seed();
}

}  // namespace

void play_and_exit(std::string source, int output, pid_t parent) noexcept {
    end_with(parent);
    for (const int ends_it : {SIGINT, SIGTERM}) std::signal(ends_it, SIG_DFL);
    ::dup2(output, STDOUT_FILENO);
    ::closefrom(STDERR_FILENO + 1);

    if (const std::string wrong = clean_text(source); !wrong.empty()) refuse_to_play("the scenario: " + wrong);
    const parsed_scenario parsed = parse_scenario(source);
    if (!parsed.wrong.empty()) refuse_to_play(parsed.refusal());
    if (const std::string why = why_foreign(parsed.what); !why.empty()) refuse_to_play(why);
    const trace_request wanted{{}, traced_kinds::all(), played_events_max};
    const scenario one = with_seed(parsed.what, deciding_seed(parsed.what));
    trace_and_exit(one, wanted, "lockstep-sim --scenario play.scenario", [](const auto& write) {
        std::ostringstream whole;  // stdout may be line-buffered
        write(whole);
        return (std::cout << std::move(whole).str() << std::flush).good();
    });
}

}  // namespace lockstep::sim::commands
