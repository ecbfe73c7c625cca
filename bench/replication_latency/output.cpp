#include "output.hpp"

#include <lockstep/version.hpp>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <range/v3/view/concat.hpp>

#include <cstdarg>
#include <cstdio>

namespace bench {
namespace {

[[gnu::format(printf, 1, 2)]] std::string print(const char* format, ...) {
    char text[256];
    va_list values;
    va_start(values, format);
    std::vsnprintf(text, sizeof text, format, values);
    va_end(values);
    return text;
}

std::string count_text(double value) { return print(value < 10 ? "%.2f" : value < 100 ? "%.1f" : "%.0f", value); }

void add_case(std::string& out, const case_result& r) {
    out += print("  %-17s", r.name.c_str());
    if (!r.measured()) {
        out += r.outcome + (r.why.empty() ? "" : ": " + r.why) +
               print(" (floor %s)\n", time_text(r.floor.total_us()).c_str());
        return;
    }
    out += print("%8zu %9s %9s %9s %11s %9s %8.1f\n", r.times.count, time_text(r.times.p50_us).c_str(),
                 r.times.has_p99() ? time_text(r.times.p99_us).c_str() : "-", time_text(r.times.max_us).c_str(),
                 count_text(r.per_second).c_str(), time_text(r.floor.total_us()).c_str(), r.ratio());
}

void add_cases(std::string& out, const char* title, const char* rate, const std::vector<case_result>& cases) {
    if (cases.empty()) return;
    out += std::string(title) + "\n" +
           print("  %-17s%8s %9s %9s %9s %11s %9s %8s\n", "case", "samples", "p50", "p99", "max", rate, "floor",
                 "p50/floor");
    for (const auto& r : cases) add_case(out, r);
    if (std::ranges::any_of(cases, [](const case_result& r) { return !r.times.has_p99(); }))
        out += print("  a p99 needs %zu samples\n", p99_samples_min);
    out += "\n";
}

void add_tls_costs(std::string& out, const std::vector<tls_cost>& costs) {
    if (costs.empty()) return;
    out += "the cost of encryption, with clear and TLS links in turns; CPU is that of all nodes\n" +
           print("  %-17s%8s %9s %9s %9s %11s %9s %9s\n", "case", "turns", "clear", "TLS", "cost", "CPU clear",
                 "CPU TLS", "cost");
    for (const auto& c : costs)
        out += print("  %-17s%8zu %9s %9s %+7.1f %% %11s %9s %+7.1f %%\n", c.name.c_str(), c.turns,
                     time_text(c.clear.us).c_str(), time_text(c.tls.us).c_str(), c.percent(),
                     time_text(c.clear.cpu_us).c_str(), time_text(c.tls.cpu_us).c_str(), c.cpu_percent());
    out += "\n";
}

boost::json::object to_object(const case_result& r) {
    boost::json::object floor{{"fdatasync_us", r.floor.fdatasync_us}, {"round_trip_us", r.floor.round_trip_us}};
    if (r.files > 0) floor["three_renames_us"] = r.floor.renames_us;
    floor["total_us"] = r.floor.total_us();
    boost::json::object out{{"name", r.name}};
    if (r.files > 0) out["files"] = r.files;
    else out["in_flight"] = r.in_flight;
    out["bytes_each"] = r.bytes_each;
    out["outcome"] = r.outcome;
    out["why"] = r.why;
    out["samples"] = r.times.count;
    out["p50_us"] = r.times.p50_us;
    out["p99_us"] = r.times.p99_us;
    out["max_us"] = r.times.max_us;
    out["per_second"] = r.per_second;
    out["bytes_per_second"] = r.bytes_per_second;
    out["floor"] = std::move(floor);
    out["ratio"] = r.ratio();
    return out;
}

}  // namespace

std::string time_text(double us) {
    if (us < 999.5) return print("%.0f us", us);
    if (us < 9995) return print("%.2f ms", us / 1e3);
    if (us < 999500) return print("%.0f ms", us / 1e3);
    return print("%.2f s", us / 1e6);
}

std::string to_table(const report& r) {
    std::string out = print("three nodes as processes on %zu cores, %s, in %s (%s)\n\n", r.cores, r.kernel.c_str(),
                            r.directory.c_str(), r.file_system.c_str());
    add_cases(out,
              "commits of 256-byte entries, from proposing to applied on the leader; only gatherer calls with batches",
              "commits/s", r.commits);
    add_cases(out, "files, from the close of the first to the same bytes on the last node", "files/s", r.files);
    add_tls_costs(out, r.tls);
    if (!r.states.empty()) out += "a large state machine\n";
    for (const auto& e : r.states)
        out += print("  %-44s %10s %s\n", e.what.c_str(), count_text(e.measured.value()).c_str(), e.unit.c_str());
    return out;
}

std::string to_json(const report& r) {
    boost::json::array commits, files, tls, expectations;
    for (const auto& c : r.commits) commits.push_back(to_object(c));
    for (const auto& f : r.files) files.push_back(to_object(f));
    for (const auto& c : r.tls)
        tls.push_back(boost::json::object{{"name", c.name},
                                          {"turns", c.turns},
                                          {"clear_us", c.clear.us},
                                          {"tls_us", c.tls.us},
                                          {"percent", c.percent()},
                                          {"clear_cpu_us", c.clear.cpu_us},
                                          {"tls_cpu_us", c.tls.cpu_us},
                                          {"cpu_percent", c.cpu_percent()}});
    for (const auto& e : ranges::views::concat(r.expectations, r.states))
        expectations.push_back(boost::json::object{
            {"what", e.what},
            {"limit", e.limit},
            {"bound", e.at_least ? "at least" : "under"},
            {"unit", e.unit},
            {"measured", e.measured ? boost::json::value(*e.measured) : boost::json::value(nullptr)},
            {"met", e.met()}});
    return boost::json::serialize(boost::json::object{
        {"program", "replication_latency"},
        {"format", 1},
        {"version", LOCKSTEP_VERSION},
        {"quick", r.quick},
        {"machine", boost::json::object{{"cores", r.cores}, {"kernel", r.kernel}, {"file_system", r.file_system}}},
        {"commits", std::move(commits)},
        {"files", std::move(files)},
        {"tls", std::move(tls)},
        {"expectations", std::move(expectations)}});
}

}  // namespace bench
