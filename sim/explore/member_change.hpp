// The one change of members that an exploration can take, and the configurations before and after it.
#pragma once

#include <lockstep/raft/configuration.hpp>

#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace lockstep::sim::explore {

/// A set of nodes: bit 0 is node 1.
using node_set = std::uint8_t;

inline bool contains(node_set set, std::size_t node) { return (set >> (node - 1) & 1) != 0; }
inline node_set nodes_up_to(std::size_t last) { return static_cast<node_set>((1u << last) - 1); }

/// The founders are the nodes up to the highest voter of `before`. The change adds all other nodes.
struct member_change {
    node_set before = 0;  ///< the voters of the founding configuration
    node_set after = 0;
    friend bool operator==(const member_change&, const member_change&) = default;
};

inline disk_id disk_of(node_id node) { return disk_id::from(node.value, 1); }

inline raft::configuration configuration_of(std::size_t members, node_set voters) {
    raft::configuration c;
    c.highest = node_id(members);
    for (node_id id(1); id <= c.highest; ++id) {
        c.members[id] = {};
        if (contains(voters, id.value)) c.voters[id] = disk_of(id);
    }
    return c;
}

inline raft::configuration founding_configuration(const member_change& change) {
    return configuration_of(static_cast<std::size_t>(std::bit_width(change.before)), change.before);
}

inline raft::configuration configuration_with_witness(std::size_t members) {
    raft::configuration c = configuration_of(members, nodes_up_to(members));
    c.log_format = raft::unraised_log_format + 1;
    c.members.at(c.highest).kind = member_kind::witness;
    return c;
}

/// For example "12:23": the voters before and after the change, with one digit for each.
inline std::string text_of(const member_change& change) {
    const auto digits = [](node_set set) {
        std::string text;
        for (std::size_t node = 1; node <= static_cast<std::size_t>(std::bit_width(set)); ++node)
            if (contains(set, node)) text += std::to_string(node);
        return text;
    };
    return digits(change.before) + ":" + digits(change.after);
}

/// Returns nullopt unless both sets have only nodes from 1 to `nodes`, at least one, and each once.
inline std::optional<member_change> parse_change(std::string_view text, std::size_t nodes) {
    const auto set_of = [&](std::string_view digits) -> node_set {
        node_set set = 0;
        for (const char digit : digits) {
            const auto node = static_cast<std::size_t>(digit - '0');
            if (node < 1 || node > nodes || contains(set, node)) return 0;
            set = static_cast<node_set>(set | 1u << (node - 1));
        }
        return set;
    };
    const std::size_t colon = text.find(':');
    if (colon == std::string_view::npos) return std::nullopt;
    const member_change change{set_of(text.substr(0, colon)), set_of(text.substr(colon + 1))};
    if (change.before == 0 || change.after == 0) return std::nullopt;
    return change;
}

}  // namespace lockstep::sim::explore
