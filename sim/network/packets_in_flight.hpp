// The packets of one direction of a connection that are on a slow link. They arrive in the order in which they left.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/time.hpp>

#include <algorithm>
#include <cstddef>
#include <deque>

namespace lockstep::sim {

class packets_in_flight {
public:
    bool empty() const noexcept { return packets_.empty(); }
    std::size_t bytes() const noexcept { return bytes_; }
    /// Precondition: not empty().
    time_point next_arrival() const { return packets_.front().arrival; }

    /// A packet that would overtake another arrives with it.
    void add(std::size_t bytes, time_point arrival) {
        packets_.push_back({bytes, empty() ? arrival : std::max(arrival, packets_.back().arrival)});
        bytes_ += bytes;
    }
    std::size_t bytes_arrived(time_point now) const {
        std::size_t arrived = 0;
        for (auto p = packets_.begin(); p != packets_.end() && p->arrival <= now; ++p) arrived += p->bytes;
        return arrived;
    }
    /// Removes the oldest bytes.
    void take(std::size_t bytes) {
        LOCKSTEP_ASSERT(bytes <= bytes_);
        bytes_ -= bytes;
        for (; !empty() && packets_.front().bytes <= bytes; packets_.pop_front()) bytes -= packets_.front().bytes;
        if (bytes != 0) packets_.front().bytes -= bytes;
    }

private:
    struct packet {
        std::size_t bytes;
        time_point arrival;
    };
    std::deque<packet> packets_;
    std::size_t bytes_ = 0;
};

}  // namespace lockstep::sim
