// Decides whether a spare may go. Pure: spare_keeper collects the facts, and acts on the answer.
//
// Invariants:
// 1. A spare goes only after every voter with data, and two members at least, have had its version.
// 2. A spare goes only after the node has durably recorded that its version is committed.
// 3. A spare goes only while a readable file in the directory has its content.
#pragma once

#include <lockstep/folder/spares/held_versions.hpp>
#include <lockstep/raft/configuration.hpp>

#include <algorithm>
#include <cstdint>
#include <map>

namespace lockstep::spares::detail {

/// The last answer of each member. A member that has not answered holds nothing.
using held_by_members = std::map<node_id, held_versions>;

/// The highest index that `of(held_versions)` reaches for every voter with data, and for two members at least.
/// A majority is too few: with one node away, users could destroy a version on all nodes that have it.
template <class F>
log_index least_of_voters(const raft::configuration& members, const held_by_members& held, F of) {
    log_index least(~std::uint64_t{0}), first, second;
    for (const auto& [id, member] : members.members) {
        if (member.kind != member_kind::data) continue;
        const log_index index = held.contains(id) ? of(held.at(id)) : log_index{};
        if (members.is_voter(id)) least = std::min(least, index);
        second = std::max(second, std::min(first, index));
        first = std::max(first, index);
    }
    return std::min(least, second);
}

/// Whether enough members have had this version for invariant 1.
inline bool is_settled(const raft::configuration& members, const held_by_members& held, log_index version) {
    const auto if_held = [version](const held_versions& h) { return h.has(version) ? version : log_index{}; };
    return least_of_voters(members, held, if_held) == version;
}

/// All versions up to this index are settled.
inline log_index settled_up_to(const raft::configuration& members, const held_by_members& held) {
    return least_of_voters(members, held, [](const held_versions& h) { return h.complete_up_to(); });
}

/// What a node knows about a content for which the budget has no room.
struct spare_facts {
    bool keeps_all = false;     ///< no budget is in force
    bool mirror_works = false;  ///< until then, the records of the directory may be outdated
    bool is_in_tree = false;
    bool has_closed_file = false;  ///< the mode of one of its files forbids reading
    bool is_settled = false;
    bool is_recorded = false;      ///< the node has durably recorded that the version is committed
    bool is_in_directory = false;  ///< in a file of which no read has failed
};

/// A spare passes through these stages in order.
enum class spare_stage : std::uint8_t { stays, awaits_members, awaits_record, awaits_file, may_go };

constexpr spare_stage stage_of(const spare_facts& spare) noexcept {
    if (spare.keeps_all || !spare.mirror_works || !spare.is_in_tree || spare.has_closed_file) return spare_stage::stays;
    if (!spare.is_settled) return spare_stage::awaits_members;
    if (!spare.is_recorded) return spare_stage::awaits_record;
    return spare.is_in_directory ? spare_stage::may_go : spare_stage::awaits_file;
}

}  // namespace lockstep::spares::detail
