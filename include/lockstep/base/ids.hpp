// The identifiers of the library. Each has its own type, so that a term cannot be passed as an index.
#pragma once

#include <lockstep/base/bytes.hpp>

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>

namespace lockstep {

/// A 64-bit number that does not convert to other types. Zero by default.
template <class Tag>
struct strong_number {
    std::uint64_t value = 0;

    constexpr strong_number() = default;
    constexpr explicit strong_number(std::uint64_t v) noexcept : value(v) {}

    friend constexpr auto operator<=>(strong_number, strong_number) = default;
    constexpr strong_number& operator++() noexcept {
        ++value;
        return *this;
    }
    constexpr strong_number& operator--() noexcept {
        --value;
        return *this;
    }
    friend constexpr strong_number operator+(strong_number a, std::uint64_t n) noexcept {
        return strong_number(a.value + n);
    }
    friend constexpr strong_number operator-(strong_number a, std::uint64_t n) noexcept {
        return strong_number(a.value - n);
    }
    /// The distance from `b` to `a`. Precondition: a >= b.
    friend constexpr std::uint64_t operator-(strong_number a, strong_number b) noexcept { return a.value - b.value; }
};

/// For cereal archives.
template <class Archive, class Tag>
void serialize(Archive& ar, strong_number<Tag>& n) {
    ar(n.value);
}

/// A Raft term. 0 means before the first election.
using term = strong_number<struct term_tag>;
/// An index in the log. The first entry has index 1; 0 means before the log.
using log_index = strong_number<struct log_index_tag>;
/// The index and term of a log entry. Together they identify the whole log up to this entry. Zero means before the log.
struct log_position {
    log_index index;
    lockstep::term term;
    friend bool operator==(const log_position&, const log_position&) = default;
};

/// A member of a cluster. 0 is not a valid node and means "none".
using node_id = strong_number<struct node_id_tag>;
/// A Raft group. Several groups can share a process and its transport. The folder of a node is group 1.
using group_id = strong_number<struct group_id_tag>;

inline constexpr node_id no_node{};

/// A random 128-bit identifier. Zero means "none".
template <class Tag>
struct strong_uuid {
    std::array<std::uint8_t, 16> bytes{};
    friend constexpr auto operator<=>(const strong_uuid&, const strong_uuid&) = default;
    constexpr bool empty() const noexcept { return *this == strong_uuid{}; }
    /// Returns 32 lower-case hexadecimal digits.
    std::string to_string() const { return detail::hex_text(std::as_bytes(std::span(bytes))); }
    /// Creates an id from two random numbers.
    static strong_uuid from(std::uint64_t hi, std::uint64_t lo) noexcept {
        strong_uuid id;
        for (std::size_t i = 0; i < 8; ++i) {
            id.bytes[i] = static_cast<std::uint8_t>(hi >> (8 * i));
            id.bytes[8 + i] = static_cast<std::uint8_t>(lo >> (8 * i));
        }
        return id;
    }
};

/// Identifies a state directory. It is chosen when the directory is created, so a wiped node gets a new one.
using disk_id = strong_uuid<struct disk_id_tag>;
/// Identifies a cluster. The node that founds the cluster chooses it.
using cluster_id = strong_uuid<struct cluster_id_tag>;

/// One run of a node as a source of commands. `number` is durable and increases with each start.
struct session_id {
    node_id node;
    std::uint64_t number = 0;
    friend constexpr auto operator<=>(const session_id&, const session_id&) = default;
};

/// Identifies a file, directory or symlink for its whole life, across renames: the session and sequence number of the
/// command that created it. Zero is the root directory.
struct entry_id {
    session_id session;
    std::uint64_t sequence = 0;
    friend constexpr auto operator<=>(const entry_id&, const entry_id&) = default;
};

inline constexpr entry_id root_entry{};

}  // namespace lockstep
