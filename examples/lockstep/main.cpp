// lockstep: keeps a directory identical on every node of a cluster. Checks the values of a command, and runs it.
#include "algorithms.hpp"
#include "client/local_node.hpp"
#include "command_line.hpp"
#include "commands.hpp"
#include "history/history_commands.hpp"
#include "lock/lock.hpp"
#include "recover.hpp"
#include "run/state_records.hpp"
#include "state_place.hpp"

#include <algorithm>
#include <cstdio>
#include <optional>
#include <string>
#include <variant>

namespace program {
namespace {

using what = lockstep::member_change::what;

int misused(const std::string& line) { return complain(line, wrong_usage); }

int misused_id(const std::string& name, const std::string& text) {
    return misused(name + " " + text + ": expected a node's id, as `lockstep members` shows it");
}

int misused_timeout(const command_line& line) {
    return misused("--timeout " + line.timeout.value_or("") + ": expected a time such as 30s, at most 24h");
}

int run_command(const command_line& line, const std::optional<std::string>& directory) {
    run_arguments given = line.run;
    given.directory = directory;
    given.admin = line.admin;
    given.reader = given.reader || !given.only.empty();
    run_settings settings;
    if (auto wrong = check_run(given, settings); !wrong.empty()) return misused(line.file.place_of(wrong) + wrong);
    if (const file_refusal wrong = read_named_files(given, settings); !wrong.text.empty())
        return complain(line.file.place_of(wrong.text) + wrong.text, wrong.is_unreadable ? 1 : wrong_usage);
    return run(settings);
}

int barrier_command(const command_line& line, const node_target& node) {
    std::chrono::milliseconds timeout{};
    if (!parse_duration(line.timeout.value_or("30s"), timeout)) return misused_timeout(line);
    return wait_for_barrier(node, timeout, lockstep::scope_with(line.all, line.readers));
}

/// Removes "./" before a path and "/" behind it. Empty if the path is absolute or names no entry of the directory.
std::string entry_path(std::string path) {
    while (path.starts_with("./")) path.erase(0, 2);
    while (path.ends_with("/")) path.pop_back();
    return path == "." || path.starts_with("/") ? std::string() : path;
}

/// Whether the PATH of a command for removals is a path on this machine, and not one as `lockstep status` prints it.
bool is_path_on_machine(const std::string& path, const node_target& node) {
    if (node.admin || path.empty()) return false;
    if (path.starts_with('/')) return true;
    return !node.directory && (path.starts_with("../") || !search_local_node(node, /*takes_admin=*/true).node);
}

int decide_removals_at(const std::string& given, node_target node, lockstep::removal_choice choice) {
    node.path = given;
    const auto place = find_local_node(node);
    if (!place) return 1;
    const auto path = tree_path(*place, given);
    return path ? decide_removals(node, *path, choice) : wrong_usage;
}

int removals_command(const command_line& line, const node_target& node, lockstep::removal_choice choice) {
    const bool has_path = !line.operands.empty();
    if (has_path && is_path_on_machine(line.operands[0], node))
        return decide_removals_at(line.operands[0], node, choice);
    const std::string path = has_path ? entry_path(line.operands[0]) : "";
    if (has_path && path.empty())
        return misused("PATH is " + (line.operands[0].empty() ? std::string("empty") : line.operands[0]) +
                       ": expected a path as `lockstep status` prints it, or none for all paths");
    // Below the top, the user may mean another file of that name.
    if (const auto here = real_directory("."); here && has_path && !node.admin && !node.directory)
        if (const found_state found = find_state_upwards(*here); found.is_usable() && found.directory != *here)
            return misused("PATH starts at " + found.directory + ": run the command there, or name it with -C");
    return decide_removals(node, path, choice);
}

int invite_command(const command_line& line, const node_target& node) {
    lockstep::node_id replaces;
    if (line.replace && !parse_id(*line.replace, replaces)) return misused_id("--replace", *line.replace);
    if (line.roles.size() + (line.replace ? 1 : 0) > 1)
        return misused("--learner, --reader, --witness and --replace exclude each other");
    return invite(node, replaces, line.roles.empty() ? lockstep::newcomer_role::member : line.roles.front());
}

int request_change(const command_line& line, const node_target& node, const lockstep::member_change& change) {
    std::chrono::milliseconds timeout{};
    const char* const usual = change.kind == what::transfer ? "30s" : "10m";
    if (!parse_duration(line.timeout.value_or(usual), timeout)) return misused_timeout(line);
    return change_members(node, change, timeout);
}

/// Runs a change whose operand is the ID of a member.
int change_command(const command_line& line, const node_target& node, what kind) {
    lockstep::member_change change{kind, lockstep::no_node, line.force};
    if (line.operands.empty() && kind != what::transfer)
        return misused("the member's ID is required: `lockstep members` shows it");
    if (!line.operands.empty() && !parse_id(line.operands[0], change.node))
        return misused_id(line.command, line.operands[0]);
    return request_change(line, node, change);
}

int newcomer_command(const command_line& line, const node_target& node, what kind) {
    const bool replaces = kind == what::replace;
    if (line.operands.size() != (replaces ? 2u : 1u))
        return misused(std::string("the new node is required: lockstep ") +
                       (replaces ? "member replace OLD ID=HOST:PORT" : "member add ID=HOST:PORT"));
    lockstep::member_change change{kind, lockstep::no_node};
    if (replaces && !parse_id(line.operands[0], change.replaces)) return misused_id(line.command, line.operands[0]);
    address where;
    if (!parse_peer(line.operands.back(), change.node, where))
        return misused(line.command + " " + line.operands.back() + ": expected ID=HOST:PORT, such as 4=127.0.0.1:8004");
    change.address = where.text();
    return request_change(line, node, change);
}

/// Runs a command that asks a running node.
int request_command(const command_line& line, const node_target& node) {
    const std::string& command = line.command;
    if (command == "status")
        return print_status(node, line.json      ? status_form::json
                                  : line.verbose ? status_form::verbose
                                                 : status_form::summary);
    if (command == "page") return print_page_address(node);
    if (command == "barrier") return barrier_command(line, node);
    if (command == "verify") return verify_files(node, line.operands, line.json);
    if (command == "lock") return lock_command(line, node);
    if (command == "unlock") return unlock_command(line, node);
    if (command == "accept-removals") return removals_command(line, node, lockstep::removal_choice::accept);
    if (command == "restore-removals") return removals_command(line, node, lockstep::removal_choice::restore);
    if (command == "invite") return invite_command(line, node);
    if (command == "members") return print_members(node, line.json);
    if (command == "member add") return newcomer_command(line, node, what::add);
    if (command == "member replace") return newcomer_command(line, node, what::replace);
    if (command == "member remove") return change_command(line, node, what::remove);
    if (command == "member promote") return change_command(line, node, what::promote);
    if (command == "member demote") return change_command(line, node, what::demote);
    if (command == "secure") return request_change(line, node, {what::secure, lockstep::no_node});
    if (command == "transfer") return change_command(line, node, what::transfer);
    if (const auto code = run_history_command(line, node)) return *code;
    if (command == "member") return misused("a command is required: add, replace, remove, promote or demote");
    return misused("a command is required, such as run, status or barrier (see lockstep --help)");
}

/// The refusal of a command that needs files, if its node replicates a state machine. Otherwise empty.
std::string refusal_for_machine(const command_line& line, const node_target& node) {
    const std::string& command = line.command;
    const bool needs_no_files = command.empty() || command == "status" || command == "invite" ||
                                command == "transfer" || command.starts_with("member");
    // Without -C, an absolute PATH or --admin names the node, wherever the command is given.
    const auto is_absolute = [](const std::string& operand) { return operand.starts_with('/'); };
    const bool is_elsewhere = !node.directory && (line.admin || std::ranges::any_of(line.operands, is_absolute));
    if (needs_no_files || is_elsewhere) return {};
    const auto directory = machine_directory_of(node);
    if (!directory) return {};
    return "the node in " + *directory + " replicates a state machine, and `" + command +
           "` is for a replicated directory. Use status, members, member, transfer or invite";
}

int execute(const command_line& line) {
    if (line.directories.size() > 1)
        return misused("two directories are given, " + line.directories[0] + " and " + line.directories[1]);
    const bool runs = line.command == "run";
    if (const std::string lack = runs || !line.admin ? check_hash_algorithm() : ""; !lack.empty())
        return complain(lack, runs ? needs_person : 1);
    node_target node;
    if (!line.directories.empty()) node.directory = line.directories.front();
    node.path = line.path;
    node.is_for_users = line.command == "barrier" || line.command == "lock";
    if (const std::string refusal = refusal_for_machine(line, node); !refusal.empty())
        return complain(refusal, runs ? needs_person : 1);
    if (runs) return run_command(line, node.directory);
    if (node.directory && node.directory->empty()) return misused("DIR is empty: name a directory");
    if (line.path && line.path->empty()) return misused("--path is empty: write . for the current directory");
    if (line.command == "leave")
        return node.directory ? leave(*node.directory) : misused("a directory is required: lockstep leave DIR");
    if (line.command == "recover")
        return node.directory ? recover(*node.directory, line.force)
                              : misused("a directory is required: lockstep recover DIR");
    if (line.admin && node.directory)
        return misused("--admin and the directory " + *node.directory + " both name a node: give only one");
    if (line.admin && !parse_address(*line.admin, node.admin.emplace()))
        return misused("--admin " + *line.admin + ": expected HOST:PORT");
    if (line.token && !line.admin) return misused("--token is for a port: give --admin too, or omit it");
    if (line.command == "secure" && line.admin && !line.token)
        return misused("--token is required with `secure --admin`, because the port needs it once there are keys");
    if (const std::string wrong = line.token ? read_token(*line.token, node.token) : ""; !wrong.empty())
        return complain("--token: " + wrong);
    return request_command(line, node);
}

}  // namespace

}  // namespace program

int main(int argc, char** argv) {
    const auto read = program::read_command_line({argv + 1, argv + argc});
    const auto* line = std::get_if<program::command_line>(&read);
    return line ? program::execute(*line) : std::get<int>(read);
}
