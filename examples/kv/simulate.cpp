// lockstep-kv-simulate [SEEDS]: takes the server's store through crashes, partitions and failing disks.
#include "store.hpp"

#include <sim/check_machine.hpp>

#include <algorithm>
#include <charconv>
#include <iostream>
#include <string>
#include <string_view>

namespace {

kv::store::command draw(lockstep::random_generator& random) {
    kv::store::command c{"key " + std::to_string(random.below(12))};
    if (!random.one_in(4)) c.value = "value " + std::to_string(random());
    if (random.one_in(4)) c.if_revision = random.one_in(2) ? 0 : random.below(100);
    return c;
}

/// Revision 0 means that a key is missing.
bool has_revisions(const kv::store& s) {
    return std::ranges::all_of(s.entries, [](const auto& entry) { return entry.second.revision != 0; });
}

bool parse(std::string_view text, std::uint64_t& number) {
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    return error == std::errc{} && end == text.data() + text.size() && number != 0;
}

}  // namespace

int main(int argc, char** argv) {
    lockstep::sim::machine_test<kv::store> test;
    test.draw = draw;
    test.holds = has_revisions;
    if (argc > 2 || (argc == 2 && !parse(argv[1], test.seeds))) {
        std::cerr << "usage: lockstep-kv-simulate [SEEDS], with a number above 0\n";
        return 2;
    }
    const lockstep::sim::machine_report report = lockstep::sim::check_machine(test);
    std::cout << report.text << '\n';
    if (!report.passed) std::cout << '\n' << lockstep::sim::to_text(report.scenario);
    return report.passed ? 0 : 1;
}
