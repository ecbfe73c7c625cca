// The command `demo`: tells one run of a directory cluster, then finds, shrinks and shows a bug in a user's machine.
#include <sim/commands/commands.hpp>
#include <sim/commands/isolated_run.hpp>
#include <sim/commands/report.hpp>
#include <sim/commands/story.hpp>
#include <sim/commands/version.hpp>
#include <sim/commands/view.hpp>
#include <sim/trace/recorder.hpp>
#include <sim/user_machine/machine_runs.hpp>
#include <sim/user_machine/order_book.hpp>
#include <sim/user_machine/run_trace.hpp>

#include <lockstep/base/parse_number.hpp>

#include <CLI/CLI.hpp>

#include <cstdio>
#include <sstream>
#include <string>

namespace lockstep::sim::commands {
namespace {

constexpr std::size_t story_lines_max = 17;  ///< 20 with the heading, the verdict and the counts
constexpr std::uint64_t demo_seeds_max = 100;

/// The log is so short that the node behind the partition needs a snapshot.
constexpr const char* demo_scenario = R"(scenario 1
faulty 20s
quiet
set log-bytes 3200
set log-tail 0
at 3s edit 1 n1 write notes.txt 200 synced
at 4s crash leader power down 3s
at 9s cut 3 | others for 9s
at 11s edit 1 n2 append notes.txt 40
at 12s edit 3 n1 append notes.txt 70
at 15s edit 2 n1 write report.txt 2000
at 16s edit 1 n3 write budget.csv 2000
)";

void print_lines(const std::string& all, const char* indent = "") {
    std::istringstream lines(all);
    for (std::string line; std::getline(lines, line);) std::printf("%s%s\n", indent, line.c_str());
    std::fflush(stdout);
}

exit_class tell_directory_run(std::uint64_t seed) {
    parsed_scenario parsed = parse_scenario(demo_scenario);
    LOCKSTEP_ASSERT(parsed.wrong.empty());
    parsed.what.seed = seed;
    print_lines("1. Three nodes keep a directory identical. Their disks, network and clocks are simulated.");
    story told(story_lines_max);
    trace_recorder recorder(traced_kinds::usual(), [&told](const trace_event& e) { told.add(e); });
    run_hooks hooks;
    hooks.trace = &recorder;
    const run_result result = run_here(parsed.what, false, hooks);
    for (const std::string& line : told.lines()) print_lines(line, "  ");
    const bool passed = result.outcome.what == exit_class::passed;
    print_lines(passed ? "passed: the directories are identical, and no edit is lost" : text_of(result.outcome), "  ");
    print_lines(summary_of(result));
    return result.outcome.what;
}

std::string size_in_words(const scenario& s) {
    return with_count(s.nodes, "node") + ", " + with_count(s.faults.size(), "fault") + " and " +
           with_count(s.operations.size(), "client action");
}

parsed_trace trace_of(const machine_subject& subject, const scenario& s) {
    const auto run = [&](const run_hooks& hooks) { return simulate_machine(subject, s, hooks).outcome; };
    parsed_trace parsed =
        parse_trace(sim::detail::trace_of(s.seed, run, version(), "lockstep-sim demo " + std::to_string(s.seed)));
    LOCKSTEP_ASSERT(parsed.wrong.empty());
    return parsed;
}

/// Returns the exit code.
int find_planted_bug(std::uint64_t first_seed, const std::string& page) {
    print_lines("\n2. A state machine numbers orders. It has a planted bug: serialize() leaves out the counter.");
    const machine_subject faulty = faulty_order_book();
    const machine_report found = check_seeds(faulty, first_seed, demo_seeds_max);
    if (found.passed) {
        print_lines("  The bug was not found: " + found.text);
        return static_cast<int>(exit_class::liveness);
    }
    print_lines("  Found in " + with_count(found.seed - first_seed + 1, "random run") + ", with " +
                size_in_words(draw_machine_scenario(found.seed)) + ".");
    if (found.scenario.script.empty()) print_lines("  Shrunk to " + size_in_words(found.scenario) + ":");
    for (const fault& f : found.scenario.faults) print_lines(line_of(f), "    ");
    print_lines(found.text, "    ");

    const failure corrected = simulate_machine(correct_order_book(), found.scenario).outcome;
    print_lines("  The same scenario with the counter in serialize(): " + text_of(corrected));

    const parsed_trace events = trace_of(faulty, found.scenario);
    const std::string trouble = write_file(page, [&](std::ostream& out) { write_page(out, events); });
    if (!trouble.empty()) return complain(trouble);
    print_lines("\nOpen " + shell_word(page) + " in a browser to step through the failing run.\n" +
                "To test your own machine, see docs/simulating_your_code.md.");
    return static_cast<int>(corrected.what);
}

}  // namespace

int demo(int argc, char** argv) {
    CLI::App app{"Tells one run of a directory cluster. Then finds a planted bug in a state machine, and shrinks it.",
                 "lockstep-sim demo"};
    app.footer("Exit status: 0 only the planted bug was found;\n"
               "1 wrong usage, or the page cannot be written;\n"
               "127 to 129 as for `lockstep-sim run`.");
    std::string seed_text = "0", page = "lockstep-demo.html";
    app.add_option("seed", seed_text, "the seed of the run, and the first seed of the search (default: 0)");
    app.add_option("-o,--page", page, "write the page of the failing run to this file (default: " + page + ")");
    try {
        app.parse(argc, argv);
    } catch (const CLI::CallForHelp& help) {
        return app.exit(help);
    } catch (const CLI::ParseError& error) {
        return complain(error.what());
    }
    std::uint64_t seed = 0;
    if (!parse_into(seed_text, seed)) return complain("seed " + seed_text + ": want a number of at most 64 bits");
    if (page.empty()) return complain("--page: is empty");
    if (!can_be_written(page)) return complain(page + ": cannot be written");

    report_crashes_to([](const std::string& why) { complain(why); });
    const exit_class outcome = tell_directory_run(seed);
    return outcome == exit_class::passed ? find_planted_bug(seed, page) : static_cast<int>(outcome);
}

}  // namespace lockstep::sim::commands
