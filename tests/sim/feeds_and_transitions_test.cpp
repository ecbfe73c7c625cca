// What check_machine compares whatever the test says, and its check of every step.
#include <tests/catch.hpp>

#include <sim/check_machine.hpp>

#include <lockstep/feed.hpp>

#include <cereal/types/map.hpp>
#include <cereal/types/memory.hpp>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <variant>
#include <vector>

namespace feeds_and_transitions_test {
namespace {

using namespace lockstep;
using namespace lockstep::sim;
using namespace std::chrono_literals;

enum class bug { none, loses_feed, loses_feeds_of_owners, loses_field_of_event, expires_early };
bug planted = bug::none;

/// Has no operator==.
struct grant {
    std::uint64_t lock = 0, owner = 0;
    void serialize(auto& ar) {
        ar(lock);
        if (planted != bug::loses_field_of_event) ar(owner);
    }
};

struct locks {
    struct command {
        std::uint64_t lock = 0, owner = 0;
        void serialize(auto& ar) { ar(lock, owner); }
    };
    using answer = bool;

    std::map<std::uint64_t, cluster_time> ends;
    feed<grant> grants{100};
    std::map<std::uint64_t, feed<log_index>> of_owners;

    answer apply(const command& c, const apply_context& at) {
        if (!ends.emplace(c.lock, at.now + 2s).second) return false;
        grants.push({c.lock, c.owner});
        of_owners.try_emplace(c.owner, 4).first->second.push(at.index);
        return true;
    }
    std::optional<cluster_time> next_due() const {
        std::optional<cluster_time> first;
        for (const auto& [lock, end] : ends) first = std::min(end, first.value_or(end));
        return first;
    }
    void on_time(const apply_context& at) {
        std::erase_if(ends, [&](const auto& held) { return held.second <= at.now || planted == bug::expires_early; });
    }
    void serialize(auto& ar) {
        ar(ends);
        if (planted != bug::loses_feed) ar(grants);
        if (planted != bug::loses_feeds_of_owners) ar(of_owners);
    }
};

/// Its operator== and digest() leave out a cache, and the feed too.
struct counter {
    using command = std::uint64_t;
    using answer = bool;

    std::uint64_t sum = 0, cached = 0;
    feed<std::uint64_t> sums{8};

    answer apply(const command& c) {
        sums.push(sum += c);
        return ++cached != 0;
    }
    std::uint64_t digest() const { return sum; }
    bool operator==(const counter& other) const { return sum == other.sum; }
    void serialize(auto& ar) {
        ar(sum, derived(cached));
        if (planted != bug::loses_feed) ar(sums);
    }
};

/// Has no field that a test could see.
class private_counter {
public:
    using command = counter::command;
    using answer = counter::answer;

    answer apply(const command& c) { return inner_.apply(c); }
    std::uint64_t sum() const { return inner_.sum; }
    void serialize(auto& ar) { ar(inner_); }

private:
    counter inner_;
};

/// Its operator== compares a pointer.
class shared_event {
public:
    void serialize(auto& ar) { ar(number_); }
    bool operator==(const shared_event& other) const { return number_ == other.number_; }

private:
    std::shared_ptr<int> number_ = std::make_shared<int>();
};

struct announcer {
    using command = bool;
    using answer = bool;

    feed<shared_event> news{8};

