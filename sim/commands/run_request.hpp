// The parsed arguments of a command that runs seeds and scenarios, and the command that repeats one run.
#pragma once

#include <sim/all/draw_any.hpp>
#include <sim/commands/commands.hpp>
#include <sim/commands/trace_run.hpp>
#include <sim/core/seed_range.hpp>

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

namespace CLI {
class App;
}

namespace lockstep::sim::commands {

/// What `all` runs by default.
inline constexpr const char* all_seeds = "0..199";

struct run_request {
    std::string seed_text, range, swarm_range, shard_text, time_text, scenario_file, save_file, kinds_text;
    std::string faulty_text = "20s";
    std::vector<std::string> more_files;
    std::vector<scenario> more_scenarios;  ///< read from more_files by complete_request()
    std::string invoked;                   ///< the whole command line
    std::string word;                      ///< the name of the command; empty for `run`
    std::uint64_t from = 0, to = 0;
    std::uint64_t shard = 0, shards = 1;
    std::uint64_t faulty_s = 20, jobs = 1, shrink_runs = 5000;
    duration time_limit = duration::max();
    drawing how;
    trace_request trace;
    bool no_faults = false, twice = false, keep_going = false, verbose = false, json = false, probes = false,
         all_probes = false, shrink = false, every_seed = false;

    bool draws_all() const { return word == "all"; }
    scenario draw(std::uint64_t seed) const { return draws_all() ? draw_any(seed) : draw_scenario(seed, how); }
    seed_range::extent extent() const { return every_seed ? seed_range::extent::whole : seed_range::extent::until_met; }

    /// The command that repeats a run.
    std::string command_of(std::uint64_t seed) const {
        std::string text = std::string("lockstep-sim ") + (word.empty() ? "" : word + " ") + std::to_string(seed);
        if (how.nodes) text += " --nodes " + std::to_string(*how.nodes);
        if (faulty_s != 20) text += " --faulty " + std::to_string(faulty_s);
        if (no_faults) text += " --no-faults";
        if (how.swarm) text += " --swarm";
        if (how.members) text += " --members";
        if (how.budgets) text += " --budgets";
        return text + (twice ? " --check-determinism" : "");
    }
    /// The same for the run of `seed` from a file that holds `s`.
    std::string command_of(const std::string& file, const scenario& s, std::uint64_t seed) const {
        const std::string which = s.more_seeds == 0 && s.seed == seed ? "" : std::to_string(seed) + " ";
        return "lockstep-sim " + which + "--scenario " + shell_word(file) + (twice ? " --check-determinism" : "");
    }
    /// Whether it runs seeds, and not only swarms or scenarios.
    bool has_seeds() const {
        return !range.empty() || !seed_text.empty() || (swarm_range.empty() && more_files.empty());
    }
    /// Describes the runs.
    std::string asked() const {
        std::string text = word.empty() ? "seeds " : word + ", seeds ";
        text += has_seeds() ? std::to_string(from) + ".." + std::to_string(to) : "none";
        if (how.nodes) text += ", " + std::to_string(*how.nodes) + " nodes";
        if (faulty_s != 20) text += ", " + std::to_string(faulty_s) + " s of faults";
        if (no_faults) text += ", without faults";
        if (how.swarm) text += ", swarm";
        if (how.members) text += ", changing members";
        if (how.budgets) text += ", with budgets";
        if (shards != 1) text += ", shard " + std::to_string(shard) + "/" + std::to_string(shards);
        if (!swarm_range.empty()) text += ", swarm seeds " + swarm_range;
        if (!more_scenarios.empty()) text += ", " + std::to_string(more_scenarios.size()) + " scenarios";
        return text;
    }
    /// Whether it reads a scenario from that file.
    bool reads(const std::string& path) const {
        const auto is_it = [&](const std::string& in) { return is_same_file(in, path); };
        return (!scenario_file.empty() && is_it(scenario_file)) ||
               std::any_of(more_files.begin(), more_files.end(), is_it);
    }
    /// The file for the reduced run of a seed. It never overwrites an input file.
    std::string small_file(std::uint64_t seed) const {
        if (!save_file.empty()) return save_file;
        std::string name = "seed-" + std::to_string(seed);
        while (reads(name + ".scenario") || (!trace.file.empty() && is_same_file(trace.file, name + ".scenario")))
            name += ".small";
        return name + ".scenario";
    }
    bool is_many() const {
        return from != to || !swarm_range.empty() || !more_scenarios.empty() || !shard_text.empty() ||
               !time_text.empty() || all_probes;
    }
};

/// Adds the options that decide what a seed draws.
void add_drawing_options(CLI::App& app, run_request& r);
/// Checks a request, and parses its texts. Returns an error message, or nothing.
std::string complete_request(run_request& r);
/// Reads a file into `text`, and parses it into `what`. Returns an error message, or nothing.
std::string read_scenario(const std::string& path, scenario& what, std::string& text);
/// Lets the name of a file in place of the seed stand for --scenario.
void take_scenario_operand(run_request& r);

}  // namespace lockstep::sim::commands
