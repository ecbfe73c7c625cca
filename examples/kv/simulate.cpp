// lockstep-kv-simulate [SEEDS]: takes the server's store through crashes, partitions and failing disks.
#include "store.hpp"

#include <sim/check_machine.hpp>

#include <algorithm>
#include <charconv>
#include <deque>
#include <iostream>
#include <string>
#include <string_view>

namespace {

std::string draw_key(lockstep::random_generator& random) { return "key " + std::to_string(random.below(12)); }

/// A compare-and-swap names the present revision, or one from an earlier answer.
kv::store::command draw(lockstep::random_generator& random, const kv::store& s,
                        const std::deque<kv::store::answer>& recent) {
    kv::store::command c{draw_key(random)};
    c.starts_feed = random.one_in(20);
    if (c.starts_feed) return c;
    if (!random.one_in(4)) c.value = "value " + std::to_string(random());
    if (random.one_in(4)) c.if_revision = s.get(c.key).revision;
    else if (random.one_in(4) && !recent.empty()) c.if_revision = recent[random.below(recent.size())].after;
    if (random.one_in(3)) c.ttl_seconds = static_cast<std::uint32_t>(random.below(4));
    return c;
}

/// What a client sees of one key, and of the newest changes.
std::string read_as_client(const kv::store& s, lockstep::random_generator& random) {
    const kv::store::entry entry = s.get(draw_key(random));
    std::string text = entry.value + " at " + std::to_string(entry.revision);
    const std::uint64_t cursor = s.changes.cursor() - std::min(s.changes.cursor(), random.below(4));
    for (const auto& [key, revision] : s.changes.after(cursor).events)
        text += ", " + key + " at " + std::to_string(revision);
    return text;
}

lockstep::sim::judgement check_write(const kv::store& before, const kv::store::command& c, const kv::store::answer& a,
                                     const kv::store& after) {
    if (c.starts_feed) return true;
    const kv::store::entry old = before.get(c.key);
    if (a.refused != (c.if_revision.value_or(old.revision) != old.revision))
        return "the compare-and-swap is judged wrongly";
    if (after.get(c.key).value != (a.refused ? old.value : c.value.value_or(""))) return "the key has a wrong value";
    return true;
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
    test.draw_from = draw;
    test.read = read_as_client;
    test.check_step = check_write;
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
