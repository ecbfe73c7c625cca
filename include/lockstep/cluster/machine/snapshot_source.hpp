// The bytes of a snapshot that is being saved, as a snapshot_writer pulls them. Used by one background job at a time.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/errc.hpp>

#include <cstddef>
#include <cstdint>

namespace lockstep {

// The first byte of a snapshot.
inline constexpr std::uint8_t unmarked_snapshot_format = 1;
inline constexpr std::uint8_t marked_snapshot_format = 2;
inline constexpr std::uint8_t checkpoint_format = 3;

class snapshot_source {
public:
    snapshot_source() = default;
    snapshot_source(const snapshot_source&) = delete;
    snapshot_source& operator=(const snapshot_source&) = delete;
    virtual ~snapshot_source() = default;

    /// Blocking. After an error, the bytes end early.
    virtual byte_buffer next(std::size_t about) = 0;
    virtual bool done() const noexcept = 0;
    /// Blocking. Call at the end.
    virtual void remove() {}
    error_code error() const noexcept { return error_; }

protected:
    error_code error_;
};

}  // namespace lockstep
