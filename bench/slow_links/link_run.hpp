// Measures one kind of link: small edits, and copies of files. Each copy has three new nodes behind a relay.
#pragma once

#include "relay.hpp"

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <vector>

namespace bench {

struct copy_plan {
    std::vector<std::size_t> file_kilobytes{50, 70, 0};  ///< one copy for each size; 0: a single large file
    double seconds = 20;                                 ///< the time that the link needs for the payload of a copy
    bool on_follower = false;                            ///< where the files are written; else on the leader
};

struct copy_result {
    std::optional<double> share;  ///< of the link's capacity that carried payload; none if the files did not arrive
    double sent_per_payload = 0;  ///< bytes on all links, divided by the payload of both receivers
    std::uint64_t new_terms = 0;
};

struct link_result {
    double edit_round_trips = 0;  ///< the median of small edits on a follower
    std::vector<copy_result> copies;
};

/// Keeps its files in a new directory below `directory`. Throws `failure`. Several threads may call it at once.
link_result measure_link(link_shape shape, const copy_plan& plan, const std::filesystem::path& directory);

}  // namespace bench
