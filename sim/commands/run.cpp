// The commands that run seeds or scenarios, print how they ended, and shrink a failing run.
#include <sim/commands/commands.hpp>
#include <sim/commands/isolated_run.hpp>
#include <sim/commands/play/play_request.hpp>
#include <sim/commands/progress.hpp>
#include <sim/commands/range_runs.hpp>
#include <sim/commands/report.hpp>
#include <sim/commands/run_request.hpp>
#include <sim/commands/shrink_search.hpp>
#include <sim/commands/trace_run.hpp>
#include <sim/commands/version.hpp>
#include <sim/core/features.hpp>
#include <sim/trace/trace_file.hpp>

#include <CLI/CLI.hpp>

#include <algorithm>
#include <chrono>
#include <cinttypes>
#include <csignal>
#include <cstdio>
#include <functional>
#include <optional>
#include <ostream>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim::commands {
namespace {

/// The signal that asked this program to end. It prints its results so far first. A second signal ends it at once.
volatile std::sig_atomic_t told_to_end = 0;

void listen_to_end() {
    for (const int ends_it : {SIGINT, SIGTERM})
        std::signal(ends_it, [](int which) {
            told_to_end = which;
            std::signal(which, SIG_DFL);
        });
}
void end_as_told() {
    std::fflush(stdout);
    for (const int ends_it : {SIGINT, SIGTERM}) std::signal(ends_it, SIG_DFL);
    if (told_to_end != 0) std::raise(told_to_end);
}

/// Returns nullopt if a signal arrives before the run ends.
std::optional<run_result> run_isolated(const scenario& s, bool twice = false, const run_hooks& hooks = {}) {
    isolated_runs one(1);
    one.start(s, twice, hooks);
    while (told_to_end == 0)
        if (auto done = one.wait(200)) return std::move(done->result);
    return std::nullopt;
}

void tell_play_command(const std::string& command) {
    std::printf("  %s    # shows it in a browser\n", play_command_of(command).c_str());
}

/// Writes the trace of a run, if --trace asks for one. Returns an exit code.
int trace(const run_request& r, const scenario& s, const std::string& command) {
    if (r.trace.file.empty()) return 0;
    if (const std::string trouble = write_trace(s, r.trace, command); !trouble.empty()) return complain(trouble);
    if (!r.json)
        std::printf("  lockstep-sim view %s -o run.html    # makes a page of its trace\n",
                    shell_word(r.trace.file).c_str());
    return 0;
}

/// Shrinks a failing run and saves the smallest scenario found before the time limit or a signal. The time limit starts
/// again for shrinking.
void shrink(const run_request& r, const scenario& first, const run_result& result) {
    listen_to_end();
    const auto begin = std::chrono::steady_clock::now();
    const double limit = std::chrono::duration<double>(r.time_limit).count();
    const auto is_over = [&] { return told_to_end != 0 || seconds_since(begin) >= limit; };
    const shrunk_run found = search_smaller({first, result}, {r.jobs, r.shrink_runs, is_over});
    const scenario& smallest = found.what;
    const failure& last = found.result.outcome;
    const std::string path = r.small_file(first.seed), command = "lockstep-sim --scenario " + shell_word(path);
    const std::string head = "# " + text_of(last).substr(0, 300) + "\n";
    const std::string trouble = write_file(path, [&](std::ostream& out) { out << head << to_text(smallest); });
    if (!trouble.empty()) complain(trouble);
    else if (r.json)
        std::printf("{\"shrunk\":%s,\"runs\":%" PRIu64 ",\"nodes\":%" PRIu64
                    ",\"faults\":%zu,\"edits\":%zu,\"text\":%s}\n",
                    json_text(path).c_str(), found.runs, smallest.nodes, smallest.faults.size(), smallest.edits.size(),
                    json_text(last.text).c_str());
    else
        std::printf("shrunk in %" PRIu64 " runs%s to %" PRIu64 " nodes, %zu faults, %zu edits: %s\n  %s\n", found.runs,
                    is_over() ? " (stopped by the time limit or a signal)" : "", smallest.nodes, smallest.faults.size(),
                    smallest.edits.size(), text_of(last).substr(0, 300).c_str(), command.c_str());
    if (trouble.empty() && !r.json) tell_play_command(command);
    end_as_told();
    if (trouble.empty()) trace(r, smallest, command);
}

/// Flushes, so that the output is complete up to here even if the program is killed.
void tell_object(const std::string& object) {
    std::printf("%s\n", object.c_str());
    std::fflush(stdout);
}

/// Prints the options of a run, one a line. With `all` also its edits and faults.
void tell_options(const scenario& s, bool all) {
    std::istringstream lines(to_text(s) + features_of(s));
    for (std::string line; std::getline(lines, line);)
        if (all || !line.starts_with("at ")) std::printf("  %s\n", line.c_str());
    std::fflush(stdout);
}

/// Prints a run's outcome and, if it failed, the commands that show and repeat it.
void tell_outcome(std::uint64_t seed, const run_result& result, const std::string& command) {
    std::printf("%s", lines_of(seed, result).c_str());
    if (result.outcome.what != exit_class::passed) {
        tell_play_command(command);
        std::printf("  %s    # runs it again; built from %s\n", command.c_str(), version().c_str());
    }
    std::fflush(stdout);
}

/// Buffers the nodes' reports, to print them after the run's outcome. Uses a file because the run is in
/// another process.
class kept_reports {
public:
    kept_reports() : file_(std::tmpfile()) {}
    ~kept_reports() {
        if (file_) std::fclose(file_);
    }
    kept_reports(const kept_reports&) = delete;
    kept_reports& operator=(const kept_reports&) = delete;

