// Runs cases as benchmarks of Google Benchmark, which then selects, repeats and prints them.
#pragma once

#include "measure.hpp"

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace bench::google_benchmark {

inline bool is_option(std::string_view argument) { return argument.starts_with("--benchmark_"); }

/// Registers a benchmark that calls `measure` once in each repetition. Its time is the median latency.
void add(const std::string& name, std::function<case_result()> measure);

/// Runs the registered benchmarks. Throws `usage_error` if an option is invalid, or if the filter matches nothing.
void run(std::vector<char*> options);

}  // namespace bench::google_benchmark
