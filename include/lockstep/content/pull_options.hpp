// Limits and intervals for fetching chunks from other nodes.
#pragma once

#include <lockstep/base/time.hpp>

#include <chrono>
#include <cstddef>

namespace lockstep::content {

/// These are upper limits. Below them, the requests follow the link to each peer (content/peer_window.hpp).
struct pull_options {
    std::size_t query_bytes_max = 1 << 20;  ///< total size of the chunks in a query; a larger chunk is requested alone
    std::size_t query_chunks_max = 64;
    std::size_t queries_per_peer = 8;  ///< unanswered queries per peer; half of what chunk_server serves
    /// How long a peer may send nothing of its answers before others are asked. It grows for peers that need longer.
    duration answer_within = std::chrono::seconds(10);
    /// Delay before a peer that lacked a chunk is asked for it again. The delay doubles with each miss, up to 8
    /// times this value.
    duration ask_again_after = std::chrono::milliseconds(500);
};

}  // namespace lockstep::content
