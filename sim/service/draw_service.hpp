// Draws the scenario of one seed of check_service().
#pragma once

#include <sim/core/scenario.hpp>
#include <sim/service/service_faults.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

struct service_drawing {
    std::uint64_t nodes = 3;
    duration faulty = std::chrono::seconds(20);
    duration calm = std::chrono::seconds(120);
    std::vector<std::string> leave_out{};  ///< names of faults
};

namespace detail {

/// Some seeds get few faults, so that the service gets far.
inline std::vector<fault> draw_process_faults(const world& w, const service_drawing& how) {
    fault_rates rates;
    rates.aimed_one_in = 3;
    rates.at_call_one_in = 0;  // a report should show when a node crashes
    std::vector<fault> faults = fault_drawer(w, how.nodes, how.faulty, rates).draw();
    random_generator random = w.fork("kept faults");
    const std::uint64_t kept_one_in = random.between(1, 3);
    std::erase_if(faults, [&](const fault& f) {
        return !std::ranges::contains(service_fault_kinds, f.kind) || !random.one_in(kept_one_in);
    });
    return faults;
}

/// Pauses or isolates the leader for so long that another node takes over, while the old one still believes in its role.
inline std::vector<fault> draw_depositions(const world& w, const service_drawing& how) {
    using namespace std::chrono_literals;
    random_generator random = w.fork("depositions");
    std::vector<fault> faults;
    if (random.one_in(2)) return faults;
    for (duration at = draw(random, 700ms, 3s); at < how.faulty; at += faults.back().lasts + draw(random, 1s, 6s)) {
        fault& f = faults.emplace_back();
        f.at = at;
        f.kind = random.one_in(3) ? fault_kind::cut : fault_kind::pause;
        f.who.leader = true;
        f.from_whom.others = f.kind == fault_kind::cut;
        f.lasts = draw(random, 1s, random.one_in(8) ? 15s : 4s);  // some outlast the time limit of a call
    }
    return faults;
}

}  // namespace detail

/// A pure function of its arguments.
inline scenario draw_service_scenario(std::uint64_t seed, const service_drawing& how) {
    const world w(seed);
    scenario s;
    s.workload = workload_kind::service;
    s.seed = seed;
    s.nodes = how.nodes;
    s.faulty = how.faulty;
    s.calm = how.calm;

    random_generator random = w.fork("service workload");
    s.tuned.messages = !random.one_in(8);
    if (random.one_in(2)) s.tuned.lost_answers_one_in = 16;
    if (random.one_in(2)) s.tuned.node.log_bytes_max = random.between(4 << 10, 32 << 10);  // for snapshots
    make_legal(s.tuned);

    s.faults = detail::draw_process_faults(w, how);
    std::ranges::copy(detail::draw_depositions(w, how), std::back_inserter(s.faults));
    for (fault& f : s.faults)  // reports show them
        for (duration* time : {&f.at, &f.lasts}) *time = std::chrono::floor<std::chrono::milliseconds>(*time);
    order_by_time(s.faults);
    return detail::without_faults(std::move(s), how.leave_out);
}

}  // namespace lockstep::sim
