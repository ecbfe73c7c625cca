// Tests check_upgrade as its users do: it passes a correct new version, and explains the mistakes of others.
#include <tests/catch.hpp>
#include <tests/machine/versioned_page.hpp>

#include <sim/check_machine.hpp>

#include <string>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

enum class slip {
    none,
    old_command_changes_new_field,
    old_command_seldom_changes_new_field,
    command_ignores_version,
    snapshot_ignores_version,
    answer_ignores_version,
    version_of_is_too_low,
    other_answer,
    other_state,
};
slip planted = slip::none;

template <class Amount = std::int64_t>
struct till {
    struct command {
        Amount amount = 0;
        void serialize(auto& ar) { ar(amount); }
    };
    using answer = std::int64_t;
    std::int64_t sum = 0, sales = 0;

    answer apply(const command& c) {
        ++sales;
        return sum += static_cast<std::int64_t>(c.amount);
    }
    void serialize(auto& ar) { ar(sum, sales); }
};

/// Command, answer and machine each have a new field.
template <std::uint32_t Version>
struct till_with_tips {
    static constexpr std::uint32_t version = Version;
    struct command {
        std::int64_t amount = 0, tip = 0;
        void serialize(auto& ar) {
            ar(amount);
            if (ar.version() >= Version || planted == slip::command_ignores_version) ar(tip);
        }
    };
    struct answer {
        std::int64_t sum = 0, paid = 0;
        void serialize(auto& ar) {
            ar(sum);
            if (ar.version() >= Version || planted == slip::answer_ignores_version) ar(paid);
        }
    };
    static std::uint32_t version_of(const command& c) {
        return c.tip == 0 || planted == slip::version_of_is_too_low ? 1 : Version;
    }
    std::int64_t tips = 0, sum = 0, sales = 0;

    answer apply(const command& c) {
        tips += c.tip;
        sales += planted == slip::other_state ? 2 : 1;
        sum += planted == slip::other_answer && c.amount == 7 ? 0 : c.amount;
        if (planted == slip::old_command_changes_new_field) ++tips;
        if (planted == slip::old_command_seldom_changes_new_field && sales % 1000 == 0) ++tips;
        return {sum, c.amount + c.tip};
    }
    void serialize(auto& ar) {
        ar(sum, sales);
        if (ar.version() >= Version || planted == slip::snapshot_ignores_version) ar(tips);
    }
};

template <std::uint32_t Version>
struct cereal_till : till<> {
    static constexpr std::uint32_t version = Version;
    versioned_page<Version - 1> page;
    void serialize(auto& ar) { ar(sum, sales, page); }
};

template <class New>
machine_test<New> test_with(slip which = slip::none) {
    planted = which;
    const auto draw = [](random_generator& r) {
        typename New::command c;
        c.amount = static_cast<std::uint8_t>(r.below(10));
        if constexpr (requires { c.tip; }) c.tip = r.one_in(4) ? 1 : 0;
        return c;
    };
    return {.draw = draw, .holds = [](const New& m) { return m.sum >= 0; }, .seeds = 1};
}

template <class Old = till<>, class New = till_with_tips<2>>
void check_refusal(slip which, const char* words) {
    const machine_test<New> test = test_with<New>(which);
    const machine_report report = check_upgrade<Old, New>(test);
    INFO(report.text);
    CHECK_FALSE(report.passed);
    CHECK(report.text.find(words) != std::string::npos);
    CHECK(check_upgrade<Old, New>(test, parse_scenario(to_text(report.scenario)).what).text == report.text);
}

}  // namespace

TEST_CASE("a correct new version passes, with an upgrade under faults in each seed") {
    auto test = test_with<till_with_tips<2>>();
    test.seeds = 3;
    const machine_report report = check_upgrade<till<>, till_with_tips<2>>(test);
    CHECK(report.text == "3 seeds passed\n" + to_text(report.counts));
    CHECK(report.counts.crashes > 0);
    std::uint64_t founders = 0;
    for (std::uint64_t seed = 0; seed < test.seeds; ++seed) founders += founders_of(draw_machine_scenario(seed)).size();
    CHECK(report.counts.upgrades == founders);
}

TEST_CASE("a rewritten machine may keep its version") {
    struct index {
        std::int64_t unused[2] = {-1, -1};
    };
    struct rewritten : index, till<> {};
    CHECK(check_upgrade<rewritten, till<>>(test_with<till<>>()).passed);
}

TEST_CASE("an old command that changes a new field is found") {
    check_refusal(slip::old_command_changes_new_field, "an old command changes a new field");
    check_refusal(slip::old_command_seldom_changes_new_field, "an old command changes a new field");
}

TEST_CASE("a format that changes within a version is found") {
    check_refusal<till<>, till_with_tips<1>>(slip::none, "the command has changed");
    check_refusal<till<>, till<double>>(slip::none, "fails its calls with newer_format");
    check_refusal(slip::command_ignores_version, "the command has changed");
    check_refusal(slip::snapshot_ignores_version, "do not read and write the same snapshots");
    check_refusal(slip::answer_ignores_version, "a new field of the answer");
    check_refusal(slip::version_of_is_too_low, "version_of() names a version that lacks the field");
    check_refusal<till_with_tips<2>, till<>>(slip::none, "lower `version`");
}

TEST_CASE("an upgrade that a node refuses for its types fails with the node's message") {
    check_refusal<till<>, till<double>>(slip::none, "this program has changed the command of version 1");
    check_refusal(slip::snapshot_ignores_version, "this program has changed the state of version 1");
}

TEST_CASE("an old command with a new meaning is found") {
    check_refusal(slip::other_answer, "treat an old command differently");
    check_refusal(slip::other_state, "leaves another state");
}

TEST_CASE("an upgrade by a class version of cereal fails, with a warning that names it") {
    check_refusal<cereal_till<1>, cereal_till<2>>(slip::none, "Warning: the machine uses a cereal class version");
}

TEST_CASE("an upgrade without old commands gets a warning") {
    auto test = test_with<till_with_tips<2>>();
    test.draw = [](random_generator&) { return till_with_tips<2>::command{1, 1}; };
    const machine_report report = check_upgrade<till<>, till_with_tips<2>>(test);
    CHECK(report.passed);
    CHECK(report.text.find("no command of the old version") != std::string::npos);
}
