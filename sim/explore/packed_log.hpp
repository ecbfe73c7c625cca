// A short log packed into two words, with four bits for each entry's term and four for its command. An exploration
// compares such logs in every state.
#pragma once

#include <cstdint>
#include <string>

namespace lockstep::sim::explore {

struct packed_log {
    static constexpr std::uint64_t size_max = 16;
    /// The "commands" of configuration entries. Those of clients are below them.
    static constexpr std::uint64_t joint_configuration = 14, final_configuration = 15;

    std::uint64_t terms = 0;
    std::uint64_t commands = 0;  ///< 0: a leader's empty entry
    std::uint64_t size = 0;

    /// Precondition: size < size_max, and `term` and `command` are below 16.
    void append(std::uint64_t term, std::uint64_t command) noexcept {
        terms |= term << (4 * size);
        commands |= command << (4 * size);
        ++size;
    }
    /// Indexes start at 1. Returns 0 for an index outside the log.
    std::uint64_t term_at(std::uint64_t index) const noexcept {
        return index == 0 || index > size ? 0 : (terms >> (4 * (index - 1))) & 15;
    }
    std::uint64_t command_at(std::uint64_t index) const noexcept {
        return index == 0 || index > size ? 0 : (commands >> (4 * (index - 1))) & 15;
    }
    friend bool operator==(const packed_log&, const packed_log&) = default;
};

/// The low bits that belong to the first `entries`.
inline std::uint64_t mask_of(std::uint64_t entries) noexcept {
    return entries >= packed_log::size_max ? ~std::uint64_t{0} : (std::uint64_t{1} << (4 * entries)) - 1;
}

/// Whether both logs have at least `entries` entries, with equal terms up to that index.
inline bool same_terms(const packed_log& a, const packed_log& b, std::uint64_t entries) noexcept {
    return a.size >= entries && b.size >= entries && ((a.terms ^ b.terms) & mask_of(entries)) == 0;
}
inline bool same_entries(const packed_log& a, const packed_log& b, std::uint64_t entries) noexcept {
    return same_terms(a, b, entries) && ((a.commands ^ b.commands) & mask_of(entries)) == 0;
}

/// The index of the first configuration entry, or 0 if there is none.
inline std::uint64_t first_configuration(const packed_log& log) noexcept {
    for (std::uint64_t i = 1; i <= log.size; ++i)
        if (log.command_at(i) >= packed_log::joint_configuration) return i;
    return 0;
}

/// "1 1:a 2 2:joint 2:final": terms, the commands as letters, and configurations.
inline std::string text_of(const packed_log& log) {
    std::string text;
    for (std::uint64_t i = 1; i <= log.size; ++i) {
        if (i > 1) text += ' ';
        text += std::to_string(log.term_at(i));
        const std::uint64_t command = log.command_at(i);
        if (command == packed_log::joint_configuration) text += ":joint";
        else if (command == packed_log::final_configuration) text += ":final";
        else if (command != 0) text += std::string(":") + static_cast<char>('a' + command - 1);
    }
    return text;
}

}  // namespace lockstep::sim::explore
