// Draws the budgets for spares of a run, and users' edits of files that can become thin.
#pragma once

#include <sim/core/tunables.hpp>
#include <sim/core/world.hpp>

#include <chrono>
#include <string>
#include <vector>

namespace lockstep::sim {

/// Call make_legal() afterwards.
inline void draw_budgets(const world& w, std::uint64_t nodes, tunables& t) {
    using std::chrono::milliseconds;
    random_generator random = w.fork("budgets");
    spares::options& limits = t.node.spares;
    limits.thin_bytes_min = random.between(256, 1500);
    limits.refill_after = milliseconds(random.between(100, 5000));
    if (!random.one_in(4)) limits.draft_kept_for = milliseconds(random.between(500, 10'000));
    if (random.one_in(3)) limits.check_every = milliseconds(random.between(5000, 60'000));
    t.node.inline_max = std::min<std::uint64_t>(t.node.inline_max, 150);
    if (!random.one_in(6)) {
        t.node.cuts = {64, 256, 1024, t.node.cuts.listed_max};
        t.node.piece_bytes = 2048;
    }
    t.spare_max = random.between(2000, 20'000);
    const bool is_mixed = !random.one_in(3);
    for (std::uint64_t id = 1; id <= nodes; ++id) {
        if (is_mixed && id != 1 && random.one_in(4)) continue;
        std::uint64_t& digits = is_mixed && random.one_in(2) ? t.few_spares : t.no_spares;
        digits = 10 * digits + id;
    }
    t.disks_without_clones = random.one_in(3) ? random.below(nodes) : nodes;
    t.state_disk = t.state_apart && !random.one_in(3);
}

struct large_edit_mix {
    static std::vector<edit_verb> all_verbs() {
        using enum edit_verb;
        return {write, write, save,      save,  append,   append, append, append, copy,
                copy,  read,  overwrite, patch, truncate, remove, move,   link};
    }
    std::vector<edit_verb> verbs = all_verbs();
    std::uint64_t names = 3;
    std::uint64_t everywhere_one_in = 8;  ///< odds that an edit is made on all nodes at once
    duration read_max = std::chrono::seconds(2);
};

inline std::vector<planned_edit> draw_large_edits(const world& w, std::uint64_t nodes, const tunables& t, duration end,
                                                  const large_edit_mix& mix = {}) {
    using enum edit_verb;
    using std::chrono::milliseconds;
    random_generator random = w.fork("large edits");
    const auto some_name = [&] { return "large" + std::to_string(random.below(mix.names)); };
    const duration pause_max = std::max<duration>(t.user.pause_max, milliseconds(random.between(300, 2000)));
    std::vector<planned_edit> edits;
    std::uint64_t number = 2'000'000;  // above those of all other edits
    for (duration at = draw(random, duration(1), pause_max); at < end; at += draw(random, duration(1), pause_max)) {
        edit_order order{edits.size() < 2 ? write : mix.verbs[random.below(mix.verbs.size())], some_name(), {}};
        if (order.verb == link && !t.user.hard_links) order.verb = copy;
        const edit_grammar& grammar = edit_grammars[static_cast<std::size_t>(order.verb)];
        if (grammar.to) order.to = some_name();
        if (grammar.number == edit_number::bytes) order.number = random.between(30, 1000);
        if (order.verb == write || order.verb == save) order.number = random.between(1500, 6000);
        if (order.verb == read) order.held = draw(random, milliseconds(100), mix.read_max);
        order.synced = grammar.may_sync && random.one_in(3);
        const std::uint64_t only = random.one_in(mix.everywhere_one_in) ? 0 : random.between(1, nodes);
        for (std::uint64_t id = 1; id <= nodes; ++id)
            if (only == 0 || id == only) edits.push_back({at, node_id(id), ++number, 0, order});
    }
    return edits;
}

}  // namespace lockstep::sim
