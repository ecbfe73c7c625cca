// Views of bytes, and immutable bytes with shared ownership.
#pragma once

#include <lockstep/base/assert.hpp>

#include <cstddef>
#include <cstring>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep {

using byte_view = std::span<const std::byte>;
using byte_buffer = std::vector<std::byte>;

inline byte_view as_bytes(std::string_view text) noexcept {
    return {reinterpret_cast<const std::byte*>(text.data()), text.size()};
}
inline std::string_view as_text(byte_view bytes) noexcept {
    return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}
inline bool equal(byte_view a, byte_view b) noexcept {
    return a.size() == b.size() && (a.empty() || std::memcmp(a.data(), b.data(), a.size()) == 0);
}
/// Whether all bytes are zero. Compares each byte with the next.
inline bool is_zero(byte_view bytes) noexcept {
    return bytes.empty() ||
           (bytes.front() == std::byte{0} && std::memcmp(bytes.data(), bytes.data() + 1, bytes.size() - 1) == 0);
}

namespace detail {
/// Two lower-case hexadecimal digits for each byte.
inline std::string hex_text(byte_view bytes) {
    static constexpr char digits[] = "0123456789abcdef";
    std::string text;
    for (const std::byte b : bytes) text += {digits[std::to_underlying(b) >> 4], digits[std::to_underlying(b) & 15]};
    return text;
}
}  // namespace detail

/// Immutable bytes with shared ownership. Copying or slicing only changes a reference count. Thread safety: different
/// objects can be used in different threads, even if they share bytes.
class shared_bytes {
public:
    shared_bytes() = default;
    /// Takes ownership of the buffer without copying it.
    explicit shared_bytes(byte_buffer buffer) {
        auto owner = std::make_shared<const byte_buffer>(std::move(buffer));
        view_ = byte_view(*owner);
        owner_ = std::move(owner);
    }
    static shared_bytes copy_of(byte_view bytes) { return joined(bytes, {}); }
    static shared_bytes copy_of(std::string_view text) { return copy_of(as_bytes(text)); }
    /// A copy of `head`, followed by `rest`.
    static shared_bytes joined(byte_view head, byte_view rest) {
        shared_bytes whole;
        fill(fill(whole.allocate(head.size() + rest.size()), head), rest);
        return whole;
    }
    /// Returns `size` new bytes that are not initialised, and the place to write them. Write them before any use.
    static std::pair<shared_bytes, std::span<std::byte>> for_overwrite(std::size_t size) {
        shared_bytes fresh;
        const std::span<std::byte> room = fresh.allocate(size);
        return {std::move(fresh), room};
    }

    byte_view view() const noexcept { return view_; }
    const std::byte* data() const noexcept { return view_.data(); }
    std::size_t size() const noexcept { return view_.size(); }
    bool empty() const noexcept { return view_.empty(); }

    /// Returns the bytes [offset, offset + count), which share ownership. Precondition: the range is within size().
    shared_bytes slice(std::size_t offset, std::size_t count) const {
        LOCKSTEP_ASSERT(offset <= size() && count <= size() - offset);
        shared_bytes part;
        part.owner_ = owner_;
        part.view_ = view_.subspan(offset, count);
        return part;
    }

    friend bool operator==(const shared_bytes& a, const shared_bytes& b) noexcept { return equal(a.view_, b.view_); }

private:
    friend class byte_arena;

    /// Replaces the bytes with `size` new ones, and returns them to be filled.
    std::span<std::byte> allocate(std::size_t size) {
        if (size == 0) return {};
        auto block = std::make_shared_for_overwrite<std::byte[]>(size);
        const std::span room(block.get(), size);
        owner_ = std::move(block);
        view_ = room;
        return room;
    }
    /// Returns the room that is left.
    static std::span<std::byte> fill(std::span<std::byte> room, byte_view bytes) noexcept {
        if (!bytes.empty()) std::memcpy(room.data(), bytes.data(), bytes.size());
        return room.subspan(bytes.size());
    }

    std::shared_ptr<const void> owner_;
    byte_view view_;
};

}  // namespace lockstep
