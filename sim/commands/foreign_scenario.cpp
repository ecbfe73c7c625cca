#include <sim/commands/foreign_scenario.hpp>

#include <chrono>

namespace lockstep::sim::commands {
namespace {

/// Earlier releases name no state machine. Their check_machine() writes a fixed head, one seed and a short run.
/// Their lockstep-sim begins a shrunk scenario with a comment, and draws longer runs by default.
bool resembles_earlier_report(const scenario& what, std::string_view source) {
    constexpr duration faulty_max = std::chrono::seconds(8);
    return source.starts_with("scenario 1") && source.find("\nseed ") != source.npos &&
           source.find("\ncalm 120s") != source.npos && what.expected.empty() &&
           (what.alone != 0 || what.faulty <= faulty_max);
}

}  // namespace

std::string why_foreign(const scenario& what, std::string_view source) {
    const auto needs = [](const std::string& code, const std::string& function) {
        return code + ", which lockstep-sim does not have. Pass it to " + function +
               "(test, scenario) in your own test";
    };
    if (what.workload == workload_kind::service) return needs("the scenario is for a service", "check_service");
    if (what.workload != workload_kind::machine || what.state_machine == built_in_machine) return {};
    if (!what.state_machine.empty())
        return needs("the scenario is for the state machine \"" + what.state_machine + "\"", "check_machine");
    if (what.script.empty() && !resembles_earlier_report(what, source)) return {};
    return needs("the scenario seems to be for a state machine of your own", "check_machine") +
           ". To run the built-in machine instead, add the line \"state-machine built-in\"";
}

}  // namespace lockstep::sim::commands
