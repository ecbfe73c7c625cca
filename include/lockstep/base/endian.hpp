// Little-endian integers in byte buffers. All formats of this library use them.
#pragma once

#include <lockstep/base/bytes.hpp>

#include <array>
#include <bit>
#include <concepts>
#include <cstdint>
#include <cstring>

namespace lockstep {

template <std::unsigned_integral T>
void store_le(std::byte* to, T value) noexcept {
    if constexpr (std::endian::native == std::endian::little) std::memcpy(to, &value, sizeof value);
    else
        for (std::size_t i = 0; i < sizeof(T); ++i) to[i] = static_cast<std::byte>(value >> (8 * i));
}

template <std::unsigned_integral T>
T load_le(const std::byte* from) noexcept {
    T value = 0;
    if constexpr (std::endian::native == std::endian::little) std::memcpy(&value, from, sizeof value);
    else
        for (std::size_t i = 0; i < sizeof(T); ++i)
            value = static_cast<T>(value | (static_cast<T>(from[i]) << (8 * i)));
    return value;
}

template <std::unsigned_integral T>
void append_le(byte_buffer& to, T value) {
    std::byte bytes[sizeof(T)];
    store_le(bytes, value);
    to.insert(to.end(), bytes, bytes + sizeof(T));
}

/// The numbers, one after the other.
template <std::unsigned_integral... T>
auto bytes_le(T... values) noexcept {
    std::array<std::byte, (sizeof(T) + ...)> bytes;
    std::byte* to = bytes.data();
    ((store_le(to, values), to += sizeof values), ...);
    return bytes;
}

}  // namespace lockstep
