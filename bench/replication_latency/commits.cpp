#include "commits.hpp"

#include "commit_cluster.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace bench {

std::vector<commit_case> commit_cases() {
    return {{"commit/1", 1},  {"commit/16", 16},    {"commit/64", 64},    {"commit/256", 256},
            {"cluster/1", 1}, {"cluster/256", 256}, {"gatherer/256", 256}};
}

std::vector<case_result> measure_commits(const std::vector<commit_case>& cases, clock::duration time, int floor_times,
                                         const std::filesystem::path& directory, floor_probe& probe) {
    std::vector<case_result> results;
    std::map<std::string, commit_cluster> by_role;
    for (const auto& wanted : cases) {
        const std::string role = wanted.name.substr(0, wanted.name.find('/'));
        commit_cluster& cluster = by_role.try_emplace(role, role, directory / role).first->second;
        case_result r;
        r.name = wanted.name;
        r.in_flight = wanted.in_flight;
        r.bytes_each = entry_bytes;
        floor_samples floor;
        probe.durable_message(floor, wanted.in_flight * entry_bytes, floor_times);
        const auto said = cluster.run(wanted.in_flight, time);
        probe.durable_message(floor, wanted.in_flight * entry_bytes, floor_times);
        r.outcome = case_result::measured_text;
        r.times = {said.at("samples").to_number<std::size_t>(), said.at("p50_us").to_number<double>(),
                   said.at("p99_us").to_number<double>(), said.at("max_us").to_number<double>()};
        r.per_second = said.at("per_second").to_number<double>();
        r.bytes_per_second = r.per_second * static_cast<double>(entry_bytes);
        r.floor = floor.medians();
        results.push_back(std::move(r));
    }
    return results;
}

tls_cost measure_tls_commit(std::string name, std::size_t turns, clock::duration time,
                            const std::filesystem::path& directory) {
    commit_cluster cluster("commit", directory);
    return in_turns(std::move(name), turns, [&](bool encrypted) {
        cluster.relink(encrypted);
        const double cpu_before = cluster.cpu_us();
        const auto said = cluster.run(1, time);
        const double commits = said.at("per_second").to_number<double>() * microseconds(time) / 1e6;
        return effort{said.at("p50_us").to_number<double>(), (cluster.cpu_us() - cpu_before) / std::max(commits, 1.0)};
    });
}

}  // namespace bench
