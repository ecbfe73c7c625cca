// replication_latency: measures commit and file latency on three nodes, compared with bare disk and network operations.
#include "child.hpp"
#include "commits.hpp"
#include "files.hpp"
#include "google_benchmark.hpp"
#include "large_state.hpp"
#include "output.hpp"
#include "work_directory.hpp"

#include <CLI/CLI.hpp>
#include <range/v3/view/concat.hpp>

#include <sys/utsname.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <string>
#include <thread>
#include <vector>

namespace bench {
namespace {

struct arguments {
    bool json = false;
    bool quick = false;
    std::string svg;
    std::vector<std::string> only;
    std::vector<char*> google_options;
    std::string directory = std::filesystem::temp_directory_path().string();

    bool uses_google_benchmark() const { return !google_options.empty(); }
};

int complain(const std::string& text, int code) {
    std::fprintf(stderr, "replication_latency: %s\n", text.c_str());
    return code;
}

std::string file_system_name(const std::string& directory) {
    struct statfs about{};
    if (::statfs(directory.c_str(), &about) != 0) return "unknown";
    switch (static_cast<unsigned long>(about.f_type)) {
        case 0xef53: return "ext4";
        case 0x58465342: return "xfs";
        case 0x9123683e: return "btrfs";
        case 0x01021994: return "tmpfs: not durable, so these figures do not represent a disk";
        case 0x794c7630: return "overlayfs";
        default: break;
    }
    char text[32];
    std::snprintf(text, sizeof text, "type 0x%lx", static_cast<unsigned long>(about.f_type));
    return text;
}

template <class Case>
std::vector<Case> chosen(std::vector<Case> cases, const std::string& group, const std::vector<std::string>& only) {
    const auto is_named = [&](const std::string& name) { return std::ranges::find(only, name) != only.end(); };
    if (only.empty() || is_named(group)) return cases;
    std::erase_if(cases, [&](const Case& c) { return !is_named(c.name); });
    return cases;
}

struct tls_case {
    std::string name;
    std::size_t bytes = 0;  ///< of a file; 0 for a commit
    std::size_t turns = 0;  ///< a slow machine makes fewer: see in_turns()
};

std::vector<tls_case> tls_cases(bool quick) {
    if (quick) return {{"tls/commit", 0, 1}, {"tls/1MiB", 1u << 20, 1}};
    return {{"tls/commit", 0, 21}, {"tls/256MiB", 256u << 20, 9}};
}

struct state_case {
    std::string name;
    std::uint64_t bytes = 0;
    std::uint64_t commands = 0;  ///< before a restart; 0 to save a snapshot instead
};

std::vector<state_case> state_cases(bool quick) {
    if (quick) return {{"state/restart", 100'000, 2'000}, {"state/save", 4u << 20}};
    return {{"state/restart", 40'000'000, 2'000'000}, {"state/save", 1u << 30}};
}

struct selection {
    std::vector<commit_case> commits{};
    std::vector<file_case> files{};
    std::vector<tls_case> tls{};
    std::vector<state_case> states{};

