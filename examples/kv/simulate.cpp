// lockstep-kv-simulate [SEEDS]: takes the server's store through crashes, partitions and failing disks.
#include "store.hpp"

#include <sim/check_machine.hpp>

#include <charconv>
#include <iostream>
#include <string>
#include <string_view>

namespace {

kv::store::command draw(lockstep::random_generator& random) {
    kv::store::command c{"key " + std::to_string(random.below(12))};
    if (!random.one_in(4)) c.value = "value " + std::to_string(random());
    if (random.one_in(4)) c.if_revision = random.one_in(2) ? 0 : random.below(100);
    if (random.one_in(3)) c.ttl_seconds = static_cast<std::uint32_t>(random.below(4));
    return c;
}

/// Revision 0 means that a key is missing. `expiring` lists exactly the entries that expire.
bool is_consistent(const kv::store& s) {
    decltype(s.expiring) expiring;
    for (const auto& [key, entry] : s.entries) {
        if (entry.revision == 0) return false;
        if (entry.expires) expiring.emplace(*entry.expires, key);
    }
    return expiring == s.expiring;
}

bool parse(std::string_view text, std::uint64_t& number) {
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    return error == std::errc{} && end == text.data() + text.size() && number != 0;
}

}  // namespace

int main(int argc, char** argv) {
    lockstep::sim::machine_test<kv::store> test;
    test.draw = draw;
    test.holds = is_consistent;
    if (argc > 2 || (argc == 2 && !parse(argv[1], test.seeds))) {
        std::cerr << "usage: lockstep-kv-simulate [SEEDS], with a number above 0\n";
        return 2;
    }
    const lockstep::sim::machine_report report = lockstep::sim::check_machine(test);
    std::cout << report.text << '\n';
    if (!report.passed) std::cout << '\n' << lockstep::sim::to_text(report.scenario);
    return report.passed ? 0 : 1;
}
