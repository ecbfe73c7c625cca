// Runs check_machine, and prints the trace hash of each seed. The output must be the same on all systems.
#include "ledger.hpp"

#include <sim/check_machine.hpp>

#include <iostream>

namespace {

namespace sim = lockstep::sim;

template <class Ledger>
bool print_hashes(std::uint64_t first_seed, std::uint64_t last_seed) {
    sim::machine_test<Ledger> test{.seeds = 1};
    test.draw = [](lockstep::random_generator& r) {
        return ledger::command{std::to_string(r.below(4)), static_cast<std::int64_t>(r.below(21)) - 10};
    };
    sim::machine_report report = sim::check_machine(test);
    std::cout << report.text << '\n';

    for (std::uint64_t seed = first_seed; seed <= last_seed && report.passed; ++seed) {
        sim::ran_event last;
        sim::run_hooks hooks;
        hooks.after_event = [&last](const sim::ran_event& e) { last = e; };
        report = sim::check_machine(test, sim::draw_machine_scenario(seed), hooks);
        std::cout << report.text << ", " << last.number << " events, trace " << last.hash << '\n';
    }
    return report.passed;
}

}  // namespace

int main() { return print_hashes<ledger>(1, 6) && print_hashes<stored_ledger>(7, 12) ? 0 : 1; }
