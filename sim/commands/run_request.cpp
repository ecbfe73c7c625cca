#include <sim/commands/run_request.hpp>

#include <sim/commands/clean_text.hpp>
#include <sim/commands/foreign_scenario.hpp>

#include <lockstep/base/parse_number.hpp>

#include <CLI/CLI.hpp>

#include <utility>

namespace lockstep::sim::commands {
namespace {

/// The maximum size of a seed range, so that counts of runs cannot overflow.
constexpr std::uint64_t range_max = std::uint64_t{1} << 62;

/// A number without a unit means seconds.
bool parse_time(const std::string& text, duration& out) {
    return parse_duration(text, out) || parse_duration(text + "s", out);
}

}  // namespace

std::string read_scenario(const std::string& path, scenario& what, std::string& text) {
    if (std::string wrong = read_file(path, text); !wrong.empty()) return wrong;
    parsed_scenario parsed = parse_scenario(text);
    if (!parsed.wrong.empty()) return path + ": " + with_missing_end(parsed.refusal(), text);
    if (const std::string why = why_foreign(parsed.what); !why.empty()) return path + ": " + why;
    // A number that was cut off is another valid number.
    if (text.back() >= '0' && text.back() <= '9')
        (void)complain(path + ": no final newline: the file may be truncated. Running it anyway");
    what = std::move(parsed.what);
    return {};
}

void take_scenario_operand(run_request& r) {
    if (r.scenario_file.empty() && names_scenario(r.seed_text)) r.scenario_file = std::exchange(r.seed_text, {});
}

std::string complete_request(run_request& r) {
    if (!r.seed_text.empty() && !r.range.empty()) return "give a seed or --seeds, not both";
    const bool is_campaign = !r.time_text.empty() && r.more_files.empty() && r.swarm_range.empty();
    if ((r.draws_all() || is_campaign) && r.seed_text.empty() && r.range.empty() && r.scenario_file.empty())
        r.range = r.time_text.empty() ? all_seeds : "0.." + std::to_string(number_max - 1);
    if (!r.seed_text.empty() && !parse_into(r.seed_text, r.from))
        return "seed " + r.seed_text + ": want a number of at most 64 bits";
    r.to = r.from;
    if (!r.range.empty())
        if (const std::string wrong = parse_range(r.range, r.from, r.to); !wrong.empty()) return "--seeds " + wrong;
    if (r.to - r.from > range_max) return "--seeds " + r.range + ": too many";
    std::uint64_t from = 0, to = 0;
    if (!r.swarm_range.empty())
        if (const std::string wrong = parse_range(r.swarm_range, from, to); !wrong.empty())
            return "--swarm-seeds " + wrong;
    if (to - from > range_max) return "--swarm-seeds " + r.swarm_range + ": too many";
    if (!r.shard_text.empty() && r.range.empty()) return "--shard needs --seeds";
    std::string unused;
    for (const std::string& path : r.more_files)
        if (std::string wrong = read_scenario(path, r.more_scenarios.emplace_back(), unused); !wrong.empty())
            return wrong;
    if (r.how.nodes && (*r.how.nodes < 1 || *r.how.nodes > 9)) return "--nodes: want 1 to 9";
    constexpr std::chrono::seconds second(1);
    if (!parse_time(r.faulty_text, r.how.faulty) || r.how.faulty % second != duration::zero())
        return "--faulty " + r.faulty_text + ": want whole seconds, such as 5s or 2m";
    r.faulty_s = static_cast<std::uint64_t>(r.how.faulty / second);
    if (r.faulty_s < 1 || r.faulty_s > 3600) return "--faulty: want 1 to 3600";
    if (r.jobs < 1 || r.jobs > 1024) return "--jobs: want 1 to 1024";
    if (!r.time_text.empty() && !parse_time(r.time_text, r.time_limit))
        return "--time-limit " + r.time_text + ": want a time such as 90s";
    if (!r.shard_text.empty()) {
        const auto slash = r.shard_text.find('/');
        const bool numbers = slash != std::string::npos && parse_into(r.shard_text.substr(0, slash), r.shard) &&
                             parse_into(r.shard_text.substr(slash + 1), r.shards);
        if (!numbers || r.shard >= r.shards) return "--shard " + r.shard_text + ": want i/n, with i from 0 to n-1";
    }
    if (!r.kinds_text.empty() && !parse_kinds(r.kinds_text, r.trace.kinds))
        return "--trace-kinds " + r.kinds_text + ": contains an unknown event kind";
    if (r.trace.events_max < 1 || r.trace.events_max > number_max)
        return "--trace-events: want 1 to " + std::to_string(number_max);
    if (r.shrink_runs < 1 || r.shrink_runs > number_max)
        return "--shrink-runs: want 1 to " + std::to_string(number_max);
    if (r.every_seed && r.scenario_file.empty() && r.more_files.empty())
        return "--every-seed needs --scenario or --scenarios";
    for (const std::string& path : {r.save_file, r.trace.file})
        if (!path.empty() && !can_be_written(path)) return path + ": cannot be written";
    if (!r.save_file.empty() && !r.shrink && r.is_many()) return "--save works with a single run, or with --shrink";
    r.how.faults = !r.no_faults;
    return {};
}

void add_drawing_options(CLI::App& app, run_request& r) {
    app.add_option("--nodes", r.how.nodes, "number of nodes, 1 to 9 (default: 3; --swarm varies it)");
    app.add_option("--faulty", r.faulty_text, "virtual time with edits and faults (default: 20s)");
    app.add_flag("--no-faults", r.no_faults, "inject no faults");
    app.add_flag("--members", r.how.members, "change the members in every run (default: in one swarm run in three)");
    app.add_flag("--budgets", r.how.budgets, "limit the spares in every run (default: in every other swarm run)");
    app.add_flag("--swarm", r.how.swarm, "draw every option at random, and allow every kind of fault");
}

}  // namespace lockstep::sim::commands
