// The commands and options of the program, and their help texts. Values stay text: each command checks its own.
#pragma once

#include "run_arguments.hpp"

#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace program {

constexpr int wrong_usage = 2;  ///< an exit status

struct command_line {
    std::string command;                   ///< such as "status" or "member remove"
    std::optional<std::string> operand;    ///< the command's PATH or ID
    std::vector<std::string> directories;  ///< each DIR, -C and --dir
    std::optional<std::string> admin, timeout, replace;
    bool json = false, verbose = false, all = false, force = false;
    run_arguments run;  ///< without its `directory` and `admin`
};

/// Returns an exit status instead if it has printed the help, the version or an error.
std::variant<command_line, int> read_command_line(std::vector<std::string> arguments);

}  // namespace program
