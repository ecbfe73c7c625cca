// Tests check_machine as its users do: it passes correct machines, and explains the faults of others.
#include <tests/catch.hpp>

#include <sim/check_machine.hpp>

#include <cereal/types/string.hpp>
#include <cereal/types/unordered_map.hpp>

#include <chrono>
#include <memory>
#include <set>
#include <stdexcept>
#include <string>
#include <unordered_map>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

enum class flaw {
    none,
    forgets_count,    ///< the field is in every answer
    forgets_bonus,    ///< the field shows in the answer to every thousandth command
    forgets_unasked,  ///< the field shows in no answer, but changes other fields
    forgets_amount,   ///< of the command
    forgets_serial,   ///< of the answer
    forgets_pages,    ///< the field changes once in 3,000 commands
    static_counter,
    rare_chance,
    throws,
    loses_money,
    loads_less,
};
flaw with = flaw::none;

/// Has neither operator== nor digest().
struct bank {
    struct command {
        std::string from, to;
        std::int64_t amount = 0;
        void serialize(auto& ar) {
            ar(from, to);
            if (with != flaw::forgets_amount) ar(amount);
        }
    };
    struct answer {
        std::int64_t left = 0;
        std::uint64_t serial = 0;
        void serialize(auto& ar) {
            ar(left);
            if (with != flaw::forgets_serial) ar(serial);
        }
    };

    std::unordered_map<std::string, std::int64_t> accounts;
    std::uint64_t count = 0, since_bonus = 800, unasked = 0, sum_of_unasked = 0;
    std::int64_t pages = 0;

    answer apply(const command& c) {
        static std::uint64_t everywhere = 0;
        static random_generator chance;
        if (with == flaw::throws && c.amount == 7) throw std::runtime_error("seven is unlucky");
        accounts[c.from] -= c.amount;
        if (with != flaw::loses_money || c.amount != 7) accounts[c.to] += c.amount;
        sum_of_unasked += ++unasked;
        if (unasked % 3000 == 0) ++pages;
        const bool has_bonus = ++since_bonus % 1000 == 0 || (with == flaw::rare_chance && chance.one_in(20));
        return {accounts[c.from] + pages + (has_bonus ? 1 : 0), with == flaw::static_counter ? ++everywhere : ++count};
    }
    template <class Archive>
    void serialize(Archive& ar) {
        ar(accounts);
        if (with != flaw::forgets_count) ar(count);
        if (with != flaw::forgets_bonus) ar(since_bonus);
        if (with != flaw::forgets_unasked) ar(unasked);
        if (with != flaw::forgets_pages) ar(pages);
        if (with != flaw::loads_less || Archive::is_saving::value) ar(sum_of_unasked);
    }
};

machine_test<bank> test_of(flaw planted) {
    with = planted;
    machine_test<bank> test;
    test.seeds = 3;
    test.draw = [](random_generator& r) {
        return bank::command{std::to_string(r.below(20)), std::to_string(r.below(20)),
                             static_cast<std::int64_t>(r.between(1, 10))};
    };
    test.holds = [](const bank& b) {
        std::int64_t sum = 0;
        for (const auto& [name, money] : b.accounts) sum += money;
        return sum == 0;
    };
    return test;
}

/// Runs the first seeds without shrinking them.
std::string first_failure(flaw planted) {
    const machine_test<bank> test = test_of(planted);
    for (std::uint64_t seed = 0; seed < test.seeds; ++seed) {
        const drawing how{.workload = workload_kind::machine, .faulty = std::chrono::seconds(8)};
        if (machine_report report = check_machine(test, draw_scenario(seed, how)); !report.passed) return report.text;
    }
    return "none";
}

void check_says(const std::string& text, std::initializer_list<const char*> parts) {
    INFO(text);
    for (const char* part : parts) CHECK(text.find(part) != std::string::npos);
}

