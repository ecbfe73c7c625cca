#include <sim/commands/play/play_request.hpp>

#include <sim/commands/run_request.hpp>
#include <sim/commands/view_page.hpp>
#include <sim/core/scenario_examples.hpp>
#include <sim/trace/trace_file.hpp>

#include <lockstep/base/parse_number.hpp>

#include <CLI/CLI.hpp>

#include <limits>
#include <map>

namespace lockstep::sim::commands {
namespace {

/// All messages take about the same time, so that they move at one speed on the page.
std::string blank_scenario(const run_request& r, bool has_length) {
    return "scenario 1\nseed 0\nnodes " + std::to_string(r.how.nodes.value_or(3)) + "\nfaulty " +
           (has_length ? to_text(r.how.faulty) : "60s") + "\nquiet\nset delay-min 4ms\nset delay-max 5ms\n";
}

/// Returns whether `word` names a command that draws runs.
bool take_workload(const std::string& word, run_request& r) {
    const std::map<std::string, workload_kind> commands = {{"all", workload_kind::folder},
                                                           {"run", workload_kind::folder},
                                                           {"consensus", workload_kind::consensus},
                                                           {"machine", workload_kind::machine},
                                                           {"rendezvous", workload_kind::rendezvous},
                                                           {"groups", workload_kind::groups}};
    if (!commands.contains(word)) return false;
    r.word = word;
    r.how.workload = commands.at(word);
    return true;
}

/// Returns an error message for an argument without effect, or nothing.
std::string idle_argument(const CLI::App& app, const run_request& r) {
    for (const CLI::Option* option : app.get_options())
        if (option->count() != 0 && option->get_expected_max() != 0 && option->as<std::string>().empty())
            return option->get_name() + ": is empty";
    if (!r.word.empty() && !r.scenario_file.empty()) return r.word + " cannot be combined with --scenario";
    if (!r.word.empty() && r.seed_text.empty()) return r.word + " needs a seed";
    for (const std::string name : {"--nodes", "--faulty", "--no-faults", "--swarm", "--members", "--budgets"}) {
        if (r.draws_all() || app.count(name) == 0) continue;
        if (!r.scenario_file.empty()) return name + " cannot be combined with --scenario, which sets all options";
        if (r.seed_text.empty() && name != "--nodes" && name != "--faulty") return name + " needs a seed";
    }
    return {};
}

/// Leaves `opening` as it is if the request names no run. Returns an error message, or nothing.
std::string read_opening(const run_request& r, std::string& opening) {
    scenario in_file;
    if (!r.scenario_file.empty())
        if (std::string wrong = read_scenario(r.scenario_file, in_file, opening); !wrong.empty()) return wrong;
    if (!r.seed_text.empty()) opening = to_text(r.scenario_file.empty() ? r.draw(r.from) : with_seed(in_file, r.from));
    if (opening.size() <= play_scenario_mib_max << 20) return {};
    return "the scenario is larger than " + std::to_string(play_scenario_mib_max) +
           " MiB; --shrink makes a failing run smaller";
}

/// For each workload, an example of each event that it takes without further settings.
std::string events_json() {
    std::string all;
    for (const std::string workload : {"folder", "consensus", "machine", "rendezvous", "groups"}) {
        std::string taken;
        for (const std::string& event : sim::detail::event_examples())
            if (parse_scenario("scenario 1\nworkload " + workload + "\nat 1s " + event).wrong.empty())
                taken += (taken.empty() ? "" : ",") + json_text(event);
        all += (all.empty() ? "" : ",") + json_text(workload) + ":[" + taken + "]";
    }
    return "{" + all + "}";
}

std::string start_json_of(const std::string& opening, const std::string& blank) {
    std::string stories;
    for (const std::string_view one : play_stories) stories += (stories.empty() ? "" : ",") + json_text(one);
    return "{\"opening\":" + json_text(opening) + ",\"blank\":" + json_text(blank) + ",\"stories\":[" + stories +
           "],\"events\":" + events_json() + "}";
}

}  // namespace

std::optional<int> parse_play_request(int argc, char** argv, play_request& out) {
    CLI::App app{"Serves a page on which you break a simulated cluster by hand. It runs until Ctrl-C.",
                 "lockstep-sim play"};
    app.footer("A workload may stand first, as in `lockstep-sim play all 42`:\n"
               "all, consensus, machine, rendezvous or groups.\n\n"
               "Exit status: 0 ended by Ctrl-C or SIGTERM;\n"
               "1 wrong usage, a bad scenario, or the port cannot be used.");
    run_request r;
    const int skipped = argc > 1 && take_workload(argv[1], r) ? 1 : 0;
    std::string port_text = "0", memory_text = std::to_string(out.limits.memory_mib);
    r.time_text = to_text(out.limits.time);
    app.add_option("seed", r.seed_text, "open this seed, or this scenario file (default: a quiet cluster for 60 s)");
    app.add_option("--scenario", r.scenario_file, "open this scenario file; a seed replaces its own seeds");
    app.add_option("--port", port_text, "listen on this port of 127.0.0.1 (default: a free one)");
    app.add_option("--time-limit", r.time_text, "real time that one run may take (default: " + r.time_text + ")");
    app.add_option("--memory", memory_text, "MiB that one run may take (default: " + memory_text + ")");
    if (!r.draws_all()) {
        add_drawing_options(app, r);
        app.get_option("--faulty")->description("virtual time for edits and faults (default: 60s; with a seed, 20s)");
    }
    try {
        app.parse(argc - skipped, argv + skipped);
    } catch (const CLI::CallForHelp& help) {
        return app.exit(help);
    } catch (const CLI::ParseError& error) {
        return complain(error.what());
    }
    take_scenario_operand(r);
    if (const std::string wrong = idle_argument(app, r); !wrong.empty()) return complain(wrong);
    if (const std::string wrong = complete_request(r); !wrong.empty()) return complain(wrong);
    std::uint64_t port = 0;
    if (!parse_into(port_text, port) || port > std::numeric_limits<std::uint16_t>::max())
        return complain("--port " + port_text + ": want 0 to 65535");
    if (!parse_into(memory_text, out.limits.memory_mib) || out.limits.memory_mib == 0)
        return complain("--memory " + memory_text + ": want a number of MiB, at least 1");
    if (r.time_limit == duration::zero()) return complain("--time-limit: want more than 0s");

    const std::string blank = blank_scenario(r, r.seed_text.empty() && app.count("--faulty") != 0);
    std::string opening = blank;
    if (const std::string wrong = read_opening(r, opening); !wrong.empty()) return complain(wrong);
    out.start_json = start_json_of(opening, blank);
    out.port = static_cast<std::uint16_t>(port);
    out.limits.time = r.time_limit;
    return std::nullopt;
}

std::string play_command_of(std::string repeating) {
    constexpr std::string_view twice = " --check-determinism";
    if (repeating.ends_with(twice)) repeating.resize(repeating.size() - twice.size());
    return repeating.insert(repeating.find(' '), " play");
}

}  // namespace lockstep::sim::commands
