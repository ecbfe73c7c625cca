// Finds the members that cannot come back without an operator (docs/operating/cluster.md, "Limits"). A node admits only
// the members that it knows, so it hears of newer ones only through those.
#pragma once

#include <sim/members/census.hpp>

#include <algorithm>
#include <set>

namespace lockstep::sim {

/// The present members from which no chain of acquaintances leads to one that has the committed configuration.
/// `knows(a, b)` tells whether node a lists node b as a member.
template <class F>
std::set<node_id> stranded_members(const census& members, F knows) {
    const std::set<node_id> present = members.present();
    std::set<node_id> stranded = present;
    const auto gets_news = [&](node_id id) {
        const auto tells = [&](node_id other) {
            const bool speaks =
                members.has_data(other) || (members.kind_of(other) == member_kind::witness && members.has_data(id));
            return speaks && !stranded.contains(other) && knows(id, other);
        };
        return members.knows_members(id) || std::ranges::any_of(present, tells);
    };
    while (std::erase_if(stranded, gets_news) != 0) continue;
    return stranded;
}

}  // namespace lockstep::sim
