// Where an archive writes its bytes, and where it reads them. Both work in pieces, so that a large state is never held
// a second time as bytes.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/errc.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/cluster/machine/state_hasher.hpp>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <cstring>
#include <limits>
#include <stdexcept>
#include <utility>

namespace lockstep {

/// Thrown if the bytes do not fit the type that is loaded from them.
struct unfitting_bytes : std::runtime_error {
    using std::runtime_error::runtime_error;
};

/// Thrown through the user's serialize() if the disk fails, or the node stops. It is no std::exception, so that such a
/// function does not catch it by accident.
struct broken_pipe {
    error_code why;
};

/// Set when the node stops, so that long jobs end early.
using stop_flag = std::atomic<bool>;

class stoppable {
public:
    /// From now on, each call throws broken_pipe once `flag` is set. The flag must outlive this object.
    void stop_at(const stop_flag& flag) noexcept { stop_ = &flag; }

protected:
    void check_stop() const {
        if (stop_ != nullptr && stop_->load(std::memory_order_relaxed)) throw broken_pipe{errc::halted};
    }

private:
    const stop_flag* stop_ = nullptr;
};

class byte_sink : public stoppable {
public:
    /// Keeps all bytes.
    byte_sink() = default;
    /// Passes each full piece to `spill`, which may throw broken_pipe. The last piece stays.
    byte_sink(std::size_t piece_bytes, unique_function<void(byte_view)> spill)
        : piece_bytes_(piece_bytes), spill_(std::move(spill)) {}

    /// Keeps no bytes, and gives them to `hasher`. Throws broken_pipe at more than `bytes_max`.
    byte_sink(state_hasher& hasher, std::uint64_t bytes_max)
        : hasher_(&hasher), hashed_max_(bytes_max), unifies_nans_(true) {}

    void write(byte_view bytes) {
        if (hasher_ != nullptr) return hash(bytes);
        for (check_stop(); bytes.size() > piece_bytes_ - held_.size(); check_stop()) {
            const std::size_t room = piece_bytes_ - held_.size();
            held_.append_range(bytes.first(room));
            bytes = bytes.subspan(room);
            spill_(held_);
            spilled_ += held_.size();
            held_.clear();
        }
        held_.append_range(bytes);
    }
    /// The number of bytes written so far.
    std::uint64_t size() const noexcept { return spilled_ + held_.size(); }
    byte_buffer& held() noexcept { return held_; }
    const byte_buffer& held() const noexcept { return held_; }
    state_hasher* hasher() const noexcept { return hasher_; }

    /// Whether an archive writes all NaNs as one pattern. Processors give a new NaN different signs.
    bool unifies_nans() const noexcept { return unifies_nans_; }
    void set_unifies_nans(bool unifies) noexcept { unifies_nans_ = unifies; }

private:
    void hash(byte_view bytes) {
        check_stop();
        spilled_ += bytes.size();
        if (spilled_ > hashed_max_) throw broken_pipe{errc::too_large};
        hasher_->add(bytes);
    }

    state_hasher* hasher_ = nullptr;
    std::uint64_t hashed_max_ = 0;
    std::size_t piece_bytes_ = std::numeric_limits<std::size_t>::max();
    unique_function<void(byte_view)> spill_;
    byte_buffer held_;
    std::uint64_t spilled_ = 0;
    bool unifies_nans_ = false;
};

class byte_source : public stoppable {
public:
    /// The bytes must outlive this object.
    explicit byte_source(byte_view all) noexcept : window_(all) {}
    /// `next` returns the pieces, which add up to `size` bytes. It may throw broken_pipe.
    byte_source(std::uint64_t size, unique_function<shared_bytes()> next) : behind_(size), next_(std::move(next)) {}

    /// Throws unfitting_bytes unless `count` items of `bytes_each` bytes are left.
    void expect(std::uint64_t count, std::size_t bytes_each = 1) const {
        if (count > left() / bytes_each) throw unfitting_bytes("serialize() reads more bytes than were written");
    }
    void read(std::span<std::byte> out) {
        if (out.size() > window_.size()) expect(out.size());
        while (!out.empty()) {
            check_stop();
            if (window_.empty()) refill();
            const std::size_t count = std::min(out.size(), window_.size());
            std::memcpy(out.data(), window_.data(), count);
            window_ = window_.subspan(count);
            out = out.subspan(count);
        }
    }
    std::uint64_t left() const noexcept { return window_.size() + behind_; }

private:
    void refill() {
        piece_ = next_();
        if (piece_.empty() || piece_.size() > behind_) throw broken_pipe{errc::corrupt};
        window_ = piece_.view();
        behind_ -= piece_.size();
    }

    byte_view window_;
    std::uint64_t behind_ = 0;  ///< bytes after the window
    unique_function<shared_bytes()> next_;
    shared_bytes piece_;
};

}  // namespace lockstep
