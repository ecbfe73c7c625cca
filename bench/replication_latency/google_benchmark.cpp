#include "google_benchmark.hpp"

#include <benchmark/benchmark.h>

#include <utility>

namespace bench::google_benchmark {
namespace {

void record(benchmark::State& state, const case_result& result) {
    if (!result.measured()) {
        state.SkipWithError((result.outcome + ": " + result.why).c_str());
        return;
    }
    state.SetIterationTime(result.times.p50_us / 1e6);
    state.counters["p50_us"] = result.times.p50_us;
    state.counters["p99_us"] = result.times.p99_us;
    state.counters["max_us"] = result.times.max_us;
    state.counters["floor_us"] = result.floor.total_us();
    state.counters["per_second"] = result.per_second;
    state.counters["samples"] = static_cast<double>(result.times.count);
}

/// Replaces the library's answer to an invalid value, which is to print its help and exit with status 0.
[[noreturn]] void refuse_value() { throw usage_error("an option of Google Benchmark has an invalid value"); }

}  // namespace

void add(const std::string& name, std::function<case_result()> measure) {
    auto repetition = [measure = std::move(measure)](benchmark::State& state) {
        while (state.KeepRunning()) record(state, measure());
    };
    // Samples overlap and are timed in other processes, so one iteration takes all samples of a case.
    benchmark::RegisterBenchmark(name.c_str(), std::move(repetition))
        ->Iterations(1)
        ->UseManualTime()
        ->Unit(benchmark::kMicrosecond);
}

void run(std::vector<char*> options) {
    static char program[] = "replication_latency";  // the library keeps the pointer
    options.insert(options.begin(), program);
    int count = static_cast<int>(options.size());
    benchmark::Initialize(&count, options.data(), refuse_value);
    if (count > 1) throw usage_error(std::string(options[1]) + ": not a valid option of Google Benchmark");
    const std::size_t matched = benchmark::RunSpecifiedBenchmarks();
    benchmark::Shutdown();
    if (matched == 0) throw usage_error("no benchmark matches; --benchmark_list_tests prints their names");
}

}  // namespace bench::google_benchmark
