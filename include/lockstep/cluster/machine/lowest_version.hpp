// Finds out in which versions a command or an answer can be written without the loss of a field.
#pragma once

#include <lockstep/cluster/machine/archives.hpp>

#include <cstdint>
#include <optional>
#include <utility>

namespace lockstep::archives {

template <class T>
shared_bytes to_bytes(const T& value, std::uint32_t version) {
    byte_sink bytes;
    write_value(bytes, value, version);
    return shared_bytes(std::move(bytes.held()));
}

template <class T>
void rewrite(const shared_bytes& bytes, std::uint32_t version, byte_sink& to) {
    auto value = T();
    read_value(bytes, value, version);
    write_value(to, value, version);
}

/// Loads a `T` of version `from`, and writes it in version `to`.
template <class T>
shared_bytes rewritten(const shared_bytes& bytes, std::uint32_t from, std::uint32_t to) {
    auto value = T();
    read_value(bytes, value, from);
    return to_bytes(value, to);
}

/// The `T` in `bytes`, which have version `from`, in version `to`. Returns nothing if that changes the value.
template <class T>
std::optional<shared_bytes> without_loss(const shared_bytes& bytes, std::uint32_t from, std::uint32_t to) {
    try {
        shared_bytes older = rewritten<T>(bytes, from, to);
        const shared_bytes back = rewritten<T>(older, to, from);
        // Each load may reorder an unordered container, so the second comparison is with as many loads.
        if (back == bytes || back == rewritten<T>(rewritten<T>(bytes, from, from), from, from)) return older;
        return std::nullopt;
    } catch (...) {
        return std::nullopt;  // serialize() refuses that version
    }
}

/// The lowest version up to `newest` that keeps all of `value`. Bisects, since a version may be as large as a date.
template <class T>
std::uint32_t lowest_version(const T& value, std::uint32_t newest) {
    if (newest <= 1) return 1;
    const shared_bytes whole = to_bytes(value, newest);
    std::uint32_t loses = 0, keeps = newest;
    for (std::uint32_t tried = 1; tried != loses; tried = loses + (keeps - loses) / 2) {
        if (without_loss<T>(whole, newest, tried)) keeps = tried;
        else loses = tried;
    }
    return keeps;
}

}  // namespace lockstep::archives
