// Decides which members of one struct its serialize() leaves out. A wrong accusation would stop a service, so a member
// counts as left out only if all of this holds:
//
// - no call of the archive passes it, a part of it, or derived() of it;
// - every call of the archive in serialize() has run, so no condition hides the member;
// - it is data, and a load does not change it;
// - the struct has no code of its own for loading, which may rebuild the member from values that no trial hits. Such
//   code is judged only if all members are numbers.
#pragma once

#include <lockstep/cluster/machine/members/member_probe.hpp>
#include <lockstep/cluster/machine/members/struct_members.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace lockstep::detail {

/// The user's struct behind a few functions, so that judge_struct() is compiled once. They throw what its code throws.
struct judged_struct {
    std::string name;
    std::size_t size;
    std::size_t calls;  ///< of the archive, in its serialize()
    bool has_own_load;  ///< it has load(), or its serialize() asks for the direction
    std::shared_ptr<void> (*make)();
    std::vector<struct_member> (*members)(const void*);
    void (*probe)(const void*, std::uint32_t version, probe_notes&);
    void (*save)(byte_sink&, const void*, std::uint32_t version);
    void (*load)(byte_source&, void*, std::uint32_t version);
};

struct omitted_member {
    std::size_t place;  ///< in members_in()
    std::uint64_t hash_of_default;
    std::string text;  ///< such as "field 2 of `bank`"
};

struct struct_verdict {
    std::vector<omitted_member> omitted{};
    /// False if this struct may save or rebuild a member that a nested one leaves out.
    bool judges_nested = false;
};

/// Whether the member at `place` is data that a load leaves alone.
inline bool is_lost_by_load(const judged_struct& type, std::size_t place, std::uint32_t version) {
    const auto fresh = type.make(), varied = type.make();
    const struct_member marked = type.members(varied.get())[place];
    if (!marked.vary(marked.address, 0)) return false;
    const auto survives_load = [&](const void* from, void* into) {
        const struct_member watched = type.members(into)[place];
        const std::uint64_t before = watched.hash(watched.address);
        byte_sink saved;
        type.save(saved, from, version);
        byte_source source(saved.held());
        type.load(source, into, version);
        return watched.hash(watched.address) == before;
    };
    // The first load shows code that overwrites the member, and the second one code that only adds to it.
    if (!survives_load(fresh.get(), varied.get())) return false;
    for (const struct_member& m : type.members(varied.get()))
        if (m.address && m.address != marked.address) m.vary(m.address, 0);
    return survives_load(varied.get(), fresh.get());
}

inline struct_verdict judge_struct(const judged_struct& type, std::uint32_t version) {
    const auto value = type.make();
    const std::vector<struct_member> members = type.members(value.get());
    const bool has_only_numbers = !members.empty() && std::ranges::all_of(members, &struct_member::is_number);
    if (type.has_own_load && !has_only_numbers) return {};  // nor need its save() cope with a default value

    probe_notes notes;
    type.probe(value.get(), version, notes);
    if (notes.calls.size() < type.calls && version > 1) type.probe(value.get(), 1, notes);
    struct_verdict verdict{.judges_nested = !type.has_own_load && !notes.passed.has_nested_pieces()};
    const bool passes_temporaries = !notes.passed.is_within(value.get(), type.size);
    if (notes.calls.size() != type.calls || (passes_temporaries && !has_only_numbers)) return verdict;

    for (std::size_t place = 0; place < members.size(); ++place) {
        const struct_member& m = members[place];
        if (!m.address || notes.passed.overlaps(m.address, m.size) || !is_lost_by_load(type, place, version)) continue;
        const std::string name =
            m.name.empty() ? "field " + std::to_string(place + 1) : "`" + std::string(m.name) + "`";
        verdict.omitted.push_back({place, m.hash(m.address), name + " of `" + type.name + "`"});
    }
    return verdict;
}

}  // namespace lockstep::detail