/// Its operator== compares a pointer, and it is saved through snapshot().
struct shared_list {
    using command = std::string;
    using answer = std::uint64_t;
    std::shared_ptr<const std::string> text = std::make_shared<const std::string>();

    answer apply(const command& c) {
        text = std::make_shared<const std::string>(*text + c);
        return text->size();
    }
    shared_list snapshot() const { return *this; }
    void save(auto& ar) const { ar(*text); }
    void load(auto& ar) {
        std::string loaded;
        ar(loaded);
        text = std::make_shared<const std::string>(std::move(loaded));
    }
    friend bool operator==(const shared_list&, const shared_list&) = default;
};

/// Only reads show the field that serialize() leaves out.
struct last_value {
    using command = std::uint64_t;
    using answer = bool;
    std::uint64_t last = 0, count = 0;

    answer apply(const command& c) {
        last = c;
        return ++count % 2 == 0;
    }
    void serialize(auto& ar) { ar(count); }
    friend bool operator==(const last_value&, const last_value&) = default;
};

/// No answer depends on either field that serialize() leaves out.
template <bool MarksNote>
struct noted_sum {
    struct command {
        int amount = 0, urgency = 0;
        void serialize(auto& ar) { ar(amount); }
    };
    using answer = int;
    int sum = 0, note = 0;

    answer apply(const command& c) { return sum += c.amount; }
    void serialize(auto& ar) {
        ar(sum);
        if constexpr (MarksNote) ar(derived(note));
    }
};

/// Its clock first ticks a second after its first command.
struct stopwatch {
    using command = bool;
    using answer = std::int64_t;
    static answer apply(command) {
        static const auto first = std::chrono::steady_clock::now();
        return (std::chrono::steady_clock::now() - first) / std::chrono::seconds(1);
    }
    void serialize(auto&) {}
};

}  // namespace

