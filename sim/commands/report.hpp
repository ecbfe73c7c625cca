// The results of runs as text for people and as JSON for programs.
#pragma once

#include <sim/core/simulation.hpp>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace lockstep::sim::commands {

struct totals {
    std::uint64_t wanted = 0;  ///< how many runs were asked for
    std::uint64_t runs = 0;
    std::map<exit_class, std::uint64_t> failed;
    run_result sum;  ///< each counter, summed over all runs

    /// The run that took the most processor time.
    struct {
        std::uint64_t seed = 0;
        duration time{};
    } slowest;

    void add(std::uint64_t seed, const run_result& r);
    std::uint64_t failures() const;
    /// The highest exit code of any run.
    int worst() const;
    /// Probes that no run reached.
    std::vector<probe> not_reached() const;
};

/// The kind of a failure, the checker that found it, and its message.
std::string text_of(const failure& f);
std::string trace_hash_of(const run_result& r);
/// Such as "1 node" or "2 nodes".
std::string with_count(std::uint64_t count, const std::string& noun, const char* plural_ending = "s");
/// One indented line: the injected crashes and partitions, the elections, the installed snapshots, and the edits or
/// operations. A crash loop counts as one crash, and each cut between two sides as one partition.
std::string summary_of(const run_result& r);
/// How a run ended, and below that its length, the hash of its trace and its summary.
std::string lines_of(std::uint64_t seed, const run_result& r);
/// How many runs failed, and below that how much was simulated and the summary of all runs.
std::string lines_of(const totals& all, double seconds);
/// The first of those lines, without its end, and the others.
std::string verdict_of(const totals& all);
std::string sums_of(const totals& all, double seconds);
/// All counts.
std::string details_of(const totals& all, double seconds);
/// For each checker, the number of runs in which it judged something.
std::string judgements_of(const totals& all);
/// How often each probe was reached, the rarest first. If one was not, it names a scenario that reaches it.
std::string probes_of(const totals& all);

/// The JSON object for one run or for the totals, without a trailing newline.
std::string json_of(const scenario& s, const run_result& r, const std::string& command);
std::string json_of(const totals& all, double seconds);

}  // namespace lockstep::sim::commands
