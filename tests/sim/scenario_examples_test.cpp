// The examples with which a malformed line of a scenario is refused.
#include <sim/core/scenario.hpp>
#include <sim/core/scenario_examples.hpp>

#include <tests/catch.hpp>

#include <algorithm>
#include <array>
#include <string>
#include <utility>

TEST_CASE("each example of a scenario's line is valid in some workload") {
    auto lines = lockstep::sim::detail::setting_examples();
    for (const std::string& event : lockstep::sim::detail::event_examples()) lines.push_back("at 1s " + event);
    const std::array settings{"", "keys", "workload machine", "workload groups", "workload turns"};
    for (const std::string& line : lines) {
        const auto takes_it = [&](const std::string& setting) {
            return lockstep::sim::parse_scenario("scenario 1\n" + setting + "\n" + line).wrong.empty();
        };
        INFO(line);
        CHECK(std::ranges::any_of(settings, takes_it));
    }
}

TEST_CASE("only a malformed line gets an example, which has its keyword") {
    const std::pair<std::string, std::string> cases[] = {{"at 3s pause node 1 for 2s", "at 1s pause 1 for 2s"},
                                                         {"at 3s cut 1|2 for 2s", "at 1s cut 1 | 2 for 2s"},
                                                         {"At 3 s Wipe 1", "at 1s wipe 1 for 2s"},
                                                         {"slow 2", "at 1s slow 1 by 2 for 2s"},
                                                         {"at 3s expect leader 1", "at 1s expect 1 leads"},
                                                         {"faulty 30", "faulty 20s"},
                                                         {"at 3s pause 7 for 2s", ""},
                                                         {"seed 1\nseed 2", ""}};
    for (const auto& [line, example] : cases)
        CHECK(lockstep::sim::parse_scenario("scenario 1\n" + line + "\nquiet\n").example == example);
}
