// Records a run's hash after each block of events, to find the block in which two runs diverge. Memory use is bounded
// for runs of any length. Each hash covers all earlier events, so all hashes after a divergence differ.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace lockstep::sim {

/// The event numbers in (after, upto]. The first event of a run has number 1.
struct event_range {
    std::uint64_t after = 0;
    std::uint64_t upto = 0;
    bool has(std::uint64_t number) const noexcept { return number > after && number <= upto; }
    friend bool operator==(const event_range&, const event_range&) = default;
};

class block_hashes {
public:
    /// Records the run's hash after the next event.
    void add(std::uint64_t hash) {
        last_ = hash;
        if (++events_ % block_ != 0) return;
        hashes_.push_back(hash);
        if (hashes_.size() < blocks_max) return;
        // Double the block size by keeping every second hash.
        for (std::size_t i = 0; i < hashes_.size() / 2; ++i) hashes_[i] = hashes_[2 * i + 1];
        hashes_.resize(hashes_.size() / 2);
        block_ *= 2;
    }

    std::uint64_t events() const noexcept { return events_; }

    /// Returns the block in which the two runs diverge, or nullopt if they are identical.
    static std::optional<event_range> first_difference(const block_hashes& a, const block_hashes& b) {
        if (a.events_ == b.events_ && a.last_ == b.last_) return std::nullopt;
        const std::uint64_t block = std::max(a.block_, b.block_);
        const std::uint64_t known = std::min(a.events_, b.events_) / block;
        // Binary search: the hashes are equal up to some block and differ after it.
        std::uint64_t alike = 0, differ = known + 1;
        while (alike + 1 < differ) {
            const std::uint64_t middle = alike + (differ - alike) / 2;
            if (a.after(middle * block) == b.after(middle * block)) alike = middle;
            else differ = middle;
        }
        return event_range{alike * block, differ * block};
    }

    static constexpr std::size_t blocks_max = 4096;  ///< limit on stored hashes; must be even

private:
    std::uint64_t after(std::uint64_t events) const { return hashes_[static_cast<std::size_t>(events / block_) - 1]; }

    std::uint64_t block_ = 1;
    std::uint64_t events_ = 0;
    std::uint64_t last_ = 0;
    std::vector<std::uint64_t> hashes_;
};

}  // namespace lockstep::sim
