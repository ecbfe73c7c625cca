// The bounded queue of frames for one peer and channel. It remembers that it refused a frame, so that the sender can be
// told when there is room again. No I/O.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/bytes.hpp>

#include <algorithm>
#include <cstddef>
#include <deque>
#include <utility>

namespace lockstep::framing {

class send_queue {
public:
    send_queue(std::size_t bytes_max, std::size_t frames_max) : bytes_max_(bytes_max), frames_max_(frames_max) {}

    /// Returns false if there is no room. An empty queue accepts a frame of any size, so bytes() is at most the limit
    /// or the size of one frame.
    bool push(shared_bytes frame) {
        const bool fits = bytes_ == 0 || (bytes_ <= bytes_max_ && frame.size() <= bytes_max_ - bytes_);
        if (!fits || frames_.size() >= frames_max_) {
            refused_ = true;
            return false;
        }
        bytes_ += frame.size();
        frames_.push_back(std::move(frame));
        return true;
    }

    bool empty() const noexcept { return frames_.empty(); }
    /// Size of all frames that are queued or being written.
    std::size_t bytes() const noexcept { return bytes_; }
    /// The part of bytes() that pop() has not returned yet.
    std::size_t waiting_bytes() const noexcept { return bytes_ - writing_; }
    /// Precondition: not empty().
    const shared_bytes& front() const { return frames_.front(); }

    /// Removes the next frame. It still counts in bytes() until written(). Precondition: not empty().
    shared_bytes pop() {
        LOCKSTEP_ASSERT(!frames_.empty());
        shared_bytes next = std::move(frames_.front());
        frames_.pop_front();
        writing_ += next.size();
        return next;
    }
    /// Records that all frames returned by pop() have been written.
    void written() { bytes_ -= std::exchange(writing_, 0); }

    /// Removes all frames, and returns how many were still queued. take_drained() still reports an earlier refusal.
    std::size_t clear() {
        bytes_ = writing_ = 0;
        return std::exchange(frames_, {}).size();
    }

    /// Whether to tell the sender that there is room again: a frame was refused, and the queue is at most half full.
    /// Returns true only once, until another frame is refused.
    bool take_drained() {
        if (!refused_ || bytes_ > bytes_max_ / 2 || frames_.size() > frames_max_ / 2) return false;
        refused_ = false;
        return true;
    }

    /// Asserts that bytes() is right, and that the limits hold. Linear in the number of frames.
    void check_invariants() const {
        std::size_t queued = 0, largest = writing_;
        for (const shared_bytes& frame : frames_) {
            queued += frame.size();
            largest = std::max(largest, frame.size());
        }
        LOCKSTEP_ASSERT(bytes_ == queued + writing_);
        LOCKSTEP_ASSERT(bytes_ <= std::max(bytes_max_, largest) && frames_.size() <= frames_max_);
    }

private:
    std::size_t bytes_max_;
    std::size_t frames_max_;
    std::deque<shared_bytes> frames_;
    std::size_t bytes_ = 0;
    std::size_t writing_ = 0;  ///< part of bytes_ that is being written
    bool refused_ = false;
};

}  // namespace lockstep::framing
