#include "goals.hpp"

#include <algorithm>

namespace bench {
namespace {

constexpr std::size_t goal_files_min = 200'000;
constexpr std::size_t growth_from_files = 100'000;

double seconds_per_file(const many_files_result& r) { return r.per_file_us(r.scan.seconds + r.live.seconds); }
double cpu_per_file(const many_files_result& r) { return r.per_file_us(r.scan.cpu_seconds + r.live.cpu_seconds); }

}  // namespace

std::vector<goal> goals_of(const std::vector<many_files_result>& sizes, const summary& among_ten) {
    const many_files_result& r = sizes.back();
    if (2 * r.files < goal_files_min) return {};
    const auto per_file = [&](const std::array<std::uint64_t, 3>& bytes) {
        return static_cast<double>(std::ranges::max(bytes)) / static_cast<double>(2 * r.files);
    };
    std::vector<goal> goals{
        {"rest_bytes", "bytes a file at rest, after the copy", per_file(r.copied_resident_bytes), 700},
        {"restarted_bytes", "bytes a file at rest, after the restart", per_file(r.resident_bytes), 700},
        {"peak_bytes", "bytes a file at the peak", std::max(per_file(r.live.peak_bytes), per_file(r.rest.peak_bytes)),
         1000},
        {"restart_seconds", "seconds for a restart", r.restart.seconds, 30},
        {"edit_ratio", "one edit, against one among ten files", r.edit.p50_us / among_ten.p50_us, 1.2}};
    if (r.rest.has_full_scan) {
        goals.push_back({"rest_core_percent", "% of a core at rest", r.rest.core_percent, 1});
        goals.push_back({"rest_files_written", "files written at rest", static_cast<double>(r.rest.files_written), 0});
    }
    const auto from = std::ranges::find(sizes, growth_from_files / 2, &many_files_result::files);
    if (from == sizes.end()) return goals;
    goals.push_back({"time_growth", "time for a file, against 100,000 files",
                     seconds_per_file(r) / seconds_per_file(*from), 4.0 / 3});
    goals.push_back({"cpu_growth", "processor time for a file, against 100,000 files",
                     cpu_per_file(r) / cpu_per_file(*from), 4.0 / 3});
    return goals;
}

}  // namespace bench
