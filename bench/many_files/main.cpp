// many_files: measures three nodes with growing numbers of small files. The phases are the first scan, creating as many
// files again, a restart, a rest, and single edits. The time per file reveals costs that grow faster than linearly.
#include "goals.hpp"
#include "run.hpp"

#include <bench/replication_latency/child.hpp>
#include <bench/replication_latency/files.hpp>
#include <bench/replication_latency/work_directory.hpp>
#include <lockstep/version.hpp>

#include <CLI/CLI.hpp>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace bench {
namespace {

constexpr const char* program_name = "many_files";

int complain(const std::string& text, int code) {
    std::fprintf(stderr, "%s: %s\n", program_name, text.c_str());
    return code;
}

struct arguments {
    std::vector<std::size_t> files{1000, 10'000, 50'000, 100'000};
    int edits = 20;
    bool whole_rest = false;
    bool json = false;
    std::string state_directory;
    std::string directory = std::filesystem::temp_directory_path().string();
};

double mib(std::uint64_t bytes) { return static_cast<double>(bytes) / (1 << 20); }

template <class Array>
double most_mib(const Array& bytes) {
    return mib(*std::max_element(bytes.begin(), bytes.end()));
}

void print_head() {
    std::printf("%8s | %-32s | %-32s | %-32s | %-19s | %-20s\n", "", "first scan", "created live", "restart",
                "one edit", "bytes at the end");
    std::printf("%8s |", "files");
    for (int step = 0; step < 3; ++step) std::printf(" %8s %7s %7s %7s |", "time", "a file", "of CPU", "peak");
    std::printf(" %8s %10s | %6s %6s %6s\n", "p50", "max", "log", "chunks", "tree");
}

void print_row(const many_files_result& r) {
    std::printf("%8zu |", r.files);
    for (const auto* step : {&r.scan, &r.live, &r.restart})
        std::printf(" %6.2f s %4.0f us %4.0f us %5.0f M |", step->seconds, step->per_file_us(step->seconds),
                    step->per_file_us(step->cpu_seconds), most_mib(step->peak_bytes));
    std::printf(" %5.1f ms %7.1f ms | %4.0f M %4.0f M %4.0f M\n", r.edit.p50_us / 1e3, r.edit.max_us / 1e3,
                mib(r.log_bytes), mib(r.chunk_bytes), mib(r.tree_bytes));
    std::printf("%8s   at rest for %.0f s: %.0f M after the copy, %.0f M after the restart, "
                "%.2f %% of a core, %llu files written\n",
                "", r.rest.seconds, most_mib(r.copied_resident_bytes), most_mib(r.resident_bytes), r.rest.core_percent,
                static_cast<unsigned long long>(r.rest.files_written));
    if (r.rest.has_full_scan)
        std::printf("%8s   that share includes a full scan of %.1f s for each default pause\n", "",
                    r.rest.scan_cpu_seconds);
    else std::printf("%8s   that share includes no full scan: see --whole-rest\n", "");
    if (r.terms > 1) std::printf("%8s   the copy took %llu terms\n", "", static_cast<unsigned long long>(r.terms));
    if (r.restart_read != 0)
        std::printf("%8s   at the restart, a node reread %llu unchanged files\n", "",
                    static_cast<unsigned long long>(r.restart_read));
    std::fflush(stdout);
}

void print_figures(const std::vector<goal>& goals, const summary& among_ten, std::size_t files) {
    std::printf("\none edit among ten files, p50: %.2f ms\n", among_ten.p50_us / 1e3);
    std::printf("\n%-50s %9s\n", (std::to_string(files) + " files").c_str(), "measured");
    for (const goal& g : goals) {
        if (g.needs.empty()) std::printf("%-50s %9.2f\n", g.what.c_str(), g.measured);
        else std::printf("%-50s not measured: needs %s\n", g.what.c_str(), g.needs.c_str());
    }
}

boost::json::object to_object(const std::vector<goal>& goals) {
    boost::json::object all;
    for (const goal& g : goals) {
        const auto measured = g.needs.empty() ? boost::json::value(g.measured) : boost::json::value();
        all[g.key] = {{"measured", measured}, {"limit", g.limit}, {"met", g.is_met()}};
    }
    return all;
}

boost::json::object to_object(const many_files_result& r) {
    const auto list = [](const std::array<std::uint64_t, 3>& bytes) {
        return boost::json::array{bytes[0], bytes[1], bytes[2]};
    };
    const auto step = [&](const many_files_result::step& s) {
        return boost::json::object{{"seconds", s.seconds},
                                   {"per_file_us", s.per_file_us(s.seconds)},
                                   {"cpu_per_file_us", s.per_file_us(s.cpu_seconds)},
                                   {"peak_bytes", list(s.peak_bytes)}};
    };
    auto restart = step(r.restart);
    restart["files_read"] = r.restart_read;
    return {{"files", r.files},
            {"bytes", r.bytes},
            {"scan", step(r.scan)},
            {"live", step(r.live)},
            {"restart", std::move(restart)},
            {"edit", boost::json::object{{"samples", r.edit.count},
                                         {"p50_us", r.edit.p50_us},
                                         {"p99_us", r.edit.p99_us},
                                         {"max_us", r.edit.max_us}}},
            {"rest", boost::json::object{{"seconds", r.rest.seconds},
                                         {"scan_cpu_seconds", r.rest.scan_cpu_seconds},
                                         {"core_percent", r.rest.core_percent},
                                         {"files_written", r.rest.files_written},
                                         {"peak_bytes", list(r.rest.peak_bytes)}}},
            {"copied_resident_bytes", list(r.copied_resident_bytes)},
            {"resident_bytes", list(r.resident_bytes)},
            {"terms", r.terms},
            {"log_bytes", r.log_bytes},
            {"chunk_bytes", r.chunk_bytes},
            {"tree_bytes", r.tree_bytes}};
}

int run(const arguments& given) {
    for (const auto files : given.files)
        if (files == 0 || files > 10'000'000)
            return complain("--files " + std::to_string(files) + ": want 1 to 10000000", 2);
    if (given.edits < 1) return complain("--edits " + std::to_string(given.edits) + ": want at least 1", 2);
    if (!std::filesystem::is_directory(given.directory))
        return complain("--directory " + given.directory + ": no such directory", 2);
    if (!given.state_directory.empty() && !std::filesystem::is_directory(given.state_directory))
        return complain("--state-directory " + given.state_directory + ": no such directory", 2);
    catch_interrupts();
    const work_directory work(given.directory);
    std::optional<work_directory> states;
    if (!given.state_directory.empty()) states.emplace(given.state_directory);
    const many_files_options options{given.edits, given.whole_rest, work.path() / "files",
                                     states ? states->path() / "states" : std::filesystem::path()};
    std::vector<many_files_result> results;
    if (!given.json) print_head();
    for (const auto files : given.files) {
        results.push_back(measure_many_files(files, options));
        if (!given.json) print_row(results.back());
    }
    const summary& among_ten = results.back().edit_among_ten;
    const std::vector<goal> goals = goals_of(results);
    if (!given.json) {
        print_figures(goals, among_ten, 2 * results.back().files);
        return 0;
    }
    boost::json::array sizes;
    for (const many_files_result& r : results) sizes.push_back(to_object(r));
    const boost::json::object all{{"program", program_name},
                                  {"format", 1},
                                  {"version", LOCKSTEP_VERSION},
                                  {"sizes", std::move(sizes)},
                                  {"edit_among_ten_p50_us", among_ten.p50_us},
                                  {"goals", to_object(goals)}};
    std::printf("%s\n", boost::json::serialize(all).c_str());
    return 0;
}

int main(int argc, char** argv) {
    // The benchmark starts its nodes by running itself with: --node file ARGUMENTS...
    if (argc > 2 && std::string(argv[1]) == "--node" && std::string(argv[2]) == "file")
        return run_file_node({argv + 3, argv + argc});
    arguments given;
    CLI::App app{"Measures many small files on three nodes: first scan, live creation, restart, rest, one edit.",
                 program_name};
    app.add_option("--files", given.files, "file counts to measure, such as 1000,10000")->delimiter(',');
    app.add_option("--edits", given.edits, "number of single-file edits to measure at the end");
    app.add_flag("--json", given.json, "print JSON, as described in bench/README.md");
    app.add_option("--directory", given.directory, "directory for the nodes' files, on the disk to be measured");
    app.add_option("--state-directory", given.state_directory, "directory for the nodes' state, if not the same");
    app.add_flag("--whole-rest", given.whole_rest, "rest for three minutes, and measure a full scan");
    try {
        app.parse(argc, argv);
    } catch (const CLI::CallForHelp& help) {
        return app.exit(help);
    } catch (const CLI::ParseError& error) {
        std::string text = error.what();
        for (auto& c : text) c = c == '\n' ? ' ' : c;
        return complain(text, 2);
    }
    return run(given);
}

}  // namespace
}  // namespace bench

int main(int argc, char** argv) {
    try {
        return bench::main(argc, argv);
    } catch (const std::exception& error) {
        std::fprintf(stderr, "many_files: %s\n", error.what());
        return 1;
    }
}
