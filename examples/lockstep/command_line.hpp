// The commands and options of the program, and their help texts. Values stay text: each command checks its own.
#pragma once

#include "run/options_file.hpp"
#include "run/run_arguments.hpp"

#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace program {

constexpr int wrong_usage = 2;  ///< an exit status

/// The options of the commands in history_commands.hpp.
struct history_arguments {
    std::optional<std::string> at, limit, to, after, cursor, keep, unchanged_since, removals;
    std::optional<std::vector<std::string>> program;  ///< the words after --
    bool follows = false, deletes = false, is_dry = false, counts_own = false, merges = false;
};

struct lock_arguments {
    std::optional<std::string> ttl, gone;
    bool no_wait = false;
};

struct command_line {
    std::string command;                   ///< such as "status" or "member remove"
    std::vector<std::string> operands;     ///< all but a DIR
    std::vector<std::string> directories;  ///< each DIR, -C and --dir
    std::optional<std::string> admin, token, timeout, replace, config, path;
    bool json = false, verbose = false, all = false, force = false, readers = false;
    std::vector<lockstep::newcomer_role> roles;  ///< of `invite`
    history_arguments history;
    lock_arguments lock;
    run_arguments run;  ///< without its `directory` and `admin`
    options_file file;  ///< of --config; its settings are in the members above
};

/// Returns an exit status instead if it has printed the help, the version or an error.
std::variant<command_line, int> read_command_line(std::vector<std::string> arguments);

}  // namespace program
