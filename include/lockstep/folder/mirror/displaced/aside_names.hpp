// The names below `.lockstep/aside`, where a reader keeps local versions. Version 3 of `a/b` is `a/b.~3~`.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/parse_number.hpp>
#include <lockstep/base/sha256.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace lockstep::sync {

/// A reader keeps the newest versions of each path.
inline constexpr std::size_t aside_versions_max = 5;

struct aside_version {
    std::string stem;
    std::uint64_t number = 0;  ///< from 1; greater for a later version

    std::string name() const { return stem + ".~" + std::to_string(number) + "~"; }
};

/// The inverse of aside_version::name(). Returns nothing for other names.
inline std::optional<aside_version> aside_version_of(std::string_view name) {
    const auto mark = name.rfind(".~");
    if (mark == name.npos || mark == 0) return std::nullopt;
    const std::string_view digits = name.substr(mark + 2, name.find('~', mark + 2) - (mark + 2));
    aside_version version{std::string(name.substr(0, mark)), parse_number<std::uint64_t>(digits).value_or(0)};
    if (version.number == 0 || version.name() != name) return std::nullopt;
    return version;
}

namespace detail {
inline std::string with_hash(std::string_view name) {
    return std::string(name.substr(0, 200)) + "-" + sha256(as_bytes(name)).to_string().substr(0, 16);
}
}  // namespace detail

/// A name that leaves no room for a number is cut, and gets a hash.
inline std::string aside_stem(std::string_view name) {
    constexpr std::size_t stem_bytes_max = 230;
    return name.size() <= stem_bytes_max ? std::string(name) : detail::with_hash(name);
}

/// A directory must not have the name of a version.
inline std::string aside_directory_name(std::string_view name) {
    return aside_version_of(name) ? detail::with_hash(name) : std::string(name);
}

}  // namespace lockstep::sync
