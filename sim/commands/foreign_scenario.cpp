#include <sim/commands/foreign_scenario.hpp>

namespace lockstep::sim::commands {

std::string why_foreign(const scenario& what) {
    const auto needs = [](const std::string& code, const std::string& function) {
        return code + ", which lockstep-sim does not have. Pass it to " + function +
               "(test, scenario) in your own test";
    };
    if (what.workload == workload_kind::service) return needs("the scenario is for a service", "check_service");
    if (what.workload != workload_kind::machine || what.state_machine == built_in_machine) return {};
    if (!what.state_machine.empty())
        return needs("the scenario is for the state machine \"" + what.state_machine + "\"", "check_machine");
    if (what.script.empty()) return {};
    return needs("the scenario seems to be for a state machine of your own", "check_machine") +
           ". To run the built-in machine instead, add the line \"state-machine built-in\"";
}

}  // namespace lockstep::sim::commands
