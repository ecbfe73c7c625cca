// Counts, on the caller's side, the requests that a node's process has accepted and not yet answered.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace lockstep::sim {

/// Lives as long as the node's process. Requests still pending at its end are never answered.
class taken {
public:
    void proposed(std::size_t bytes) {
        ++proposals_;
        proposal_bytes_ += bytes;
        largest_ = std::max<std::uint64_t>(largest_, bytes);
    }
    void applied(std::size_t bytes) { --proposals_, proposal_bytes_ -= bytes; }
    void asked() { ++reads_; }
    void answered() { --reads_; }

    std::uint64_t proposals() const noexcept { return proposals_; }
    std::uint64_t proposal_bytes() const noexcept { return proposal_bytes_; }
    std::uint64_t largest_proposal() const noexcept { return largest_; }  ///< so far, in bytes
    std::uint64_t reads() const noexcept { return reads_; }

private:
    std::uint64_t proposals_ = 0;
    std::uint64_t proposal_bytes_ = 0;
    std::uint64_t largest_ = 0;
    std::uint64_t reads_ = 0;
};

}  // namespace lockstep::sim
