// Measures how fast a count of bytes has grown lately. Does no I/O.
#pragma once

#include <lockstep/base/time.hpp>

#include <chrono>
#include <cstdint>
#include <vector>

namespace lockstep::detail {

class recent_rate {
public:
    static constexpr duration window = std::chrono::seconds(20);

    void add(std::uint64_t bytes, time_point now) {
        std::erase_if(samples_, [&](const sample& old) { return now - old.at > window || old.bytes > bytes; });
        // The step from 0 includes the bytes that were there before.
        if (bytes != 0) samples_.push_back({now, bytes});
    }

    /// In bytes a second. 0 if it is unknown, or if nothing moves.
    std::uint64_t rate() const {
        if (samples_.empty()) return 0;
        const auto ms = (samples_.back().at - samples_.front().at) / std::chrono::milliseconds(1);
        return ms <= 0 ? 0 : (samples_.back().bytes - samples_.front().bytes) * 1000 / static_cast<std::uint64_t>(ms);
    }

private:
    struct sample {
        time_point at;
        std::uint64_t bytes = 0;
    };

    std::vector<sample> samples_;
};

}  // namespace lockstep::detail
