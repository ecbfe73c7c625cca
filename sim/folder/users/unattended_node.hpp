// Takes the user away from one machine in half of the drawn runs. No edit of a user can then hide a stray command of
// that node from folder/checkers/provenance.hpp.
#pragma once

#include <sim/core/tunables.hpp>
#include <sim/folder/users/planned_edit.hpp>

#include <algorithm>
#include <vector>

namespace lockstep::sim {

inline void draw_unattended_node(const world& w, std::uint64_t nodes, const tunables& t,
                                 std::vector<planned_edit>& edits) {
    random_generator random = w.fork("unattended node");
    if (nodes == 1 || random.one_in(2)) return;
    const std::uint64_t with_programs = std::max({t.user.logs, t.savers, t.lock_users});
    const node_id unattended(random.between(std::min(with_programs + 1, nodes), nodes));
    std::erase_if(edits,
                  [&](const planned_edit& e) { return e.node == unattended && e.what.verb != edit_verb::decay; });
}

}  // namespace lockstep::sim
