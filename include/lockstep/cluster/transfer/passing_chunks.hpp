// The last chunks that this node has received for partial downloads. Those files serve no peer until they are complete,
// so a relay (content/relay_wait.hpp) passes their chunks on from memory. The caller passes in the time.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/content/chunk.hpp>

#include <chrono>
#include <cstddef>
#include <deque>
#include <map>

namespace lockstep::detail {

class passing_chunks {
public:
    static constexpr std::size_t bytes_max = 8 << 20;
    static constexpr duration kept_for = std::chrono::seconds(3);  ///< after the last add()

    void add(const content_hash& hash, const shared_bytes& bytes, time_point now) {
        kept_until_ = now + kept_for;
        if (!chunks_.try_emplace(hash, bytes).second) return;
        order_.push_back(hash);
        bytes_ += bytes.size();
        for (; bytes_ > bytes_max; order_.pop_front()) bytes_ -= chunks_.extract(order_.front()).mapped().size();
    }
    /// Empty if the chunk is not here.
    shared_bytes find(const content_hash& hash) const {
        const auto at = chunks_.find(hash);
        return at == chunks_.end() ? shared_bytes() : at->second;
    }

    void clear() { *this = {}; }
    void turn(time_point now) {
        if (kept_until_ <= now) clear();
    }
    time_point deadline() const noexcept { return kept_until_; }

private:
    std::map<content_hash, shared_bytes> chunks_;
    std::deque<content_hash> order_;  ///< the oldest comes first
    std::size_t bytes_ = 0;
    time_point kept_until_ = never;
};

}  // namespace lockstep::detail
