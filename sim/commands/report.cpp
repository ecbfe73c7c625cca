#include <sim/commands/report.hpp>

#include <sim/commands/commands.hpp>
#include <sim/commands/probe_scenarios.hpp>
#include <sim/commands/version.hpp>
#include <sim/core/features.hpp>
#include <sim/trace/trace_file.hpp>

#include <range/v3/range/conversion.hpp>
#include <range/v3/view/chunk.hpp>
#include <range/v3/view/zip.hpp>

#include <algorithm>
#include <cinttypes>
#include <cstdarg>
#include <cstdio>
#include <sstream>

namespace lockstep::sim::commands {
namespace {

#if defined(__GNUC__)
[[gnu::format(printf, 1, 2)]]
#endif
std::string text(const char* format, ...) {
    char line[1024];
    std::va_list values;
    va_start(values, format);
    std::vsnprintf(line, sizeof line, format, values);
    va_end(values);
    return line;
}

/// Calls f(name, count) for each counter except the probes.
template <class Result, class F>
void for_each_count(Result& r, F f) {
    f("events", r.events);
    f("edits", r.edits);
    f("contents", r.contents);
    f("messages", r.messages);
    f("elections", r.elections);
    f("committed", r.committed);
    f("conflicts", r.conflicts);
    f("compactions", r.compactions);
    f("states_installed", r.installed);
    f("configurations", r.configurations);
    f("stops_for_room", r.stops.stops_for_room);
    f("stops_for_io", r.stops.stops_for_io);
    f("stops_for_damage", r.stops.stops_for_damage);
    f("wiped", r.wiped);
    f("refused_damage", r.refused_damage);
    f("collections", r.collections);
    f("operations", r.operations);
    f("unanswered", r.unanswered);
    f("undecided", r.undecided);
    f("denials_named", r.denials_named);
    f("roots_missed", r.roots_missed);
    f("clocks_off", r.clocks_off);
    f("saves", r.saves);
    f("races", r.races);
    f("barriers", r.barriers);
    f("barriers_late", r.barriers_late);
    f("log_lines", r.log_lines);
    f("logs_open", r.logs_open);
    for (std::size_t k = 0; k < fault_kind_count; ++k) f(fault_grammars[k].name.data(), r.faults[k]);
    for_each_chance(r.chances, f);
}

double seconds_of(duration d) { return static_cast<double>(d.count()) * 1e-9; }

/// Calls f(name, rate) with what a run did per second of processor time.
template <class F>
void for_each_rate(const run_result& r, F f) {
    const double seconds = seconds_of(r.cost.time);
    if (seconds <= 0) return;
    std::uint64_t faults = 0;
    for (const std::uint64_t n : r.faults) faults += n;
    f("virtual_seconds", seconds_of(r.virtual_time) / seconds);
    f("events", static_cast<double>(r.events) / seconds);
    f("messages", static_cast<double>(r.messages) / seconds);
    f("elections", static_cast<double>(r.elections) / seconds);
    f("commits", static_cast<double>(r.committed) / seconds);
    f("faults", static_cast<double>(faults) / seconds);
}

double allocations_an_event(const run_result& r) {
    return r.events == 0 ? 0 : static_cast<double>(r.cost.allocations) / static_cast<double>(r.events);
}

/// The JSON members for CPU time and rates. `a_second` is empty if no time was measured.
std::string speed_json(const run_result& r) {
    std::string out;
    for_each_rate(
        r, [&](const char* name, double rate) { out += text("%s\"%s\":%.1f", out.empty() ? "" : ",", name, rate); });
    return text(",\"cpu_seconds\":%.6f,\"a_second\":{", seconds_of(r.cost.time)) + out +
           text("},\"allocations_an_event\":%.2f", allocations_an_event(r));
}

std::string speed_line(const run_result& r) {
    std::string out;
    for_each_rate(r, [&](const char* name, double rate) {
        if (out.empty()) out = text("per CPU second: %.0f s of virtual time", rate);
        else out += text(", %.0f %s", rate, name);
    });
    if (!out.empty()) out += text("; %.1f allocations per event\n", allocations_an_event(r));
    return out;
}

std::string counts_json(const run_result& r) {
    std::string out;
    for_each_count(r, [&](const char* name, std::uint64_t n) { out += text(",\"%s\":%" PRIu64, name, n); });
    out += ",\"probes\":{";
    for (std::size_t i = 0; i < probe_count; ++i)
        out += text("%s\"%s\":%" PRIu64, i ? "," : "", std::string(probe_names[i]).c_str(), r.probes[i]);
    out += "},\"judged\":{";
    for (const auto& [name, runs] : ranges::views::zip(checker_names, r.judged))
        out += (out.back() == '{' ? "" : ",") + json_text(name) + ":" + std::to_string(runs);
    return out + "}";
}

/// The options of a run, and which kinds of faults and features are on and off.
std::string derived_json(const scenario& s) {
    std::string options, on, off;
    std::istringstream lines(to_text(s));
    for (std::string line; std::getline(lines, line) && !line.starts_with("at ");) {
        const std::size_t name = line.starts_with("set ") ? 4 : 0, blank = line.find(' ', name);
        if (line.starts_with("scenario ") || line.starts_with("seed ") || line.starts_with("expect ") ||
            blank == line.npos)
            continue;
        options += (options.empty() ? "" : ",") + json_text(line.substr(name, blank - name)) + ":" +
                   json_text(line.substr(blank + 1));
    }
    for_each_kind(s, [&](std::string_view name, std::uint64_t value, bool) {
        if (value == 0) off += (off.empty() ? "" : ",") + json_text(name);
        else on += (on.empty() ? "" : ",") + json_text(name) + ":" + std::to_string(value);
    });
    return ",\"options\":{" + options + "},\"on\":{" + on + "},\"off\":[" + off + "]";
}

}  // namespace

void totals::add(std::uint64_t seed, const run_result& r) {
    ++runs;
    if (r.cost.time > slowest.time) slowest = {seed, r.cost.time};
    if (r.outcome.what != exit_class::passed) ++failed[r.outcome.what];
    std::vector<std::uint64_t> more;
    for_each_count(r, [&](const char*, std::uint64_t n) { more.push_back(n); });
    std::size_t i = 0;
    for_each_count(sum, [&](const char*, std::uint64_t& n) { n += more[i++]; });
    for (std::size_t p = 0; p < probe_count; ++p) sum.probes[p] += r.probes[p];
    std::ranges::transform(sum.judged, r.judged, sum.judged.begin(), std::plus());
    sum.virtual_time += r.virtual_time;
    sum.cost.time += r.cost.time;
    sum.cost.allocations += r.cost.allocations;
}

std::uint64_t totals::failures() const {
    std::uint64_t count = 0;
    for (const auto& [what, n] : failed) count += n;
    return count;
}

int totals::worst() const { return failed.empty() ? 0 : static_cast<int>(failed.rbegin()->first); }

std::vector<probe> totals::not_reached() const {
    std::vector<probe> missing;
    for (std::size_t i = 0; i < probe_count; ++i)
        if (sum.probes[i] == 0) missing.push_back(static_cast<probe>(i));
    return missing;
}

std::string text_of(const failure& f) {
    if (f.what == exit_class::passed) return name_of(f.what);
    return std::string(name_of(f.what)) + ": " + named(f);
}

std::string with_count(std::uint64_t count, const std::string& noun, const char* plural_ending) {
    return std::to_string(count) + " " + noun + (count == 1 ? "" : plural_ending);
}

std::string trace_hash_of(const run_result& r) { return text("%016" PRIx64, r.trace_hash); }

std::string summary_of(const run_result& r) {
    std::uint64_t crashes = 0;
    for (const fault_kind kind : {fault_kind::crash, fault_kind::crash_loop, fault_kind::stop_proposing})
        crashes += count_of(r.faults, kind);
    std::string line = "  " + with_count(crashes, "crash", "es") + ", " +
                       with_count(count_of(r.faults, fault_kind::cut), "partition") + ", " +
                       with_count(r.elections, "election") + ", " + with_count(r.installed, "snapshot") + " installed";
    if (r.edits != 0) line += ", " + with_count(r.edits, "edit") + " checked";
    if (r.operations != 0) line += ", " + with_count(r.operations, "operation") + " checked";
    return line + "\n";
}

std::string lines_of(std::uint64_t seed, const run_result& r) {
    const bool has_counts = r.outcome.what != exit_class::crash;  // they are lost with the run's process
    return text("seed %" PRIu64 ": ", seed) + text_of(r.outcome) +
           text("\n  %" PRIu64 " events in %.1f s of virtual time, trace %016" PRIx64 "\n", r.events,
                seconds_of(r.virtual_time), r.trace_hash) +
           (has_counts ? summary_of(r) : "");
}

std::string verdict_of(const totals& all) {
    return text("%" PRIu64 " runs, %" PRIu64 " failed", all.runs, all.failures());
}

std::string sums_of(const totals& all, double seconds) {
    return text("  %" PRIu64 " events in %.0f s of virtual time, %.1f s on this machine\n", all.sum.events,
                seconds_of(all.sum.virtual_time), seconds) +
           summary_of(all.sum);
}

std::string lines_of(const totals& all, double seconds) { return verdict_of(all) + "\n" + sums_of(all, seconds); }

std::string details_of(const totals& all, double seconds) {
    const run_result& s = all.sum;
    // For a single run, counts of 0 are left out.
    const auto counts = [&](auto tell) {
        std::string told;
        tell([&](std::uint64_t n, std::string_view what) {
            if (n != 0 || all.runs != 1)
                told += (told.empty() ? "" : ", ") + std::to_string(n) + " " + std::string(what);
        });
        return (told.empty() ? "none" : told) + "\n";
    };
    std::string out;
    if (seconds > 0)
        out = text("%.0f x real time, %.0f events a second, %.1f runs a second\n", seconds_of(s.virtual_time) / seconds,
                   static_cast<double>(s.events) / seconds, static_cast<double>(all.runs) / seconds);
    out += speed_line(s);
    if (all.runs > 1)
        out += text("the slowest, seed %" PRIu64 ", took %.1f s of CPU time\n", all.slowest.seed,
                    seconds_of(all.slowest.time));
    if (s.operations != 0)
        out +=
            text("%" PRIu64 " operations of clients, %" PRIu64 " never answered, %" PRIu64 " histories not decided\n",
                 s.operations, s.unanswered, s.undecided);
    out += counts([&](auto add) {
        add(s.events, "events"), add(s.edits, "edits"), add(s.contents, "contents closed"),
            add(s.committed, "entries committed");
        add(s.conflicts, "conflicts"), add(s.compactions, "compactions");
        add(s.installed, "snapshots installed"), add(s.collections, "collections");
        add(s.configurations, "configurations");
        add(s.barriers, "barriers passed"), add(s.barriers_late, "barriers not in time");
    });
    out += "faults: " + counts([&](auto add) {
               for (std::size_t k = 0; k < fault_kind_count; ++k) add(s.faults[k], fault_grammars[k].name);
               add(s.denials_named, "denied paths reported"), add(s.roots_missed, "missing roots reported");
           });
    out += "by chance: " + counts([&](auto add) {
               add(s.clocks_off, "clocks skewed from the start"), add(s.races, "edits raced"),
                   add(s.saves, "saves of one file"), add(s.log_lines, "lines written to open logs");
               add(s.logs_open, "logs never closed");
               for_each_chance(s.chances, [&](const char* name, std::uint64_t n) { add(n, name); });
           });
    out += "nodes stopped themselves: " + counts([&](auto add) {
               add(s.stops.stops_for_room, "for a full disk"), add(s.stops.stops_for_io, "for a failed call");
               add(s.stops.stops_for_damage, "for damaged state"), add(s.wiped, "were wiped");
               add(s.refused_damage, "faults skipped to keep enough undamaged disks");
           });
    const auto missing = all.not_reached();
    out += text("probes: %zu of %zu reached: ", probe_count - missing.size(), probe_count);
    for (std::size_t told = 0; const auto& [name, count] : ranges::views::zip(probe_names, s.probes))
        if (count != 0) out += text("%s%s %" PRIu64, told++ ? ", " : "", std::string(name).c_str(), count);
    for (const probe p : all.runs == 1 ? std::vector<probe>{} : missing)
        out += (p == missing.front() ? "; never: " : ", ") + std::string(to_string(p));
    return out + "\n";
}

std::string judgements_of(const totals& all) {
    constexpr std::ptrdiff_t columns = 3;
    std::string out = "Runs in which each checker judged something:\n";
    for (auto&& row : ranges::views::zip(all.sum.judged, checker_names) | ranges::views::chunk(columns)) {
        for (const auto& [runs, name] : row) out += text("%7" PRIu64 " %-24s", runs, std::string(name).c_str());
        out.erase(out.find_last_not_of(' ') + 1) += "\n";
    }
    return out;
}

std::string probes_of(const totals& all) {
    auto counts = ranges::views::zip(all.sum.probes, probe_names) | ranges::to_vector;
    std::ranges::sort(counts);
    std::string out;
    for (const auto& [count, name] : counts) {
        out += text("%12" PRIu64 "  %s", count, std::string(name).c_str());
        const auto known = probe_scenarios.find(name);
        if (count == 0 && known != probe_scenarios.end())
            out += "  (sim/scenarios/" + std::string(known->second) + " reaches it)";
        out += "\n";
    }
    return out;
}

std::string json_of(const scenario& s, const run_result& r, const std::string& command) {
    const bool passed = r.outcome.what == exit_class::passed;
    return text("{\"seed\":%" PRIu64 ",\"commit\":", s.seed) + json_text(version()) +
           ",\"command\":" + json_text(command) + derived_json(s) +
           (passed ? "" : ",\"scenario\":" + json_text(to_text(s))) +
           text(",\"outcome\":\"%s\",\"text\":", name_of(r.outcome.what)) + json_text(r.outcome.text) +
           ",\"checker\":" + json_text(r.outcome.checker) +
           text(",\"trace\":\"%016" PRIx64 "\",\"virtual_seconds\":%.6f", r.trace_hash, seconds_of(r.virtual_time)) +
           speed_json(r) + counts_json(r) + "}";
}

std::string json_of(const totals& all, double seconds) {
    return text("{\"commit\":%s,\"wanted\":%" PRIu64 ",\"runs\":%" PRIu64 ",\"failed\":%" PRIu64
                ",\"seconds\":%.3f,\"virtual_seconds\":%.3f",
                json_text(version()).c_str(), all.wanted, all.runs, all.failures(), seconds,
                seconds_of(all.sum.virtual_time)) +
           text(",\"slowest_seed\":%" PRIu64 ",\"slowest_seconds\":%.3f", all.slowest.seed,
                seconds_of(all.slowest.time)) +
           speed_json(all.sum) + counts_json(all.sum) + "}";
}

}  // namespace lockstep::sim::commands
