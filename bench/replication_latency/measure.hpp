// Types for measurements: time samples, their summaries, floors, and the results of cases.
#pragma once

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace bench {

using clock = std::chrono::steady_clock;

/// A fatal error with a one-line message for the user.
struct failure : std::runtime_error {
    using std::runtime_error::runtime_error;
};
/// A failure caused by the command line.
struct usage_error : failure {
    using failure::failure;
};
/// Throws `failure` for a failed system call, with the text of errno.
[[noreturn]] inline void fail(const std::string& what) { throw failure(what + ": " + std::strerror(errno)); }

inline double microseconds(clock::duration d) { return std::chrono::duration<double, std::micro>(d).count(); }

/// Times in microseconds.
class samples {
public:
    void add(double us) {
        values_.push_back(us);
        sorted_ = false;
    }
    std::size_t count() const noexcept { return values_.size(); }
    const std::vector<double>& values() const noexcept { return values_; }
    double sum() const {
        double all = 0;
        for (const double v : values_) all += v;
        return all;
    }
    /// Uses the nearest rank: p99 of 100 samples is the second largest. Returns 0 without samples.
    double percentile(double p) {
        if (values_.empty()) return 0;
        if (!sorted_) std::sort(values_.begin(), values_.end());
        sorted_ = true;
        const auto rank = static_cast<std::size_t>(std::ceil(p / 100 * static_cast<double>(values_.size())));
        return values_[std::clamp<std::size_t>(rank, 1, values_.size()) - 1];
    }

private:
    std::vector<double> values_;
    bool sorted_ = false;
};

/// With fewer samples, a p99 would rest on less than five of them.
inline constexpr std::size_t p99_samples_min = 500;

struct summary {
    std::size_t count = 0;
    double p50_us = 0;
    double p99_us = 0;
    double max_us = 0;
    bool has_p99() const noexcept { return count >= p99_samples_min; }
};

inline summary summarise(samples& s) { return {s.count(), s.percentile(50), s.percentile(99), s.percentile(100)}; }

/// The median time of each bare operation that durable replication requires.
struct floor_times {
    double fdatasync_us = 0;
    double round_trip_us = 0;
    double renames_us = 0;  ///< files only: write, fsync and rename, three times
    double total_us() const noexcept { return fdatasync_us + round_trip_us + renames_us; }
};

struct case_result {
    std::string name;           ///< the name that --only accepts
    std::size_t in_flight = 0;  ///< commits only
    std::size_t files = 0;      ///< files per sample; file cases only
    std::size_t bytes_each = 0;
    std::string outcome;  ///< "measured", or why there are no times
    std::string why;      ///< the node's reason for skipping a file, or the missing path
    summary times;
    std::vector<double> each_us;  ///< all samples; file cases only
    double per_second = 0;        ///< commits or files per second
    double bytes_per_second = 0;
    floor_times floor;

    bool measured() const { return outcome == measured_text; }
    /// The median latency divided by the floor, or 0 if nothing was measured.
    double ratio() const { return measured() && floor.total_us() > 0 ? times.p50_us / floor.total_us() : 0; }

    static constexpr const char* measured_text = "measured";
    static constexpr const char* not_yet_text = "not replicated yet";
};

/// What one commit or one file took.
struct effort {
    double us = 0;
    double cpu_us = 0;  ///< processor time of all nodes together
};

/// One case, measured with clear and with encrypted links in turns.
struct tls_cost {
    std::string name;  ///< the name that --only accepts
    std::size_t turns = 0;
    effort clear;  ///< the medians of its turns
    effort tls;
    double percent() const { return 100 * (tls.us / clear.us - 1); }
    double cpu_percent() const { return 100 * (tls.cpu_us / clear.cpu_us - 1); }
};

/// The time for the turns of one case. Without SHA instructions, a turn with large files takes most of a minute.
inline constexpr auto turns_time_max = std::chrono::seconds(120);

/// Calls `sample(encrypted)`, which returns an effort, up to `turns_max` times for each kind of link. The kinds take
/// turns in going first, so that a drift of the machine's speed affects both alike. A further turn begins only if the
/// average turn still fits into `turns_time_max`.
template <class Sample>
tls_cost in_turns(std::string name, std::size_t turns_max, Sample sample) {
    struct efforts {
        samples us, cpu_us;
        effort median() { return {us.percentile(50), cpu_us.percentile(50)}; }
    } clear, tls;
    const auto began = clock::now();
    std::size_t turns = 0;
    while (turns < turns_max) {
        for (const bool encrypted : {turns % 2 == 0, turns % 2 != 0}) {
            const effort took = sample(encrypted);
            efforts& all = encrypted ? tls : clear;
            all.us.add(took.us);
            all.cpu_us.add(took.cpu_us);
        }
        ++turns;
        const auto spent = clock::now() - began;
        if (spent + spent / static_cast<clock::rep>(turns) > turns_time_max) break;
    }
    return {std::move(name), turns, clear.median(), tls.median()};
}

struct expectation {
    std::string what;
    std::string unit;
    double limit = 0;
    bool at_least = false;           ///< if false, the value must be below `limit`
    std::optional<double> measured;  ///< none: the case was not run, or has no times
    bool met() const { return measured && (at_least ? *measured >= limit : *measured < limit); }
};

struct report {
    bool quick = false;
    std::string directory;
    std::string file_system;
    std::string kernel;
    std::size_t cores = 0;
    std::vector<case_result> commits;
    std::vector<case_result> files;
    std::vector<tls_cost> tls;
    std::vector<expectation> states;        ///< the figures of the cases "state/..."
    std::vector<expectation> expectations;  ///< of the other cases; only the JSON has them
};

}  // namespace bench