    void add(const std::string& line) {
        if (!file_) return;
        std::fprintf(file_, "  %s\n", line.c_str());
        std::fflush(file_);  // the process may crash
    }
    void print() {
        if (!file_) return;
        std::rewind(file_);
        char part[4096];
        for (std::size_t size = 0; (size = std::fread(part, 1, sizeof part, file_)) != 0;)
            std::fwrite(part, 1, size, stdout);
    }

private:
    std::FILE* file_;
};

int run_one(const run_request& r, const scenario& s, const std::string& command) {
    const auto begin = std::chrono::steady_clock::now();
    if (!r.save_file.empty() && !r.shrink)
        if (const std::string trouble = write_file(r.save_file, [&](std::ostream& out) { out << to_text(s); });
            !trouble.empty())
            return complain(trouble);
    kept_reports reports;
    run_hooks hooks;
    if (r.verbose) hooks.log = [&](const std::string& line) { reports.add(line); };
    const run_result result = *run_isolated(s, r.twice, hooks);
    totals all;
    all.add(s.seed, result);
    const bool passed = result.outcome.what == exit_class::passed;
    if (r.json) tell_object(json_of(s, result, command));
    else tell_outcome(s.seed, result, command);
    if (r.verbose) {
        std::printf("\nThe run, built from %s:\n", version().c_str());
        tell_options(s, true);
        std::printf("\n%s\nReports of the nodes:\n", details_of(all, seconds_since(begin)).c_str());
        reports.print();
    }
    if (r.probes) std::printf("%s", probes_of(all).c_str());
    if (!passed && r.shrink) return shrink(r, s, result), all.worst();
    if (r.shrink && !r.json) std::printf("The run has passed, so there is nothing to shrink or save.\n");
    const int traced = trace(r, s, command);
    return passed ? traced : all.worst();
}

/// Runs the scenario of --scenario. Of a range of seeds, the run that decides is made again, with all its output.
int run_file(const run_request& r, const scenario& in_file) {
    scenario s = in_file;
    if (!r.seed_text.empty() || !r.range.empty()) {
        s.seed = r.from;
        s.more_seeds = r.to - r.from;
    }
    if (s.more_seeds != 0) {
        seed_range seeds(s, r.range.empty() ? r.extent() : seed_range::extent::whole);
        while (!seeds.is_decided()) seeds.add(*run_isolated(seeds.next(), r.twice));
        if (!r.json)
            std::printf("%s run, %" PRIu64 " passed and met the expectations\n",
                        with_count(seeds.runs(), "seed").c_str(), seeds.met());
        if (r.shrink && is_missed_expectation(seeds.result().outcome))
            return complain("--shrink: no seed reaches the scenario's case, and a smaller scenario would miss it too");
        s = with_seed(s, seeds.seed());
    }
    return run_one(r, s, r.command_of(r.scenario_file, in_file, s.seed));
}

/// Scenarios numbered from 0. One with a range of seeds may take several runs.
struct many_runs {
    std::uint64_t count = 0;
    std::function<scenario(std::uint64_t)> what;
    std::function<std::string(std::uint64_t number, std::uint64_t seed)> command;  ///< runs one of them again
};

/// The results of many runs.
struct findings {
    std::chrono::steady_clock::time_point begin = std::chrono::steady_clock::now();
    totals all;
    struct first_failure {
        scenario what;
        run_result result;
        std::string command;
    };
    std::optional<first_failure> first;
};

/// Prints the run that has decided a scenario, if it failed or with --json.
void tell_verdict(const run_request& r, const many_runs& wanted, const range_runs::numbered_range& decided,
                  findings& found) {
    const run_result& result = decided.seeds.result();
    const bool passed = result.outcome.what == exit_class::passed;
    if (passed && !r.json) return;
    const scenario s = with_seed(wanted.what(decided.number), decided.seeds.seed());
    const std::string command = wanted.command(decided.number, s.seed);
    if (r.json) tell_object(json_of(s, result, command));
    else tell_outcome(s.seed, result, command);
    if (r.verbose) tell_options(s, false);
    if (!passed && !found.first) found.first = {s, result, command};
}

void run_each(const run_request& r, const many_runs& wanted, findings& found) {
    const double limit = std::chrono::duration<double>(r.time_limit).count();
    const auto goes_on = [&] {
        return told_to_end == 0 && (r.keep_going || !found.first) && seconds_since(found.begin) < limit;
    };
    found.all.wanted += wanted.count;
    std::uint64_t begun = 0;
    range_runs runs(r.jobs, r.extent(), r.twice);
    progress_line line;
    for (;;) {
        while (begun < wanted.count && runs.has_room() && goes_on()) runs.start(wanted.what(begun++));
        if (runs.empty()) break;
        const double seconds = seconds_since(found.begin);
        line.show({found.all.runs, found.all.wanted, found.all.failures(), seconds,
                   r.time_text.empty() ? -1 : std::max(limit - seconds, 0.0)});
        auto done = runs.wait(200);
        if (told_to_end != 0) break;
        if (!done) continue;
        // A run that only misses an expectation is no failure. The last run of a range counts for the whole range.
        const bool is_last = done->range.seeds.is_decided();
        done->result.outcome = is_last ? done->range.seeds.result().outcome : failure{};
        found.all.add(done->seed, done->result);
        if (done->result.outcome.what != exit_class::passed) line.clear();
        if (is_last) {
            tell_verdict(r, wanted, done->range, found);
        } else {
            ++found.all.wanted;
            if (goes_on()) runs.run_next(std::move(done->range));
        }
    }
}

/// The seeds from + shard, from + shard + shards, and so on.
many_runs runs_of_range(const run_request& r) {
    const auto seed = [&r](std::uint64_t i) { return r.from + r.shard + i * r.shards; };
    return {r.to - r.from < r.shard ? 0 : (r.to - r.from - r.shard) / r.shards + 1,
            [&r, seed](std::uint64_t i) { return r.draw(seed(i)); },
            [&r](std::uint64_t, std::uint64_t drawn_from) { return r.command_of(drawn_from); }};
}
/// The scenario files. Only the first shard runs them.
many_runs runs_of_files(const run_request& r) {
    return {
        r.shard == 0 ? r.more_scenarios.size() : 0, [&r](std::uint64_t i) { return r.more_scenarios[i]; },
        [&r](std::uint64_t i, std::uint64_t seed) { return r.command_of(r.more_files[i], r.more_scenarios[i], seed); }};
}

/// Runs the requested seeds, then the swarm seeds, then the scenario files.
int run_many(const run_request& r) {
    findings found;
    listen_to_end();
    if (r.has_seeds()) run_each(r, runs_of_range(r), found);
    run_request swarm = r;
    if (!r.swarm_range.empty() && parse_range(r.swarm_range, swarm.from, swarm.to).empty()) {
        swarm.how.swarm = true;
        run_each(r, runs_of_range(swarm), found);
    }
    run_each(r, runs_of_files(r), found);
    const totals& all = found.all;
    const double seconds = seconds_since(found.begin);
    if (r.json) tell_object(json_of(all, seconds));
    else if (!r.draws_all()) std::printf("%s", lines_of(all, seconds).c_str());
    else std::printf("%s\nTotals:\n%s", judgements_of(all).c_str(), sums_of(all, seconds).c_str());
    const bool is_endless = r.draws_all() && r.to == number_max - 1;
    // Runs are missing after a time limit, a signal or, without --keep-going, a failure.
    if (!r.json && !is_endless && all.runs < all.wanted && (r.keep_going || !found.first))
        std::printf("stopped by %s: %" PRIu64 " of %" PRIu64 " runs\n",
                    told_to_end != 0 ? "a signal" : "the time limit", all.runs, all.wanted);
    if (r.verbose && !r.draws_all()) std::printf("%s", judgements_of(all).c_str());
    if (r.verbose)
        std::printf("\n%s, built from %s\n%s", r.asked().c_str(), version().c_str(), details_of(all, seconds).c_str());
    if (r.probes) std::printf("%s", probes_of(all).c_str());
    if (!r.json && r.draws_all()) {  // its table has pushed the failures off the screen
        const std::string first = found.first ? "; the first: " + found.first->command : "";
        std::printf("%s%s\n", verdict_of(all).c_str(), first.c_str());
    }
    end_as_told();
    if (found.first) {
        if (r.shrink) shrink(r, found.first->what, found.first->result);
        else trace(r, found.first->what, found.first->command);
    }
    if (all.failures() == 0 && r.all_probes && !all.not_reached().empty()) {
        std::string names;
        for (const probe p : all.not_reached()) names += (names.empty() ? "" : ", ") + std::string(to_string(p));
        std::fprintf(r.json ? stderr : stdout,
                     "these runs never reached: %s\n  %s    # runs them again; built from %s\n", names.c_str(),
                     r.invoked.c_str(), version().c_str());
        return static_cast<int>(exit_class::liveness);
    }
    return all.worst();
}

constexpr const char* other_commands_help = R"(Other commands:
  play                        break a simulated cluster by hand, in a browser
  all                         run seeds that also draw the workload
  demo                        tell one run in plain words, then find a planted bug
  consensus                   run replicated registers, and check the clients' results
  machine                     run the node of lockstep::cluster, and check every call
  rendezvous                  check that nodes with one list of names form one cluster
  groups                      run hosts whose groups share a log and connections
  explore                     check every state that a small cluster can reach within bounds
  stories                     try every two edits, as a race and with each kind of crash
  view                        turn a trace into a page for a browser, or into a diagram
  check-history               check whether histories of operations are linearizable

Each command has a --help. `lockstep-sim run` is the same as `lockstep-sim`.

)";

