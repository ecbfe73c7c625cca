// The invitations that a node has given, and their form as text. They exist only in the inviter's memory, so a stolen
// disk admits nobody. No I/O.
#pragma once

#include <lockstep/base/hmac.hpp>
#include <lockstep/base/keys.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/cluster/codec/member_messages.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep {

struct invitation {
    std::string address;  ///< of the inviter
    key_hash inviter;
    invitation_secret secret;
    friend bool operator==(const invitation&, const invitation&) = default;
};

namespace detail {
inline constexpr std::string_view base32_digits = "abcdefghijklmnopqrstuvwxyz234567";
inline constexpr std::size_t invitation_digits = 52;
}  // namespace detail

/// "host:port/" and 52 digits of base32: the hash of the inviter's key, then the secret.
inline std::string to_text(const invitation& i) {
    std::string text = i.address + "/";
    unsigned bits = 0;
    unsigned count = 0;
    for (const auto* part : {&i.inviter.bytes, &i.secret.bytes})
        for (const std::uint8_t byte : *part) {
            bits = bits << 8 | byte;
            for (count += 8; count >= 5; count -= 5) text += detail::base32_digits[bits >> (count - 5) & 31];
        }
    return text + detail::base32_digits[bits << (5 - count) & 31];
}

/// The reverse of to_text(). Capital letters are accepted.
inline std::optional<invitation> parse_invitation(std::string_view text) {
    const std::size_t slash = text.rfind('/');
    if (slash == 0 || slash > raft::address_bytes_max || text.size() - slash - 1 != detail::invitation_digits)
        return std::nullopt;
    invitation i{std::string(text.substr(0, slash)), {}, {}};
    unsigned bits = 0;
    unsigned count = 0;
    std::size_t filled = 0;
    for (const char c : text.substr(slash + 1)) {
        const std::size_t digit =
            detail::base32_digits.find(c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c);
        if (digit == std::string_view::npos) return std::nullopt;
        bits = bits << 5 | static_cast<unsigned>(digit);
        count += 5;
        if (count < 8) continue;
        count -= 8;
        auto& part = filled < i.inviter.bytes.size() ? i.inviter.bytes : i.secret.bytes;
        part[filled++ % part.size()] = static_cast<std::uint8_t>(bits >> count);
    }
    if ((bits & ((1u << count) - 1)) != 0) return std::nullopt;
    return i;
}

class invitations {
public:
    /// Ended invitations count too. They are kept so that a refusal can say why, until a new one needs their place.
    static constexpr std::size_t kept_max = 64;

    /// Returns false if `kept_max` invitations are open.
    bool add(const invitation_secret& secret, node_id replaces, time_point ends, time_point now,
             newcomer_role role = newcomer_role::member) {
        if (given_.size() >= kept_max) {
            const auto ended = std::ranges::find_if(given_, [&](const given& g) { return g.used || g.ends <= now; });
            if (ended == given_.end()) return false;
            given_.erase(ended);
        }
        given_.push_back({secret, replaces, ends, {}, false, role});
        return true;
    }

    struct shown {
        join_verdict verdict = join_verdict::unknown;
        node_id replaces{};
        newcomer_role role = newcomer_role::member;
    };
    /// Judges the request of a key that is no member. The verdict `waiting` binds the invitation to that key.
    /// `refused` means that a reader shows an invitation for another role.
    shown show(const join_request& request, const public_key& key, time_point now) {
        const auto found =
            std::ranges::find_if(given_, [&](const given& g) { return is_same(g.secret, request.secret); });
        if (found == given_.end()) return {join_verdict::unknown};
        if (found->used || (!found->key.empty() && found->key != key)) return {join_verdict::used};
        if (found->ends <= now) return {join_verdict::expired};
        if (request.has_cluster) return {join_verdict::has_cluster};
        if (request.from == join_request::sender::reader && found->role != newcomer_role::reader)
            return {join_verdict::refused};
        found->key = key;
        return {join_verdict::waiting, found->replaces, found->role};
    }

    /// Call once a key is a member. Its invitation does not admit it again after a removal.
    void admitted(const public_key& key) {
        for (given& g : given_) g.used = g.used || (!g.key.empty() && g.key == key);
    }
    /// Call if the leader has refused a key for good. Its invitation is free for another.
    void refused(const public_key& key) {
        for (given& g : given_)
            if (!g.used && g.key == key) g.key = {};
    }

private:
    struct given {
        invitation_secret secret;
        node_id replaces;
        time_point ends;
        public_key key;  ///< the first key that showed the secret
        bool used = false;
        newcomer_role role = newcomer_role::member;
    };

    /// Takes the same time wherever the secrets differ.
    static bool is_same(const invitation_secret& a, const invitation_secret& b) noexcept {
        return detail::is_same_secret(std::as_bytes(std::span(a.bytes)), std::as_bytes(std::span(b.bytes)));
    }

    std::vector<given> given_;
};

}  // namespace lockstep
