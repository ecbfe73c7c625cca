// The users and groups of simulated machines. Inodes store numbers that mean the same on all machines, so checkers can
// compare them. A node sees the numbers of its own machine instead, as through an idmapped mount.
#pragma once

#include <lockstep/base/file_metadata.hpp>
#include <lockstep/base/result.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace lockstep::sim {

/// Both a user and a group.
struct known_account {
    std::uint32_t number;
    std::string_view word;  ///< its name, if it has one
};
inline constexpr std::uint32_t first_named_account = 1001, named_accounts = 3;
inline constexpr std::uint32_t refused_account = 1002, late_account = 1003, nameless_account = 4000;
/// What a node that runs as root writes in place of a missing account.
inline constexpr std::uint32_t stand_in_account = 65533;
inline constexpr known_account known_accounts[] = {{0, "root"},
                                                   {first_named_account, "ann"},
                                                   {refused_account, "bob"},
                                                   {late_account, "cy"},
                                                   {nameless_account, "4000"}};

inline std::optional<std::uint32_t> account_called(std::string_view word) {
    const auto found = std::ranges::find(known_accounts, word, &known_account::word);
    return found == std::end(known_accounts) ? std::nullopt : std::optional(found->number);
}
inline std::string word_for_account(std::uint32_t number) {
    const auto found = std::ranges::find(known_accounts, number, &known_account::number);
    return found == std::end(known_accounts) ? std::to_string(number) : std::string(found->word);
}

/// The accounts of one machine, and what its disk refuses.
struct machine_accounts {
    std::uint32_t shift = 0;  ///< rotates the numbers of the named accounts, so that a number alone leads to a stranger
    bool lacks_account = false;    ///< `late_account` does not exist yet, and some look-ups fail
    bool refuses_account = false;  ///< no owner or ACL may have `refused_account`
    bool refuses_xattrs = false;
    bool is_slow = false;   ///< the look-ups of `late_account` hang from time to time
    bool are_told = false;  ///< each file_status has its `accounts`
    std::uint64_t lookups = 0;
    std::uint64_t slow_lookups = 0;

    std::uint32_t local(std::uint32_t stored_number) const noexcept { return rotated(stored_number, shift); }
    std::uint32_t stored(std::uint32_t local_number) const noexcept {
        return rotated(local_number, named_accounts - shift % named_accounts);
    }

    result<system_account> find(const std::string& name) {
        constexpr std::uint64_t fails_every = 23;
        if (lacks_account && ++lookups % fails_every == 0) return make_error_code(errc::lookup_failed);
        const std::uint32_t number = account_called(name).value_or(nameless_account);
        if (number == nameless_account || (lacks_account && number == late_account))
            return make_error_code(errc::unknown_account);
        return system_account{local(number), name};
    }

    /// Like find(), for a node. A hang begins with the first look-up, and lasts for a few. Only `late_account` is ever
    /// left without its name, or the checkers could not tell whom a bare number means.
    result<system_account> find_soon(const system_account& key) {
        const std::string name = key.name.empty() ? word_for_account(stored(key.number)) : key.name;
        const bool is_named = key.number - first_named_account < named_accounts;
        if (key.name.empty() && is_named && stored(key.number) != late_account) return system_account{key.number, name};
        constexpr std::uint64_t pending = 5, failing = 3, answered = 9;
        if (!is_slow || account_called(name) != late_account) return find(name);
        const std::uint64_t phase = slow_lookups++ % (pending + failing + answered);
        if (phase >= pending + failing) return find(name);
        return make_error_code(phase < pending ? errc::lookup_pending : errc::lookup_failed);
    }

private:
    static std::uint32_t rotated(std::uint32_t number, std::uint32_t by) noexcept {
        const std::uint32_t place = number - first_named_account;
        return place < named_accounts ? first_named_account + (place + by) % named_accounts : number;
    }
};

}  // namespace lockstep::sim
