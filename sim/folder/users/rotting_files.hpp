// Files of which a bit flips on one node, while users there and on another node change their rights and names.
#pragma once

#include <sim/core/tunables.hpp>
#include <sim/core/world.hpp>
#include <sim/folder/users/saver.hpp>

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::sim {

/// Begins their top-level names. Random edits avoid these names, as they avoid those of savers.
inline constexpr std::string_view rot_prefix = "save-rot";
static_assert(rot_prefix.starts_with(saved_prefix));

/// Some files are patched and renamed instead, which a node must not take for damage.
inline std::vector<planned_edit> draw_rotting_files(const world& w, std::uint64_t nodes, const tunables& t,
                                                    duration end) {
    constexpr int files = 4;
    constexpr std::uint64_t rounds = 3;
    constexpr std::uint64_t first_number = 3'000'000;  // above those of all other edits
    random_generator random = w.fork("rotting files");
    std::vector<planned_edit> edits;
    duration at{};
    const auto pause = [&] { at += draw(random, std::chrono::milliseconds(1), std::chrono::seconds(4)); };
    const auto add = [&](node_id node, edit_order order) {
        if (at < end) edits.push_back({at, node, first_number + edits.size(), 0, std::move(order)});
    };
    for (int file = 0; file < files; ++file) {
        const node_id editor(random.between(1, nodes)), victim(random.between(1, nodes));
        const bool rots = victim != editor && role_of(t, victim) != newcomer_role::reader;
        std::string name = std::string(rot_prefix) + std::to_string(file);
        at = {};
        pause();
        add(editor, {edit_verb::write, name, {}, random.one_in(2) ? 100 : random.between(1500, 6000)});
        pause();
        pause();
        if (rots) add(victim, {edit_verb::decay, name, {}});
        for (std::uint64_t round = 0; round < rounds; ++round) {
            pause();
            if (!rots) add(editor, {edit_verb::patch, name, {}});
            const node_id tidier = rots && random.one_in(2) ? victim : editor;
            if (random.one_in(2)) {
                add(tidier, {edit_verb::move, name, name + "m"});
                name += "m";
            }
            if (random.one_in(2)) add(tidier, {edit_verb::chmod, name, {}, 0600 + round});
            if (random.one_in(8)) add(tidier, {edit_verb::link, name, name + "-" + std::to_string(round)});
            if (random.one_in(4)) add(editor, {edit_verb::touch, name, {}});
        }
        if (random.one_in(4)) add(editor, {edit_verb::remove, name, {}});
    }
    return edits;
}

}  // namespace lockstep::sim
