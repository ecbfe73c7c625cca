#include "large_state.hpp"

#include "commit_cluster.hpp"

#include <string>

namespace bench {
namespace {

constexpr std::chrono::minutes time_max{5};

std::string fill_order(std::size_t in_flight, std::uint64_t commands, std::uint64_t state_bytes,
                       std::size_t bytes_each) {
    return "fill " + std::to_string(in_flight) + " " + std::to_string(commands) + " " +
           std::to_string(state_bytes / bytes_each) + " " + std::to_string(bytes_each);
}

double number(const boost::json::object& result, const char* key) { return result.at(key).to_number<double>(); }

}  // namespace

std::vector<expectation> measure_restart(std::uint64_t commands, std::uint64_t state_bytes,
                                         const std::filesystem::path& directory) {
    commit_cluster cluster("cluster", directory);
    cluster.on_leader(fill_order(256, commands, state_bytes, 256), time_max);
    const auto seen = cluster.on_restarted_follower("look");
    if (number(seen, "commands") < static_cast<double>(commands)) throw failure("a restarted node lacks commands");
    return {{"state/restart: until a linearizable read", "s", 2, false, number(seen, "seconds")},
            {"state/restart: resident memory", "MiB", 150, false, number(seen, "resident_bytes") / (1 << 20)}};
}

std::vector<expectation> measure_saving(std::uint64_t state_bytes, const std::filesystem::path& directory) {
    constexpr std::size_t bytes_each = 256 << 10;
    commit_cluster cluster("cluster", directory);
    const auto filled = cluster.on_leader(fill_order(8, state_bytes / bytes_each, state_bytes, bytes_each), time_max);
    const auto saved = cluster.on_leader("save", time_max);
    return {{"state/save: elections", "", 1, false, number(filled, "elections") + number(saved, "elections")},
            {"state/save: until it is durable", "s", 60, false, number(saved, "seconds")},
            {"state/save: slowest command meanwhile", "s", 10, false, number(saved, "max_us") / 1e6}};
}

}  // namespace bench
