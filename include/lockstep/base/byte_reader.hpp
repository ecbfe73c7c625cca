// Reads and writes little-endian fields. Reading never goes beyond the end of the data.
#pragma once

#include <lockstep/base/endian.hpp>

#include <cstdint>
#include <string>
#include <string_view>

namespace lockstep {

/// After a read beyond the end, failed() returns true and all reads return zero or empty values.
class byte_reader {
public:
    explicit byte_reader(byte_view bytes) noexcept : rest_(bytes) {}

    template <std::unsigned_integral T>
    T number() noexcept {
        if (failed_ || rest_.size() < sizeof(T)) {
            fail();
            return T{};
        }
        const T value = load_le<T>(rest_.data());
        rest_ = rest_.subspan(sizeof(T));
        return value;
    }
    std::int64_t signed_number() noexcept { return static_cast<std::int64_t>(number<std::uint64_t>()); }

    byte_view bytes(std::size_t count) noexcept {
        if (failed_ || rest_.size() < count) {
            fail();
            return byte_view{};
        }
        const byte_view out = rest_.first(count);
        rest_ = rest_.subspan(count);
        return out;
    }
    /// Reads a 32-bit length and that many bytes.
    std::string text() {
        const auto count = number<std::uint32_t>();
        return std::string(as_text(bytes(count)));
    }

    void fail() noexcept {
        failed_ = true;
        rest_ = {};
    }
    std::size_t left() const noexcept { return rest_.size(); }
    bool failed() const noexcept { return failed_; }
    /// Whether everything was read without an error.
    bool finished() const noexcept { return !failed_ && rest_.empty(); }

private:
    byte_view rest_;
    bool failed_ = false;
};

inline void append_bytes(byte_buffer& to, byte_view bytes) { to.append_range(bytes); }

inline void append_text(byte_buffer& to, std::string_view text) {
    append_le(to, static_cast<std::uint32_t>(text.size()));
    append_bytes(to, as_bytes(text));
}

}  // namespace lockstep
