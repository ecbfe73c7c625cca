// Parses operation histories from other tools: Jepsen logs of a register, and operations on a string key-value store.
// The format is detected from the content. See docs/simulator.md, "Linearizability".
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/testing/models.hpp>

#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace lockstep::sim {

using register_history =
    std::vector<testing::operation<testing::register_model::input, testing::register_model::output>>;
using text_map_history =
    std::vector<testing::operation<testing::text_map_model::input, testing::text_map_model::output>>;

struct parsed_history {
    std::variant<register_history, text_map_history> what;
    std::string wrong;  ///< an error such as "line 3: ..."; empty on success
};
/// Line numbers serve as times. An operation that never returned, or whose result is unknown, may have taken effect.
LOCKSTEP_DECL parsed_history parse_history(std::string_view text);

LOCKSTEP_DECL testing::check_result check(const parsed_history& history, const testing::check_limits& limits);
/// The number of operations.
LOCKSTEP_DECL std::size_t size(const parsed_history& history);
/// Describes one operation in words.
LOCKSTEP_DECL std::string describe(const parsed_history& history, std::size_t operation);

}  // namespace lockstep::sim

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <sim/commands/history/impl/history_file.ipp>
#endif
