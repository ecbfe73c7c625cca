// slow_links: measures how much of a slow or long link three nodes use for a copy, and prints a Markdown table.
#include "link_run.hpp"

#include <bench/replication_latency/child.hpp>
#include <bench/replication_latency/files.hpp>

#include <CLI/CLI.hpp>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <filesystem>
#include <future>
#include <string>
#include <thread>
#include <vector>

namespace bench {
namespace {

constexpr const char* program_name = "slow_links";

int complain(std::string text, int code) {
    std::ranges::replace(text, '\n', ' ');
    std::fprintf(stderr, "%s: %s\n", program_name, text.c_str());
    return code;
}

struct arguments {
    std::vector<unsigned> rates{1, 10, 100};
    std::vector<unsigned> round_trips{20, 300, 1200};
    copy_plan plan;
    unsigned jobs = 1;
    std::string directory = std::filesystem::temp_directory_path().string();
};

void print_head(const copy_plan& plan) {
    std::string rule = "|---:|---:|---:|---:|";
    std::printf("| rate | round trip |");
    for (const std::size_t kilobytes : plan.file_kilobytes) {
        if (kilobytes == 0) std::printf(" one file: use | sent |");
        else std::printf(" %zu KB: use | sent |", kilobytes);
        rule += "---:|---:|";
    }
    std::printf(" elections | small edit, round trips |\n%s\n", rule.c_str());
    std::fflush(stdout);
}

void print_row(link_shape shape, const link_result& r) {
    std::printf("| %.0f Mbit/s | %lld ms |", shape.megabits_per_second,
                static_cast<long long>(shape.round_trip.count()));
    unsigned long long elections = 0;
    for (const copy_result& copy : r.copies) {
        if (copy.share) std::printf(" %.0f %% |", 100 * *copy.share);
        else std::printf(" did not arrive |");
        std::printf(" %.2f |", copy.sent_per_payload);
        elections += copy.new_terms;
    }
    std::printf(" %llu | %.1f |\n", elections, r.edit_round_trips);
    std::fflush(stdout);
}

/// Calls the tasks in their order, on several threads. The destructor waits for those that have begun.
class link_jobs {
public:
    link_jobs(std::vector<std::packaged_task<link_result()>> tasks, unsigned threads) : tasks_(std::move(tasks)) {
        for (unsigned i = 0; i < threads; ++i)
            threads_.emplace_back([this] {
                for (std::size_t task = next_++; task < tasks_.size(); task = next_++) tasks_[task]();
            });
    }
    ~link_jobs() { next_ = tasks_.size(); }
    link_jobs(const link_jobs&) = delete;
    link_jobs& operator=(const link_jobs&) = delete;

private:
    std::vector<std::packaged_task<link_result()>> tasks_;
    std::atomic<std::size_t> next_ = 0;
    std::vector<std::jthread> threads_;
};

int run(const arguments& given) {
    catch_interrupts();
    std::vector<std::packaged_task<link_result()>> tasks;
    std::vector<std::pair<link_shape, std::future<link_result>>> rows;
    for (const unsigned rate : given.rates)
        for (const unsigned round_trip : given.round_trips) {
            const link_shape shape{static_cast<double>(rate), std::chrono::milliseconds(round_trip)};
            tasks.emplace_back([shape, &given] { return measure_link(shape, given.plan, given.directory); });
            rows.emplace_back(shape, tasks.back().get_future());
        }
    print_head(given.plan);
    const link_jobs jobs(std::move(tasks), given.jobs);
    bool all_arrived = true;
    for (auto& [shape, row] : rows) {
        const link_result r = row.get();
        print_row(shape, r);
        for (const copy_result& copy : r.copies) all_arrived = all_arrived && copy.share;
    }
    return all_arrived ? 0 : complain("some files did not arrive in time", 1);
}

int main(int argc, char** argv) {
    // The benchmark starts its nodes by running itself with: --node file ARGUMENTS...
    if (argc > 2 && std::string(argv[1]) == "--node" && std::string(argv[2]) == "file")
        return run_file_node({argv + 3, argv + argc});
    arguments given;
    CLI::App app{"Measures copies and small edits on three nodes with slow or long links.", program_name};
    const auto add_list = [&](const char* name, auto& list, const char* what, int low, int high) {
        app.add_option(name, list, what)->delimiter(',')->check(CLI::Range(low, high))->capture_default_str();
    };
    add_list("--rates", given.rates, "rates of a link in Mbit/s", 1, 1000);
    add_list("--round-trips", given.round_trips, "round trips in ms", 1, 2000);
    add_list("--sizes", given.plan.file_kilobytes, "sizes of the files of each copy in KB; 0: one file", 0, 100'000);
    unsigned seconds = 20;
    app.add_option("--seconds", seconds, "the time that a link needs for one copy")
        ->check(CLI::Range(1, 60))
        ->capture_default_str();
    app.add_flag("--on-follower", given.plan.on_follower, "write the files on a follower instead of the leader");
    app.add_option("--jobs", given.jobs, "links to measure side by side")->check(CLI::Range(1, 16));
    app.add_option("--directory", given.directory, "directory for the nodes' files")->check(CLI::ExistingDirectory);
    try {
        app.parse(argc, argv);
    } catch (const CLI::CallForHelp& help) {
        return app.exit(help);
    } catch (const CLI::ParseError& error) {
        return complain(error.what(), 2);
    }
    given.plan.seconds = seconds;
    return run(given);
}

}  // namespace
}  // namespace bench

int main(int argc, char** argv) {
    try {
        return bench::main(argc, argv);
    } catch (const std::exception& error) {
        return bench::complain(error.what(), 1);
    }
}
