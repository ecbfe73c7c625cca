// The command `check-history`: checks history files for linearizability.
#include <sim/commands/clean_text.hpp>
#include <sim/commands/commands.hpp>
#include <sim/commands/history/history_file.hpp>

#include <CLI/CLI.hpp>

#include <algorithm>
#include <cinttypes>
#include <cstdio>
#include <vector>

namespace lockstep::sim::commands {
namespace {

const char* verdict_name(testing::verdict v) {
    switch (v) {
        case testing::verdict::linearizable: return "linearizable";
        case testing::verdict::violation: return "not linearizable";
        case testing::verdict::unknown: break;
    }
    return "unknown";
}

int exit_of(testing::verdict v) {
    if (v == testing::verdict::violation) return static_cast<int>(exit_class::correctness);
    return v == testing::verdict::unknown ? exit_unknown : 0;
}

}  // namespace

int check_history(int argc, char** argv) {
    CLI::App app{"Checks whether histories of operations are linearizable.", "lockstep-sim check-history"};
    app.footer("Exit status: 0 all histories are linearizable;\n"
               "1 wrong usage, or a file cannot be read;\n"
               "2 a check reached --steps or --memory; 129 a history is not linearizable.");
    std::vector<std::string> files;
    testing::check_limits limits;
    std::uint64_t megabytes = limits.bytes_max >> 20;
    bool quiet = false;
    app.add_option("file", files, "Jepsen logs, or lists of operations on keys")->required();
    app.add_option("--steps", limits.steps_max, "give up on a history after this many steps")->capture_default_str();
    app.add_option("--memory", megabytes, "give up on a history that needs more than this many MiB")
        ->capture_default_str();
    app.add_flag("--quiet", quiet, "print errors only");
    try {
        app.parse(argc, argv);
    } catch (const CLI::CallForHelp& help) {
        return app.exit(help);
    } catch (const CLI::ParseError& error) {
        return complain(error.what());
    }
    if (megabytes == 0 || megabytes > (std::uint64_t{1} << 20)) return complain("--memory: want 1 to 1048576");
    if (limits.steps_max == 0 || limits.steps_max > (std::uint64_t{1} << 62))
        return complain("--steps: want at least 1, and less than 2^62");
    limits.bytes_max = static_cast<std::size_t>(megabytes << 20);
    int worst = 0;
    for (const std::string& path : files) {
        std::string text, wrong = read_file(path, text);
        const parsed_history history = wrong.empty() ? parse_history(text) : parsed_history{};
        if (wrong.empty() && !history.wrong.empty()) wrong = path + ": " + with_missing_end(history.wrong, text);
        if (wrong.empty() && size(history) == 0) wrong = path + ": contains no operations";
        if (!wrong.empty()) {
            worst = std::max(worst, complain(wrong));  // still check the remaining files
            continue;
        }
        const testing::check_result found = check(history, limits);
        worst = std::max(worst, exit_of(found.what));
        if (quiet) continue;
        std::printf("%s: %s, %zu operations, %" PRIu64 " steps\n", path.c_str(), verdict_name(found.what),
                    size(history), found.steps);
        if (found.misfit)
            std::printf("  %zu operations can be ordered, but then this one cannot be linearized:\n  %s\n",
                        found.longest.size(), describe(history, *found.misfit).c_str());
    }
    return worst;
}

}  // namespace lockstep::sim::commands
