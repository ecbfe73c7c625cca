// The replicated mode of the top directory. Pure. Format: docs/internals/formats/commands.md.
//
// The top has no entry. Its mode is stored as the session number of a node id that no node has, because that number is
// all that a mode needs: a register in the log, the digest and the snapshots, in which a higher value replaces a lower
// one, so that a repeated or late command does nothing. A node of 0.6 keeps it and passes it on unread.
#pragma once

#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <cstdint>
#include <optional>

namespace lockstep::folder {

/// The owner's bits stay on each node, since the node itself needs them.
inline constexpr std::uint32_t top_mode_bits = sticky_bit | 077;
inline constexpr node_id top_mode_holder{~std::uint64_t{0}};

/// The widest mode that allows no more than either.
constexpr std::uint32_t common_mode(std::uint32_t a, std::uint32_t b) noexcept {
    return (a & b) | ((a | b) & sticky_bit);
}

/// Both are within top_mode_bits.
struct top_mode {
    std::uint32_t safe = 0;   ///< holds with any group, and without an ACL
    std::uint32_t whole = 0;  ///< as on the disk; wider than `safe` if a user has chosen the top's group or ACL
    friend bool operator==(const top_mode&, const top_mode&) = default;
};

constexpr top_mode common_mode(const top_mode& a, const top_mode& b) noexcept {
    return {common_mode(a.safe, b.safe), common_mode(a.whole, b.whole)};
}

struct top_version {
    /// Counts the users' changes. 0 is an *offer*: the narrowest mode that a node has had from the start.
    std::uint64_t change = 0;
    top_mode mode{};

    /// Never 0. It is higher for a later change, and within one change for a narrower mode.
    constexpr std::uint64_t number() const noexcept {
        const std::uint32_t closed = (mode.safe & sticky_bit) << 3 | (~mode.safe & 077) << 6 | (~mode.whole & 077);
        return (change + 1) << 16 | closed;
    }
    static constexpr top_version of(std::uint64_t number) noexcept {
        const auto closed = static_cast<std::uint32_t>(number);
        const std::uint32_t sticky = closed >> 3 & sticky_bit;
        return {(number >> 16) - 1, {sticky | (~closed >> 6 & 077), sticky | (~closed & 077)}};
    }
};

/// Nothing until a node has sent a mode.
inline std::optional<top_version> top_of(const tree& t) {
    const auto held = t.session(top_mode_holder);
    return held ? std::optional(top_version::of(held->number)) : std::nullopt;
}

inline command command_for(const top_version& top) {
    command c;
    c.what = operation::open_session;
    c.session = {top_mode_holder, top.number()};
    return c;
}

}  // namespace lockstep::folder
