// Runs on slow links: drawing them from a seed, and recognising those in which nothing else goes wrong.
#pragma once

#include <sim/core/scenario.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>

namespace lockstep::sim {

/// Whether the links have a rate or a round trip, and no fault could excuse an election.
inline bool is_only_slow(const scenario& s) {
    const tunables& t = s.tuned;
    const auto picks_leader = [](const fault& f) { return f.kind == fault_kind::campaign; };
    const bool loses_frames = t.messages && (t.frames.lost_one_in != 0 || t.frames.broken_one_in != 0);
    const bool by_chance = loses_frames || t.links.slow_one_in != 0 || t.links.lost_one_in != 0 ||
                           t.links.burst_one_in != 0 || t.delay_shape != 0 || t.network.corrupted_one_in != 0 ||
                           t.runtime.stall_one_in != 0;
    const bool is_slow = t.links.bytes_per_second != 0 || t.links.round_trip != duration::zero();
    return is_slow && !by_chance && s.without.empty() && std::ranges::all_of(s.faults, picks_leader);
}

namespace detail {

/// One user copies files that fill a link for a few seconds. The sizes are on both sides of `inline_max`.
inline void add_copy(random_generator& random, scenario& s) {
    constexpr std::uint64_t first_number = 1'000'000;                 // above the numbers of drawn edits
    constexpr std::uint64_t chunks_max = 500, bytes_max = 1'000'000;  // more would make a run costly
    const tunables& t = s.tuned;
    const std::uint64_t bytes = std::min({4 * t.links.bytes_per_second, chunks_max * t.node.cuts.average, bytes_max});
    const std::uint64_t files = random.one_in(3) ? 1 : random.between(10, 30);
    const node_id node(random.between(1, s.nodes));
    const duration at = draw(random, s.faulty / 2, s.faulty * 3 / 4);
    for (std::uint64_t i = 0; i < files; ++i)
        s.edits.push_back(
            {at, node, first_number + i, 0, {edit_verb::write, "copy" + std::to_string(i), {}, bytes / files}});
    order_by_time(s.edits);
}

/// Gives half of the runs links of 1 to 64 Mbit/s with a round trip of up to 1.2 s. Half of these lose all their
/// faults, unless their members change.
inline void draw_slow_links(const world& w, scenario& s) {
    using std::chrono::milliseconds;
    random_generator random = w.fork("slow links");
    if (random.one_in(2)) return;
    const auto changes_members = [](const fault& f) { return is_of_members(f.kind); };
    if (random.one_in(2) && !s.keys && std::ranges::none_of(s.faults, changes_members)) {
        s.faults.clear();
        s.without.clear();
        make_quiet(s.tuned);
    }
    link_options& links = s.tuned.links;
    links.bytes_per_second = std::uint64_t{125'000} << random.below(random.one_in(2) ? 2 : 7);
    links.round_trip = milliseconds(random.between(10, random.one_in(2) ? 300 : 1200));
    links.queue_bytes_max = random.between(64 << 10, 256 << 10);
    if (s.keys) s.tuned.node.invitation_lifetime += 10 * links.round_trip;
    if (s.workload == workload_kind::folder && !s.keys) add_copy(random, s);
}

}  // namespace detail
}  // namespace lockstep::sim
