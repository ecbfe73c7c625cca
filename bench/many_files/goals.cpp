#include "goals.hpp"

#include <algorithm>

namespace bench {
namespace {

constexpr std::size_t memory_files_min = 200'000;  ///< with fewer, the program itself outweighs them
constexpr std::size_t growth_from_files = 100'000;

double seconds_per_file(const many_files_result& r) { return r.scan.per_file_us(r.scan.seconds + r.live.seconds); }
double cpu_per_file(const many_files_result& r) { return r.scan.per_file_us(r.scan.cpu_seconds + r.live.cpu_seconds); }

}  // namespace

std::vector<goal> goals_of(const std::vector<many_files_result>& sizes) {
    const many_files_result& r = sizes.back();
    const auto per_file = [&](const std::array<std::uint64_t, 3>& bytes) {
        return static_cast<double>(std::ranges::max(bytes)) / static_cast<double>(2 * r.files);
    };
    const auto from = std::ranges::find(sizes, growth_from_files / 2, &many_files_result::files);
    const bool has_growth = from != sizes.end() && from->files < r.files;
    const auto growth = [&](auto cost) { return has_growth ? cost(r) / cost(*from) : 0; };

    const std::string for_memory = 2 * r.files >= memory_files_min ? "" : "--files 100000 or more";
    const std::string for_rest = r.rest.has_full_scan ? "" : "--whole-rest";
    const std::string for_growth = has_growth ? "" : "--files 50000 and a larger size";
    const double peak = std::max(per_file(r.live.peak_bytes), per_file(r.rest.peak_bytes));
    return {
        {"rest_bytes", "bytes a file at rest, after the copy", per_file(r.copied_resident_bytes), 700, for_memory},
        {"restarted_bytes", "bytes a file at rest, after the restart", per_file(r.resident_bytes), 700, for_memory},
        {"peak_bytes", "bytes a file at the peak", peak, 1000, for_memory},
        {"restart_seconds", "seconds for a restart", r.restart.seconds, 30, ""},
        {"edit_ratio", "one edit, against one among ten files", r.edit.p50_us / r.edit_among_ten.p50_us, 1.2, ""},
        {"rest_core_percent", "% of a core at rest", r.rest.core_percent, 1, for_rest},
        {"rest_files_written", "files written at rest", static_cast<double>(r.rest.files_written), 0, for_rest},
        {"time_growth", "time for a file, against 100,000 files", growth(seconds_per_file), 4.0 / 3, for_growth},
        {"cpu_growth", "processor time for a file, against 100,000 files", growth(cpu_per_file), 4.0 / 3, for_growth}};
}

}  // namespace bench
