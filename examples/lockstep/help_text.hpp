// Lays out the help of a command, in the same way with every version of CLI11. package/help.awk reads this layout.
#pragma once

#include <string>

namespace CLI {
class App;
}

namespace program {

/// `name` is the whole command, such as "lockstep member add". The usage line shows the option_text() of each operand.
std::string help_text(const CLI::App& command, const std::string& name);

}  // namespace program
