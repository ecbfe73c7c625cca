// The command `explore`: checks every state that a small cluster of consensus cores can reach within bounds.
#include <sim/commands/commands.hpp>
#include <sim/commands/progress.hpp>
#include <sim/commands/version.hpp>
#include <sim/explore/explorer.hpp>
#include <sim/explore/replay.hpp>

#include <CLI/CLI.hpp>

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cinttypes>
#include <cstdio>

namespace lockstep::sim::commands {
namespace {

using namespace lockstep::sim::explore;

struct request {
    bounds within;
    exploration_limits limits;
    std::uint64_t megabytes = 0;
    std::string change_text, replay_text;
    bool all_names = false, keep_dead = false, every_step = false, verbose = false;
};

struct named_bound {
    const char* option;
    std::uint64_t bounds::* number;
    std::uint64_t max;
    const char* what;
};

constexpr named_bound named_bounds[] = {
    {"--terms", &bounds::terms, terms_max, "highest term that a node may reach"},
    {"--entries", &bounds::entries, entries_max, "commands proposed to leaders"},
    {"--crashes", &bounds::crashes, each_max, "crashes, each followed by a restart; a pending write may be lost"},
    {"--drops", &bounds::drops, each_max, "messages lost"},
    {"--repeats", &bounds::repeats, each_max, "messages delivered twice"},
    {"--overtakes", &bounds::overtakes, each_max, "messages delivered before an older one of the same link"},
    {"--reads", &bounds::reads, reads_max, "read barriers, at any node"},
    {"--heartbeats", &bounds::heartbeats, each_max, "heartbeats beyond those caused by elections, reads and commits"},
    {"--lapses", &bounds::lapses, each_max, "times that a follower's leader contact expires before its election timer"},
    {"--stalls", &bounds::stalls, each_max, "steps that nodes take while a write is pending; 100: unlimited"},
};

/// The peak resident memory of this process in MiB, and its CPU time.
struct taken {
    long resident_mb = 0;
    double core_seconds = 0;
};
taken taken_so_far() {
    struct rusage used{};
    ::getrusage(RUSAGE_SELF, &used);
    const auto seconds = [](const timeval& t) {
        return static_cast<double>(t.tv_sec) + static_cast<double>(t.tv_usec) * 1e-6;
    };
    return {used.ru_maxrss >> 10, seconds(used.ru_utime) + seconds(used.ru_stime)};
}

/// The command that explores within the same bounds.
std::string command_of(const request& r) {
    std::string text = "lockstep-sim explore --nodes " + std::to_string(r.within.nodes);
    const bounds defaults;
    for (const named_bound& b : named_bounds)
        if (r.within.*b.number != defaults.*b.number || b.number == &bounds::terms)
            text += std::string(" ") + b.option + " " + std::to_string(r.within.*b.number);
    text += " --timeouts " + std::to_string(r.within.timeouts);
    if (r.within.inflight != defaults.inflight) text += " --inflight " + std::to_string(r.within.inflight);
    if (r.within.unordered) text += " --unordered";
    if (r.within.witness) text += " --witness";
    if (r.within.alarms) text += " --alarms";
    if (r.within.change) text += " --change " + text_of(*r.within.change);
    return text;
}

std::string text_of_steps(const std::vector<action>& steps) {
    std::string text;
    for (const action& a : steps) text += (text.empty() ? "" : ",") + text_of(a);
    return text;
}

void print_bounds(const bounds& b) {
    std::printf("\nbuilt from %s: %zu nodes", version().c_str(), b.nodes);
    for (const named_bound& one : named_bounds) std::printf(", %s %" PRIu64, one.option + 2, b.*one.number);
    if (b.witness) std::printf(", with a witness");
    if (b.alarms) std::printf(", with alarms");
    if (b.change) std::printf(", change %s", text_of(*b.change).c_str());
    std::printf(", timeouts %" PRIu64 "; timers wait while a link holds %zu; messages %s\n", b.timeouts, b.inflight,
                b.unordered ? "in any order" : "in order on each link");
}

void print_totals(const exploration& e) {
    std::printf("%" PRIu64 " states, %" PRIu64 " transitions, depth %zu\n", e.states, e.transitions,
                e.by_depth.size() - 1);
    if (e.crowded != 0)
        std::printf("%" PRIu64 " transitions were skipped: they need more than %zu messages in flight\n", e.crowded,
                    cluster_state::flying_max);
}

void print_details(const request& r, const exploration& e, double seconds) {
    print_bounds(r.within);
    std::printf("%6s %12s\n", "depth", "new states");
    for (std::size_t depth = 0; depth < e.by_depth.size(); ++depth)
        std::printf("%6zu %12" PRIu64 "\n", depth, e.by_depth[depth]);
    std::printf("%" PRIu64 " transitions lead beyond the bounds\n", e.beyond);
    std::printf("%zu distinct states of a node, %zu distinct messages, %" PRIu64 " steps of the core\n", e.node_states,
                e.messages, e.core_steps);
    if (e.twins != 0)
        std::printf("%" PRIu64 " nodes with equal fingerprints were compared: all behave alike\n", e.twins);
    const taken used = taken_so_far();
    std::printf("%.1f s, %.1f s of CPU time: %.0f transitions per CPU second; tables %zu MiB, resident %ld MiB\n",
                seconds, used.core_seconds, static_cast<double>(e.transitions) / std::max(used.core_seconds, 1e-6),
                e.bytes >> 20, used.resident_mb);
}

int show(const request& r, const std::vector<action>& steps) {
    const replayed done = replay<>(r.within, steps);
    if (!done.impossible.empty()) {
        std::fputs(done.text.c_str(), stdout);
        return complain("--replay: " + done.impossible + " is not possible at that point within these bounds");
    }
    const exit_class what = done.wrong.empty() ? exit_class::passed
                            : done.assertion   ? exit_class::crash
                                               : exit_class::correctness;
    if (what == exit_class::passed) std::printf("passed: these steps violate nothing\n");
    else std::printf("%s: %s, after %zu steps\n", name_of(what), done.wrong.c_str(), steps.size());
    std::fputs(done.text.c_str(), stdout);
    return static_cast<int>(what);
}

int explore_all(const request& r) {
    const auto begin = std::chrono::steady_clock::now();
    explorer<> all(r.within, r.limits);
    const bool is_watched = ::isatty(STDERR_FILENO) != 0;
    const exploration e = all.run([&](const exploration& so_far) {
        if (is_watched)
            std::fprintf(stderr, "\rdepth %zu, %" PRIu64 " states  ", so_far.by_depth.size() - 1, so_far.states);
    });
    if (is_watched) std::fprintf(stderr, "\r\033[K");
    int code = 0;
    if (e.how == ended::violated) {
        code = show(r, e.steps);  // a shortest path to the violation
        if (code == 0) code = static_cast<int>(exit_class::correctness);
        std::printf("  %s --replay %s    # shows these steps again\n", command_of(r).c_str(),
                    shell_word(text_of_steps(e.steps)).c_str());
    } else if (e.how == ended::limited) {
        code = exit_unknown;
        std::printf("unknown: there are more states than --states or --memory allow\n");
    } else {
        std::printf("passed: no reachable state within these bounds violates anything\n");
    }
    print_totals(e);
    if (r.verbose) print_details(r, e, seconds_since(begin));
    return code;
}

/// Returns an error message, or nothing.
std::string out_of_range(const request& r) {
    if (r.within.nodes < 1 || r.within.nodes > nodes_max) return "--nodes: want 1 to " + std::to_string(nodes_max);
    for (const named_bound& b : named_bounds) {
        const std::uint64_t min = b.number == &bounds::terms ? 1 : 0, wanted = r.within.*b.number;
        if (wanted < min || wanted > b.max)
            return std::string(b.option) + ": want " + std::to_string(min) + " to " + std::to_string(b.max);
    }
    if (r.within.witness && r.within.nodes < 3) return "--witness: want at least 3 nodes";
    if (r.within.timeouts > each_max) return "--timeouts: want 0 to " + std::to_string(each_max);
    if (r.within.inflight == 0 || r.within.inflight > number_max)
        return "--inflight: want 1 to " + std::to_string(number_max);
    return {};
}

}  // namespace

int explore(int argc, char** argv) {
    CLI::App app{"Checks every state that a small cluster of consensus cores can reach within bounds.",
                 "lockstep-sim explore"};
    app.footer("Exit status: 0 passed; 1 wrong usage; 2 more states than the limits allow;\n"
               "127 an assertion failed; 129 a property was violated.");
    request r;
    app.add_option("--nodes", r.within.nodes, "number of nodes, 1 to 5")->capture_default_str();
    for (const named_bound& b : named_bounds)
        app.add_option(b.option, r.within.*b.number, b.what)->capture_default_str();
    const auto* timeouts = app.add_option("--timeouts", r.within.timeouts,
                                          "election timeouts and leaders' quorum timeouts (default: same as --terms)");
    app.add_option("--inflight", r.within.inflight, "suspend a node's timers while a link holds this many messages")
        ->capture_default_str();
    app.add_option("--change", r.change_text, "one change of members: the voters before and after it, such as 12:23");
    app.add_flag("--witness", r.within.witness, "the last node is a witness")->excludes("--change");
    app.add_flag("--unordered", r.within.unordered, "allow unlimited reordering, and merge equal messages in flight");
    app.add_flag("--alarms", r.within.alarms, "each of the --lapses may be a report that the leader is gone");
    app.add_flag("--no-symmetry", r.all_names, "do not merge states that differ only in node ids");
    app.add_flag("--keep-dead", r.keep_dead, "keep messages that can no longer have an effect");
    app.add_flag("--every-step", r.every_step, "run the core for every transition, without caching results");
    app.add_flag("--compare-twins", r.within.compare_twins, "check that nodes with equal fingerprints behave alike");
    app.add_option("--states", r.limits.states, "give up after this many states")->capture_default_str();
    app.add_option("--memory", r.megabytes, "memory limit of the tables in MiB (default: 4096)");
    app.add_option("--replay", r.replay_text, "run only these comma-separated steps, and print their effects");
    app.add_flag("--verbose", r.verbose, "print the bounds, the states at each depth and the costs too");
    try {
        app.parse(argc, argv);
    } catch (const CLI::CallForHelp& help) {
        return app.exit(help);
    } catch (const CLI::ParseError& error) {
        return complain(error.what());
    }
    if (timeouts->count() == 0) r.within.timeouts = r.within.terms;
    if (const std::string wrong = out_of_range(r); !wrong.empty()) return complain(wrong);
    if (app.count("--change") != 0) {
        r.within.change = parse_change(r.change_text, r.within.nodes);
        if (!r.within.change)
            return complain("--change: want the voters before and after it, such as 12:23, with ids up to --nodes");
    }
    if (r.limits.states == 0 || r.limits.states >= std::uint64_t{1} << 32)
        return complain("--states: want at least 1, and less than 2^32");
    if (r.within.unordered && app.count("--overtakes") != 0)
        return complain("--overtakes cannot be combined with --unordered");
    if (app.count("--replay") != 0 && r.replay_text.empty()) return complain("--replay: is empty");
    const bool bounded = app.count("--memory") != 0;
    if (bounded && (r.megabytes == 0 || r.megabytes > (std::uint64_t{1} << 20)))
        return complain("--memory: want 1 to 1048576");
    if (bounded) r.limits.bytes = static_cast<std::size_t>(r.megabytes) << 20;
    r.within.symmetry = !r.all_names;
    r.within.forget_dead = !r.keep_dead;
    r.within.memory_of_steps = !r.every_step;
    if (r.replay_text.empty()) return explore_all(r);
    std::string wrong;
    const auto steps = parse_actions(r.replay_text, wrong);
    if (!steps) return complain("--replay: " + wrong + " is not a valid step");
    return show(r, *steps);
}

}  // namespace lockstep::sim::commands