constexpr const char* run_status_help = R"(Exit status: 0 all runs passed;
1 wrong usage, or a file cannot be read or written; 127 a node crashed;
128 something did not happen in time; 129 a property was violated.
)";

/// Without a workload, the seeds draw it.
int run_workload(std::optional<workload_kind> workload, const char* what, const char* name, int argc, char** argv) {
    CLI::App app{what, name};
    run_request r;
    r.how.workload = workload.value_or(workload_kind::folder);
    r.word = workload == workload_kind::folder ? "" : argv[0];
    r.invoked = name;
    for (int i = 1; i < argc; ++i) r.invoked += " " + shell_word(argv[i]);
    app.add_option("seed", r.seed_text,
                   "run this seed, or this scenario file (default: " + std::string(r.draws_all() ? all_seeds : "0") +
                       "; with --time-limit, all from 0 on)");
    app.add_option("--seeds", r.range, "run the seeds A..B, both included");
    app.add_option("--scenarios", r.more_files, "after the seeds, run these scenario files");
    app.add_option("--scenario,--replay", r.scenario_file,
                   "run this scenario file; a seed or --seeds replaces its own seeds");
    app.add_flag("--every-seed", r.every_seed, "run all seeds of a scenario, also after one has met its expectations");
    if (!r.draws_all()) {
        add_drawing_options(app, r);
        app.add_option("--swarm-seeds", r.swarm_range, "after --seeds, run the seeds A..B with --swarm");
    }
    app.add_flag("--check-determinism", r.twice, "run each seed twice, and fail if the traces differ");
    app.add_flag("--keep-going", r.keep_going, "continue after a failure");
    app.add_option("--jobs", r.jobs, "number of runs at a time, each in its own process (default: 1)");
    app.add_option("--shard", r.shard_text, "i/n: run only part i (from 0) of n equal parts of --seeds");
    app.add_option("--time-limit", r.time_text,
                   "start no run after this time, such as 90s; --shrink may take as long again");
    app.add_flag("--shrink", r.shrink, "reduce the first failing run to the smallest with that failure, and save it");
    app.add_option("--shrink-runs", r.shrink_runs, "number of runs that --shrink may take")->capture_default_str();
    app.add_option("--save,-o", r.save_file,
                   "write the run as a scenario to this file; with --shrink, the reduced run");
    app.add_option(
        "--trace", r.trace.file,
        "write every event of the run to this file, for `lockstep-sim view`; of many runs, the first that fails");
    app.add_option("--trace-kinds", r.kinds_text, "events to write: names such as send,receive; all; usual,-sync");
    app.add_option("--trace-events", r.trace.events_max, "write only the last N events");
    app.add_flag("--json", r.json, "print one JSON object per line: one for each run, then a summary");
    app.add_flag("--probes", r.probes, "print how often the runs reached each probe");
    app.add_flag("--all-probes", r.all_probes, "fail if no run reached some probe");
    app.add_flag("--verbose", r.verbose, "print options, counts and, for a single run, the nodes' reports");
    app.set_version_flag("--version", version());
    try {
        app.parse(argc, argv);
    } catch (const CLI::CallForHelp&) {
        // These texts are no footer, because CLI11 2.5 and later would wrap the table.
        std::printf("%s%s%s", app.help().c_str(), r.word.empty() ? other_commands_help : "", run_status_help);
        return 0;
    } catch (const CLI::Success& asked) {  // --version
        return app.exit(asked);
    } catch (const CLI::ParseError& error) {
        return complain(error.what());
    }
    for (const CLI::Option* option : app.get_options())
        if (option->count() != 0 && option->get_expected_max() != 0 && option->as<std::string>().empty())
            return complain(option->get_name() + ": is empty");
    take_scenario_operand(r);
    if (!r.scenario_file.empty())
        for (const char* said : {"--nodes", "--faulty", "--no-faults", "--swarm", "--members", "--budgets",
                                 "--swarm-seeds", "--shard", "--time-limit", "--keep-going", "--all-probes"})
            if (app.get_option_no_throw(said) && app.count(said) != 0)
                return complain(std::string(said) + " cannot be combined with --scenario, which sets all options");
    if (r.json && (r.verbose || r.probes))
        return complain("--json cannot be combined with --verbose or --probes: it includes both");
    for (const std::string* out : {&r.save_file, &r.trace.file})
        if (!out->empty() && r.reads(*out)) return complain(*out + ": cannot be written, as this command reads it");
    if (!r.save_file.empty() && !r.trace.file.empty() && is_same_file(r.save_file, r.trace.file))
        return complain(r.save_file + ": named by both --save and --trace");
    if (r.trace.file.empty() && app.count("--trace-kinds") + app.count("--trace-events") != 0)
        return complain("--trace-kinds and --trace-events need --trace");
    if (!r.shrink && app.count("--shrink-runs") != 0) return complain("--shrink-runs needs --shrink");
    if (const std::string wrong = complete_request(r); !wrong.empty()) return complain(wrong);
    static char objects[1 << 20];
    if (r.json) std::setvbuf(stdout, objects, _IOFBF, sizeof objects);  // write each JSON object in one piece
    if (!r.scenario_file.empty()) {
        scenario s;
        std::string source;
        if (const std::string wrong = read_scenario(r.scenario_file, s, source); !wrong.empty()) return complain(wrong);
        if (r.how.workload != workload_kind::folder && s.workload != workload)
            return complain(r.scenario_file + ": is for `lockstep-sim --scenario`, not for `" + r.word + "`");
        return run_file(r, s);
    }
    return r.is_many() ? run_many(r) : run_one(r, r.draw(r.from), r.command_of(r.from));
}

}  // namespace