    answer apply(const command& c) {
        news.push({});
        return c;
    }
    void serialize(auto& ar) { ar(news); }
};

struct tree {
    std::vector<tree> children;
    std::string name;
};
struct holder {
    feed<int> events;
};
static_assert(sim::detail::holds_feed<std::unordered_map<int, std::variant<int, std::unique_ptr<const holder>>>>);
static_assert(sim::detail::holds_feed<std::optional<holder>> && !sim::detail::holds_feed<holder*>);
static_assert(!sim::detail::holds_feed<tree>);

machine_test<locks> test_with(bug which) {
    planted = which;
    return {.draw = [](random_generator& r) { return locks::command{r.below(4), r.between(1, 3)}; }, .seeds = 1};
}

bool says(const machine_report& told, const std::string& words) {
    UNSCOPED_INFO(told.text);
    return told.text.find(words) != std::string::npos;
}

}  // namespace

TEST_CASE("a machine with feeds of events without operator== passes without a warning") {
    const machine_report told = check_machine(test_with(bug::none));
    CHECK(says(told, "1 seed passed\n"));
    CHECK(told.warnings.empty());
}

TEST_CASE("a snapshot that loses a part of a feed fails the test, with or without a read") {
    const auto [which, words] = GENERATE(table<bug, std::string>({
        {bug::loses_feed, "a feed differs, in field 2 of locks: cursor 0 instead of 1"},
        {bug::loses_feeds_of_owners, "a feed differs, in field 3 of locks: size 0 instead of 1"},
        {bug::loses_field_of_event, "a feed differs, in field 2 of grant: 0 instead of "},
    }));
    machine_test<locks> test = test_with(which);
    if (GENERATE(false, true)) test.read = [](const locks& l, auto&) { return std::to_string(l.ends.size()); };
    const machine_report told = check_machine(test);
    CHECK_FALSE(told.passed);
    CHECK(says(told, words));
    CHECK(says(told, "Likely cause: serialize() leaves out a field"));
}

TEST_CASE("operator== and digest() excuse a cache, but no feed") {
    const machine_test<counter> test{.draw = [](random_generator& r) { return r.below(9); }, .seeds = 0};
    planted = bug::none;
    CHECK(says(check_machine(test), "0 seeds passed\n"));
    planted = bug::loses_feed;
    CHECK(says(check_machine(test), "a feed differs, in field 3 of counter"));
}

TEST_CASE("a lost feed is found behind private fields") {
    machine_test<private_counter> test{.draw = [](random_generator& r) { return r.below(9); }, .seeds = 1};
    test.read = [](const private_counter& c, random_generator&) { return std::to_string(c.sum()); };
    planted = bug::none;
    CHECK(says(check_machine(test), "1 seed passed\n"));
    planted = bug::loses_feed;
    const machine_report told = check_machine(test);
    CHECK(says(told, "a feed differs, and gives its events other cursors"));
    CHECK(says(told, "Likely cause: serialize() leaves out a field of the machine"));
    CHECK(says(told, "Shrunk to 2 commands"));
}

TEST_CASE("events whose operator== compares pointers accuse nobody") {
    const machine_test<announcer> test{.draw = [](random_generator&) { return true; },
                                       .seeds = 0,
                                       .read = [](const announcer&, random_generator&) { return ""; }};
    CHECK(says(check_machine(test), "0 seeds passed\n"));
}

TEST_CASE("the events of a feed are found across pages, and without the dropped ones") {
    feed<int> numbers(600);
    CHECK(sim::detail::events_in(numbers).empty());
    for (int i = 1; i <= 1000; ++i) numbers.push(i);
    const std::vector<int> kept = sim::detail::events_in(numbers);
    REQUIRE(kept.size() == 600);
    CHECK((kept.front() == 401 && kept.back() == 1000));
}

TEST_CASE("check_transition finds a lock that expires before its deadline") {
    const auto ends_in_time = [](const transition<locks>& t) {
        for (const auto& [lock, end] : t.before.ends)
            if (!t.after.ends.contains(lock) && t.at.now < end) return "a lock has expired early";
        return "";
    };
    machine_test<locks> test = test_with(bug::expires_early);
    test.check_transition = ends_in_time;
    const machine_report told = check_machine(test);
    CHECK(says(told, "`check_transition` is false after on_time() at "));
    CHECK(says(told, ": a lock has expired early"));
    CHECK(says(told, "Shrunk to 2 commands"));
    CHECK(check_machine(test, parse_scenario(to_text(told.scenario)).what).text == told.text);
    planted = bug::none;
    CHECK(check_machine(test).passed);
}

TEST_CASE("check_transition gets the command, its answer and its context, beside check_step") {
    int timers = 0, commands = 0, steps = 0;
    machine_test<locks> test = test_with(bug::none);
    test.check_step = [&steps](const auto&...) { return ++steps != 0; };
    test.check_transition = [&](const transition<locks>& t) {
        ++(t.command ? commands : timers);
        if (!t.command) return !t.answer && t.before.next_due() <= t.at.now && t.after.ends != t.before.ends;
        if (t.before.ends.contains(t.command->lock)) return !*t.answer;
        return *t.answer && t.after.ends.at(t.command->lock) == t.at.now + 2s &&
               sim::detail::events_in(t.after.of_owners.at(t.command->owner)).back() == t.at.index;
    };
    CHECK(says(check_machine(test), "1 seed passed\n"));
    CHECK(timers > 100);
    CHECK(commands == steps);
}

}  // namespace feeds_and_transitions_test
