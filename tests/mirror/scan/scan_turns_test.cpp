// Which scans get a turn while few more edits may be proposed.
#include <lockstep/folder/mirror/scan/scan_turns.hpp>

#include <lockstep/folder/mirror/local/local_tree.hpp>

#include <tests/catch.hpp>

using namespace lockstep;

namespace {

/// The parts of a mirror_context that scan_turns uses, for an empty directory.
struct crowded_context {
    struct empty_tracker {
        sync::local_tree tree;
        const sync::local_tree& local() const { return tree; }
        static bool is_missing(entry_id) { return false; }
    };
    struct event_watcher {
        bool polling = false;
        const event_watcher& counters() const { return *this; }
    };
    struct limits {
        std::size_t proposals_max = 64;
        std::size_t proposal_bytes_max = 128 << 10;
        std::uint64_t inline_max = 64 << 10;
    };

    std::size_t room_for_proposals() const { return room; }
    std::optional<std::size_t> scarce_bytes() const { return bytes_left; }
    static std::size_t turn_size(std::size_t names) { return names; }

    sync::scan_queue scans;
    empty_tracker tracker;
    event_watcher watcher;
    limits options;
    std::size_t room = 8;
    std::optional<std::size_t> bytes_left;
    bool scanned_once = true;
};

}  // namespace

TEST_CASE("a scan that keeps requesting itself rests until an edit is decided") {
    crowded_context context;
    detail::scan_turns turns(context);
    for (int n = 0; n < 100; ++n) context.scans.add({.path = "tree/" + std::to_string(n)}, 1);
    const auto gets_turn = [&] {
        context.scans.add({.path = "notes/a"}, 2);
        return turns.next().has_value();
    };
    REQUIRE(gets_turn());
    CHECK(gets_turn());
    for (int n = 0; n < 1000; ++n) gets_turn();
    CHECK_FALSE(gets_turn());
    ++context.room;
    CHECK(gets_turn());
}

TEST_CASE("on a slow link, a save overtakes a few files, and a scan reads little more than it may propose") {
    crowded_context context;
    context.room = 64;
    detail::scan_turns turns(context);
    for (int n = 0; n < 5; ++n) context.scans.add({.path = "tree/" + std::to_string(n)}, 1);
    context.scans.add({.path = "notes/a"}, 1);
    const bool is_slow = GENERATE(false, true);
    if (is_slow) context.bytes_left = 40'000;
    const auto turn = turns.next().value();
    CHECK(turn.scans.targets.front().path == (is_slow ? "notes/a" : "tree/0"));
    CHECK((turn.bytes_max < context.options.proposal_bytes_max) == is_slow);
}
