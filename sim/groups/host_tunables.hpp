// The parameters of the workload `groups`.
#pragma once

#include <lockstep/storage/shared_log_options.hpp>
#include <lockstep/transport/group_links_options.hpp>

#include <cstddef>
#include <cstdint>

namespace lockstep::sim {

struct host_tunables {
    std::uint64_t groups = 4;
    std::size_t starts_max = 16;
    std::size_t catch_ups_max = 8;
    std::size_t workers = 4;  ///< in each pool
    bool has_keys = false;
    duration ballast{};  ///< for this long, all members also send bulk frames at the same moments
    storage::shared_log_options log;
    group_links_options links;
};

}  // namespace lockstep::sim
