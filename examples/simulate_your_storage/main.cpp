// Tests the log_storage of examples/policies. First it runs the conformance suite, on a real disk and on a simulated
// disk that loses power. Then simulated clusters keep their logs in it, through crashes, power failures and partitions.
#include <examples/policies/fixtures.hpp>
#include <examples/policies/one_file_log.hpp>

#include <sim/replicated/registers.hpp>
#include <sim/replicated/replicated_cluster.hpp>

#include <lockstep/testing/log_storage_conformance.hpp>

#include <charconv>
#include <iostream>
#include <string>
#include <string_view>

namespace sim = lockstep::sim;

// The simulator's own policies, with our log.
template <class Observer>
struct my_policies : sim::sim_policies<Observer> {
    using log_storage = one_file_log<sim::sim_runtime, sim::sim_file_system>;
};

// The suite's fixture for a log on a simulated disk. reopen() cuts the power first.
struct simulated_log {
    using storage = my_policies<int>::log_storage;
    simulated_log() {
        machine_.set_program(
            [](sim::node_system& s) { return std::make_shared<storage>(s.runtime, s.file_system, "/"); });
        machine_.start();
    }
    storage& log() { return *static_cast<storage*>(machine_.system()->program.get()); }
    void reopen() {
        machine_.crash(sim::crash_kind::power);
        while (!machine_.start()) world_.step();
    }
    template <class Predicate>
    bool drive(Predicate done) {
        return world_.run_until(done, world_.now() + std::chrono::minutes(10));
    }

    sim::world world_{7};
    sim::links links_{world_};
    sim::sim_network network_{world_, links_};
    sim::machine machine_{world_, links_, network_, nullptr, lockstep::node_id(1)};
};

template <class Fixture>
bool conforms(std::string_view where, const auto&... arguments) {
    const auto failures = lockstep::testing::check_log_storage<Fixture>(arguments...);
    for (const std::string& f : failures) std::cout << where << ": " << f << '\n';
    return failures.empty();
}

int main(int argc, char** argv) {
    const std::string_view wanted = argc > 2 ? argv[2] : "200";
    std::uint64_t seeds = 0;
    if (argc < 2 || std::from_chars(wanted.begin(), wanted.end(), seeds).ptr != wanted.end() || seeds == 0)
        return std::cerr << "usage: lockstep-simulate-your-storage DIRECTORY [SEEDS]\n", 1;
    const std::string directory = std::string(argv[1]) + "/simulate-your-storage";
    if (!conforms<log_fixture>("on the real disk", directory) || !conforms<simulated_log>("on the simulated disk"))
        return 1;
    for (std::uint64_t seed = 0; seed < seeds; ++seed) {
        const sim::drawing how{.workload = sim::workload_kind::consensus, .faulty = std::chrono::seconds(10)};
        const sim::scenario what = sim::draw_scenario(seed, how);
        const sim::failure outcome = sim::replicated_cluster<sim::registers, my_policies>(what).run().outcome;
        if (outcome.what == sim::exit_class::passed) continue;
        std::cout << "# seed " << seed << ": " << outcome.text << '\n' << sim::to_text(what);
        return static_cast<int>(outcome.what);
    }
    std::cout << "conforms, and " << seeds << " seeds passed\n";
}