TEST_CASE("a correct machine with an unordered_map passes, and the report counts the faults") {
    const machine_report report = check_machine(test_of(flaw::none));
    const test_counts& c = report.counts;
    CHECK(report.text == "3 seeds passed\n" + to_text(c));
    CHECK(report.passed);
    for (const std::uint64_t count : {c.crashes, c.partitions, c.disk_faults, c.elections, c.calls}) CHECK(count > 0);
    CHECK(c.faults > c.crashes + c.partitions + c.disk_faults);
    CHECK(c.commands_alone == 12'000);
}

TEST_CASE("an operator== that compares pointers accuses nobody") {
    machine_test<shared_list> test;
    test.seeds = 1;
    test.draw = [](random_generator& r) { return std::to_string(r.below(100)); };
    CHECK(check_machine(test).text.starts_with("1 seed passed\n"));
}

TEST_CASE("a field that serialize() leaves out is found and named as the cause") {
    constexpr const char* cause = "Likely cause: serialize() leaves out a field of the machine";
    check_says(first_failure(flaw::forgets_count),
               {": node ", " answers command ", "It has loaded a snapshot", cause, "Shrunk to 2 commands"});
    check_says(first_failure(flaw::forgets_bonus), {"but the reference machine answers {", cause});
    check_says(first_failure(flaw::forgets_unasked), {"serialize() writes other values", cause});
    check_says(first_failure(flaw::forgets_amount), {"leaves out a field of the command"});
    check_says(first_failure(flaw::forgets_serial), {"leaves out a field of the answer"});
    check_says(first_failure(flaw::loads_less), {"reads fewer bytes than were written"});
}

TEST_CASE("a lost field that seldom changes is found without a cluster, and its scenario repeats that") {
    machine_test<bank> test = test_of(flaw::forgets_pages);
    test.seeds = 1;
    const machine_report report = check_machine(test);
    check_says(report.text, {"a copy of the machine answers command 3", "leaves out a field of the machine"});
    CHECK(check_machine(test, parse_scenario(to_text(report.scenario)).what).text == report.text);
}

TEST_CASE("a clock in seconds is found by a test that needs less than a second") {
    const machine_test<stopwatch> test{.draw = [](random_generator&) { return true; }, .seeds = 0};
    check_says(check_machine(test).text, {"apply() is not deterministic"});
}

TEST_CASE("operator== reveals a lost field that no answer shows") {
    machine_test<last_value> test;
    test.draw = [](random_generator& r) { return r.between(1, 100); };
    const scenario one = parse_scenario("scenario 1\nworkload machine\nnodes 1\nfaulty 1s\n").what;
    check_says(check_machine(test, one).text, {"operator== tells the two apart", "leaves out a field of the machine"});
}

TEST_CASE("a test fails if a node would refuse the machine or a command") {
    const scenario alone = parse_scenario("scenario 1\nworkload machine\nalone 5\n").what;
    const auto report_of = [&]<class M>(const M&, int urgency) {
        const auto draw = [urgency](random_generator&) { return typename M::command{1, urgency}; };
        return check_machine(machine_test<M>{.draw = draw}, alone);
    };
    CHECK(report_of(noted_sum<true>(), 0).passed);
    check_says(report_of(noted_sum<true>(), 1).text, {"a node refuses command 1", " of `command`"});
    const machine_report unmarked = report_of(noted_sum<false>(), 0);
    CHECK_FALSE(unmarked.passed);
    check_says(unmarked.text, {"a node refuses to start", " of `noted_sum`"});
}

TEST_CASE("an apply() that is not deterministic is found") {
    check_says(first_failure(flaw::static_counter), {"answers command 1 {\"", "Likely cause: apply() is not determ"});
    check_says(first_failure(flaw::rare_chance), {"apply() is not deterministic"});
}

TEST_CASE("an apply() that throws is found, with its command") {
    check_says(first_failure(flaw::throws), {"apply() throws an exception at command", ", 7}: seven is unlucky"});
}

TEST_CASE("a failure is shrunk, and its scenario repeats it") {
    const machine_test<bank> test = test_of(flaw::loses_money);
    const machine_report report = check_machine(test);
    REQUIRE_FALSE(report.passed);
    check_says(report.text, {"`holds` is false after command", ", 7}.\n"});
    CHECK(report.scenario.script.size() == 1);
    CHECK(report.scenario.faults.empty());

    const parsed_scenario saved = parse_scenario(to_text(report.scenario));
    REQUIRE(saved.wrong == "");
    CHECK(check_machine(test, saved.what).text == report.text);
    CHECK(check_machine(test_of(flaw::none), saved.what).passed);
}

TEST_CASE("a test without draw, or a scenario of another workload, fails with a reason") {
    CHECK(check_machine(machine_test<bank>()).text == "machine_test::draw is not set");
    CHECK(check_machine(test_of(flaw::none), scenario()).text == "the scenario lacks the line \"workload machine\"");
}

TEST_CASE("drawn runs of a machine use every fault that applies, and survive a round trip through text") {
    std::set<fault_kind> kinds;
    for (std::uint64_t seed = 0; seed < 20; ++seed) {
        const scenario drawn = draw_scenario(seed, {.workload = workload_kind::machine});
        const parsed_scenario read = parse_scenario(to_text(drawn));
        REQUIRE(read.wrong == "");
        CHECK(read.what.faults == drawn.faults);
        for (const fault& f : drawn.faults) kinds.insert(f.kind);
    }
    for (std::size_t k = 0; k < fault_kind_count; ++k) {
        const auto kind = static_cast<fault_kind>(k);
        INFO(fault_grammars[k].name);
        const bool is_drawn = kind != fault_kind::campaign && kind != fault_kind::restore &&
                              kind != fault_kind::copy_host && !hits_rare_steps(kind);
        CHECK(kinds.contains(kind) == (is_of_machines(kind) && is_drawn));
    }
}