int run(int argc, char** argv) {
    constexpr const char* what =
        "Runs the shipped node on simulated disks, networks, clocks and kernel events, and checks what it does.";
    return run_workload(workload_kind::folder, what, "lockstep-sim", argc, argv);
}

int run_all(int argc, char** argv) {
    constexpr const char* what = "Runs the whole simulator. Each seed draws the workload, the features and the faults.";
    return run_workload(std::nullopt, what, "lockstep-sim all", argc, argv);
}

int run_consensus(int argc, char** argv) {
    constexpr const char* what =
        "Runs replicated registers on simulated disks, networks and clocks, and checks the clients' results.";
    return run_workload(workload_kind::consensus, what, "lockstep-sim consensus", argc, argv);
}

int run_machine(int argc, char** argv) {
    constexpr const char* what =
        "Runs the node of lockstep::cluster on simulated disks, networks and clocks, and checks every call.";
    return run_workload(workload_kind::machine, what, "lockstep-sim machine", argc, argv);
}

int run_rendezvous(int argc, char** argv) {
    constexpr const char* what =
        "Gives all nodes one list of names and one secret, wipes their volumes, and checks that they form one cluster.";
    return run_workload(workload_kind::rendezvous, what, "lockstep-sim rendezvous", argc, argv);
}

int run_groups(int argc, char** argv) {
    constexpr const char* what =
        "Runs hosts whose groups share a log and connections, and stop, fail, move and get erased.";
    return run_workload(workload_kind::groups, what, "lockstep-sim groups", argc, argv);
}

}  // namespace lockstep::sim::commands
