// The faults of the workload `rendezvous`, and how a seed draws them.
#pragma once

#include <sim/faults/draw_faults.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <vector>

namespace lockstep::sim {

/// The values of `by` in the fault `intrude`.
enum class stranger_kind : std::uint8_t {
    beside,          ///< with another secret, it advertises a name of its own
    claiming,        ///< with another secret, it advertises the name of the fault's target
    readers_secret,  ///< with the readers' secret, it asks to become a member
    in_place,        ///< with another secret, it listens at the name of the target, which is down meanwhile
};

inline bool is_of_rendezvous(fault_kind kind) noexcept {
    using enum fault_kind;
    constexpr fault_kind all[] = {crash, cut,       reset,      cut_frame, stall,     crash_loop, pause,
                                  slow,  slow_disk, stall_disk, wipe,      readdress, intrude};
    return std::ranges::contains(all, kind);
}

/// Half of the wipes and moves follow the previous one closely, so that they meet each step of a founding or a join.
inline std::vector<fault> draw_rendezvous_faults(const world& w, std::uint64_t nodes, duration end) {
    using std::chrono::milliseconds, std::chrono::seconds;
    random_generator random = w.fork("rendezvous");
    fault_rates rates;
    rates.wipe_every = duration::zero();
    rates.calls_max = 100;
    std::vector<fault> faults = fault_drawer(w, nodes, end, rates).draw();
    // A founding needs all machines at once, which the usual rates seldom allow.
    const std::uint64_t kept_one_in = random.between(1, 6);
    std::erase_if(faults, [&](const fault& f) { return !is_of_rendezvous(f.kind) || !random.one_in(kept_one_in); });

    const auto gap = [&] { return draw(random, duration(1), seconds(random.one_in(2) ? 2 : 10)); };
    node_id target(1 + random.below(nodes));
    for (duration at = gap(); at < end; at += gap()) {
        constexpr fault_kind kinds[] = {fault_kind::wipe, fault_kind::wipe, fault_kind::wipe, fault_kind::readdress,
                                        fault_kind::intrude};
        fault& f = faults.emplace_back();
        f.at = at;
        f.kind = kinds[random.below(std::size(kinds))];
        if (random.one_in(2)) target = node_id(1 + random.below(nodes));
        if (f.kind != fault_kind::readdress) f.who.ids = {target};
        if (f.kind == fault_kind::intrude) f.by = static_cast<std::int64_t>(random.below(4));
        else f.lasts = draw(random, milliseconds(1), milliseconds(random.one_in(2) ? 100 : 2000));
    }
    order_by_time(faults);
    return faults;
}

}  // namespace lockstep::sim