    bool has_latencies() const { return !commits.empty() || !files.empty(); }
    bool empty() const { return !has_latencies() && tls.empty() && states.empty(); }
};

selection select_cases(const std::vector<std::string>& only, bool quick) {
    return {chosen(commit_cases(), "commits", only), chosen(file_cases(quick), "files", only),
            chosen(tls_cases(quick), "tls", only), chosen(state_cases(quick), "state", only)};
}

std::string names_of_cases(bool quick) {
    std::string names = "commits, files, tls, state";
    for (const auto& c : commit_cases()) names += ", " + c.name;
    for (const auto& c : file_cases(quick)) names += ", " + c.name;
    for (const auto& c : tls_cases(quick)) names += ", " + c.name;
    for (const auto& c : state_cases(quick)) names += ", " + c.name;
    return names;
}

void expect(report& r, const std::string& what, double limit, const std::string& unit, const std::string& name,
            double (*value)(const case_result&), bool at_least = false) {
    expectation e{what, unit, limit, at_least, std::nullopt};
    for (const auto& c : ranges::views::concat(r.commits, r.files))
        if (c.name == name && c.measured()) e.measured = value(c);
    r.expectations.push_back(std::move(e));
}

void add_expectations(report& r) {
    const auto ratio = [](const case_result& c) { return c.ratio(); };
    const auto seconds = [](const case_result& c) { return c.times.p50_us / 1e6; };
    expect(r, "commit, one in flight: p50", 3, "x floor", "commit/1", ratio);
    expect(
        r, "commits a second, 256 in flight", 20000, "/s", "commit/256",
        [](const case_result& c) { return c.per_second; }, true);
    expect(r, "1 KiB file on the last node: p50", 5, "x floor", "file/1KiB", ratio);
    expect(r, "1,000 files of 4 KiB on the last node: p50", 3, "s", "file/1000x4KiB", seconds);
    expect(r, "256 MiB file on the last node: p50", 5, "s", "file/256MiB", seconds);
    for (const auto& wanted : tls_cases(false)) {
        expectation e{"cost of encryption: " + wanted.name, "%", 15, false, std::nullopt};
        for (const auto& c : r.tls)
            if (c.name == wanted.name) e.measured = c.percent();
        r.expectations.push_back(std::move(e));
    }
}

report empty_report(const arguments& given) {
    report r;
    r.quick = given.quick;
    r.directory = given.directory;
    r.file_system = file_system_name(given.directory);
    r.cores = std::thread::hardware_concurrency();
    utsname about{};
    if (::uname(&about) == 0) r.kernel = std::string(about.sysname) + " " + about.release;
    return r;
}

report measure(const arguments& given, const selection& cases) {
    const auto& [commits, files, tls, states] = cases;
    report r = empty_report(given);
    const work_directory work(given.directory);
    floor_probe probe(work.path() / "floor");
    if (!commits.empty()) {
        const auto time = std::chrono::milliseconds(given.quick ? 200 : 4000);
        r.commits = measure_commits(commits, time, given.quick ? 20 : 300, work.path() / "commits", probe);
    }
    if (!files.empty()) r.files = measure_files(files, work.path() / "files", probe);
    for (const auto& c : tls) {
        const auto time = std::chrono::milliseconds(given.quick ? 100 : 500);
        r.tls.push_back(c.bytes == 0 ? measure_tls_commit(c.name, c.turns, time, work.path() / c.name)
                                     : measure_tls_file(c.name, c.turns, c.bytes, work.path() / c.name));
    }
    if (!given.quick) add_expectations(r);
    for (const auto& c : states) {
        const auto place = work.path() / c.name;
        for (auto& e : c.commands != 0 ? measure_restart(c.commands, c.bytes, place) : measure_saving(c.bytes, place))
            r.states.push_back(std::move(e));
        std::filesystem::remove_all(place);
    }
    return r;
}

/// Each repetition starts new nodes, and adds one result to the report.
report measure_with_google_benchmark(const arguments& given, const selection& cases) {
    report r = empty_report(given);
    for (const auto& c : cases.commits)
        google_benchmark::add(c.name, [&] {
            r.commits.push_back(measure(given, {.commits = {c}}).commits.front());
            return r.commits.back();
        });
    for (const auto& c : cases.files)
        google_benchmark::add(c.name, [&] {
            r.files.push_back(measure(given, {.files = {c}}).files.front());
            return r.files.back();
        });
    google_benchmark::run(given.google_options);
    return r;
}

void validate(const arguments& given) {
    for (const auto& name : given.only) {
        const selection named = select_cases({name}, given.quick);
        if (named.empty()) throw usage_error("--only " + name + ": want one of " + names_of_cases(given.quick));
        if (given.uses_google_benchmark() && !named.has_latencies())
            throw usage_error("--only " + name + ": Google Benchmark runs only commits and files");
    }
    if (given.json && given.uses_google_benchmark())
        throw usage_error("--json: with options of Google Benchmark, use --benchmark_format=json");
    if (!std::filesystem::is_directory(given.directory))
        throw usage_error("--directory " + given.directory + ": no such directory");
}

int run(const arguments& given) {
    validate(given);
    if (!given.svg.empty() && !std::ofstream(given.svg, std::ios::app))  // a run that fails leaves the last plot
        throw usage_error("--svg " + given.svg + ": cannot be written");
    catch_interrupts();
    const selection cases = select_cases(given.only, given.quick);
    const report r =
        given.uses_google_benchmark() ? measure_with_google_benchmark(given, cases) : measure(given, cases);
    if (!given.svg.empty()) {
        std::ofstream svg(given.svg);
        svg << to_svg(r) << std::flush;
        if (!svg) return complain("--svg " + given.svg + ": cannot be written", 1);
    }
    if (!given.uses_google_benchmark()) std::printf("%s\n", (given.json ? to_json(r) : to_table(r)).c_str());
    for (const auto* group : {&r.commits, &r.files})
        for (const auto& c : *group)
            if (!c.measured() && c.outcome != case_result::not_yet_text)
                return complain(c.name + ": " + c.outcome + ": " + c.why, 1);
    return 0;
}

/// Runs a child process. The benchmark starts these by running itself with: --node ROLE ARGUMENTS...
int run_node(std::vector<std::string> given) {
    const std::string role = given.empty() ? "" : given.front();
    if (!given.empty()) given.erase(given.begin());
    if (role == "echo" && given.size() == 1) return run_echo(std::stoi(given.front()));
    if (role == "commit" && given.size() >= 3) return run_commit_node(given);
    if ((role.starts_with("cluster") || role == "gatherer") && given.size() >= 3) return run_cluster_node(role, given);
    if (role == "file" && given.size() >= 3) return run_file_node(given);
    return complain("--node is for internal use", 2);
}

int main(int argc, char** argv) {
    if (argc > 1 && std::string(argv[1]) == "--node") return run_node({argv + 2, argv + argc});
    arguments given;
    CLI::App app{"Measures commit and file latency on three nodes, compared with raw disk and network operations.",
                 "replication_latency"};
    app.add_flag("--json", given.json, "print JSON, as described in bench/README.md");
    app.add_option("--svg", given.svg, "also write an SVG plot to this file");
    app.add_flag("--quick", given.quick, "take fewer and smaller samples: a smoke test, not a measurement");
    app.add_option("--only", given.only, "run only these, with commas: " + names_of_cases(false))->delimiter(',');
    app.add_option("--directory", given.directory, "directory for the nodes' files, on the disk to be measured");
    app.footer("With any option of Google Benchmark, that library runs and prints the cases of commits and files:\n"
               "--benchmark_filter=REGEX, --benchmark_repetitions=N, --benchmark_format=json,\n"
               "--benchmark_out=FILE, --benchmark_list_tests and others.");
    std::vector<char*> own;
    std::partition_copy(argv, argv + argc, std::back_inserter(given.google_options), std::back_inserter(own),
                        google_benchmark::is_option);
    try {
        app.parse(static_cast<int>(own.size()), own.data());
    } catch (const CLI::CallForHelp& help) {
        return app.exit(help);
    } catch (const CLI::ParseError& error) {
        std::string text = error.what();
        for (auto& c : text) c = c == '\n' ? ' ' : c;
        return complain(text, 2);
    }
    std::erase(given.only, "");  // an empty --only selects all cases
    return run(given);
}

}  // namespace
}  // namespace bench

int main(int argc, char** argv) {
    try {
        return bench::main(argc, argv);
    } catch (const bench::usage_error& error) {
        return bench::complain(error.what(), 2);
    } catch (const std::exception& error) {
        return bench::complain(error.what(), 1);
    }
}
