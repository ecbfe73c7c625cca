// Checks the values of a command for the history, and runs it.
#include "history_commands.hpp"

#include "../client/admin_client.hpp"
#include "../client/node_connection.hpp"
#include "../state_place.hpp"
#include "when.hpp"

#include <lockstep/base/parse_number.hpp>
#include <lockstep/folder/http/query.hpp>
#include <lockstep/folder/http/wording/cluster_view.hpp>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <string_view>

namespace program {
namespace {

struct history_command {
    std::string_view name;
    int (*run)(node_connection&, const history_request&);
    const char* required = nullptr;  ///< the operand that must be given
};

constexpr history_command all_history_commands[] = {
    {"log", print_log},
    {"show", print_tree},
    {"cat", print_file, "PATH"},
    {"restore", restore_paths, "PATH"},
    {"history", print_history},
    {"history trim", trim_history},
    {"history purge", purge_history, "PATH"},
    {"watch", watch_changes},
    {"why", print_why, "PATH"},
    {"conflicts", print_conflicts},
    {"resolve", resolve_conflicts, "COPY"},
    {"untrack", untrack_paths, "PATH"},
    {"release", release_paths, "PATH"},
};

/// Reads "FIRST-LAST", or a single index.
std::optional<index_range> parse_range(std::string_view text) {
    const std::size_t dash = text.find('-');
    const auto first = lockstep::parse_number<std::uint64_t>(text.substr(0, dash));
    const auto last = dash == text.npos ? first : lockstep::parse_number<std::uint64_t>(text.substr(dash + 1));
    if (!first || !last || *first > *last) return std::nullopt;
    return index_range{*first, *last};
}

/// Returns what is wrong with the options, or nothing.
std::string check_history_options(const command_line& line) {
    const history_arguments& given = line.history;
    if (given.limit && !lockstep::parse_number<std::uint64_t>(*given.limit))
        return "-n " + *given.limit + ": expected a number";
    if (given.after && !lockstep::parse_number<std::uint64_t>(*given.after))
        return "--after " + *given.after + ": expected an index, as `lockstep log` shows it";
    if (given.unchanged_since && !lockstep::parse_number<std::uint64_t>(*given.unchanged_since))
        return "--unchanged-since " + *given.unchanged_since + ": expected an index, as `lockstep log` shows it";
    if (given.unchanged_since && given.to) return "--unchanged-since and --to exclude each other";
    if (given.removals && !parse_range(*given.removals))
        return "--removals " + *given.removals + ": expected indexes of `lockstep log`, such as 219-418";
    if (given.removals && given.at) return "--removals and --at exclude each other";
    if (given.at && given.follows) return "--at and --follow exclude each other";
    if (given.to == "") return "--to is empty: name a directory";
    if (given.cursor == "") return "--cursor is empty: name a file";
    if (given.deletes && given.to) return "--delete and --to exclude each other: no history has the files of DIR";
    if (given.deletes && !given.at) return "--delete needs --at";
    if (given.program && given.program->empty()) return "a program is required after --";
    if (given.merges && given.keep) return "--merge and --keep exclude each other";
    if (line.command == "resolve" && !given.merges && given.keep != "copy" && given.keep != "original")
        return "--merge, --keep copy or --keep original is required";
    return {};
}

/// Empty if the node takes edits.
std::string why_no_edits(const node_target& target, const local_node& place) {
    if (std::error_code error; !std::filesystem::exists(place.directory, error) && !error)
        return place.directory +
               " is gone: mount its disk or move it back, or copy its files out with `restore --to DIR`";
    const answer got = ask_status(target);
    for (const auto kind : {lockstep::member_kind::reader, lockstep::member_kind::witness})
        if (lockstep::wording::view::is_a(kind, got.body)) return refusal_of(kind);
    return {};
}

/// Complains, and returns nothing, if an operand is no path of the tree.
std::optional<std::vector<std::string>> tree_paths(const local_node& place, const std::vector<std::string>& operands) {
    std::vector<std::string> paths;
    for (const std::string& operand : operands) {
        auto path = tree_path(place, operand);
        if (!path) return std::nullopt;
        paths.push_back(std::move(*path));
    }
    return paths;
}

}  // namespace

std::optional<int> run_history_command(const command_line& line, node_target target) {
    const auto* const command = std::ranges::find(all_history_commands, line.command, &history_command::name);
    if (command == std::end(all_history_commands)) return std::nullopt;
    const history_arguments& given = line.history;
    if (command->required && line.operands.empty())
        return complain(command->required + (" is required (see lockstep " + line.command + " --help)"), wrong_usage);
    if (const std::string wrong = check_history_options(line); !wrong.empty()) return complain(wrong, wrong_usage);
    const parsed_when when = given.at ? parse_when(*given.at, std::chrono::system_clock::now()) : parsed_when();
    if (!when.problem.empty()) return complain("--at " + given.at.value_or("") + ": " + when.problem, wrong_usage);

    // The operand of `conflicts` may also name the node by its state directory.
    const bool names_state = line.command == "conflicts" && !line.operands.empty() && !target.directory &&
                             holds_state(line.operands.front());
    if (!line.operands.empty()) (names_state ? target.directory : target.path) = line.operands.front();
    const auto place = find_local_node(target);
    if (!place) return 1;
    if (line.command == "resolve" || line.command == "untrack" || (line.command == "restore" && !given.to))
        if (const std::string why = why_no_edits(target, *place); !why.empty()) return complain(why);
    const auto paths = tree_paths(*place, names_state ? std::vector<std::string>() : line.operands);
    if (!paths) return wrong_usage;
    const history_request asked{.path = paths->empty() ? std::string() : paths->front(),
                                .paths = *paths,
                                .at = when.at,
                                .limit = given.limit.value_or(""),
                                .after = given.after.value_or(""),
                                .unchanged_since = given.unchanged_since.value_or(""),
                                .to = given.to.value_or(""),
                                .cursor = given.cursor.value_or(""),
                                .program = given.program.value_or(std::vector<std::string>()),
                                .json = line.json,
                                .deletes = given.deletes,
                                .is_dry = given.is_dry,
                                .counts_own = given.counts_own,
                                .keeps_copy = given.keep == "copy",
                                .merges = given.merges,
                                .takes_all = line.all,
                                .removals = parse_range(given.removals.value_or(""))};
    node_connection node(*place);
    const int code = given.follows ? follow_file(node, asked) : command->run(node, asked);
    return std::fflush(stdout) == 0 && std::ferror(stdout) == 0 ? code : complain("cannot write the output");
}

}  // namespace program
