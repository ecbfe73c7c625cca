// The kinds of members, and the roles that an invitation can give. The numbers are stored and sent.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace lockstep {

/// A member keeps its kind until it is removed.
enum class member_kind : std::uint8_t {
    data = 0,     ///< has the whole state and changes it; a voter or a learner
    reader = 1,   ///< receives the state. It never votes, and no member believes it
    witness = 2,  ///< votes and never leads. Its log has the index and term of each entry, but no command
};

enum class newcomer_role : std::uint8_t {
    member = 0,   ///< gets a vote if that gives the cluster three or five voters
    learner = 1,  ///< gets a vote only by a promotion
    reader = 2,
    witness = 3,
};

constexpr member_kind kind_for(newcomer_role role) noexcept {
    if (role == newcomer_role::reader) return member_kind::reader;
    return role == newcomer_role::witness ? member_kind::witness : member_kind::data;
}

inline const char* to_string(member_kind kind) {
    constexpr const char* names[] = {"data", "reader", "witness"};
    return names[static_cast<std::size_t>(kind)];
}

inline const char* to_string(newcomer_role role) {
    constexpr const char* names[] = {"member", "learner", "reader", "witness"};
    return names[static_cast<std::size_t>(role)];
}

/// Why a node of this kind changes nothing in its cluster. Empty for a data member.
inline std::string refusal_of(member_kind kind) {
    return kind == member_kind::data ? std::string() : std::string("this node is a ") + to_string(kind);
}

}  // namespace lockstep
