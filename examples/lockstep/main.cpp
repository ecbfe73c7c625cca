// lockstep: keeps a directory identical on every node of a cluster.
#include "commands.hpp"
#include "option_names.hpp"
#include "printable.hpp"

#include <lockstep/version.hpp>

#include <CLI/CLI.hpp>

#include <algorithm>
#include <cstdio>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace program {
namespace {

constexpr int usage = 2;

/// The only host name that counts as loopback is localhost, because other names may resolve to any address.
bool is_loopback(const std::string& host) {
    const bool numbers = host.find_first_not_of("0123456789.") == std::string::npos;
    return host == "localhost" || host == "::1" || (numbers && host.rfind("127.", 0) == 0);
}

constexpr const char* refused_open =
    ": only loopback addresses are allowed without --insecure, because connections are not encrypted";

struct run_arguments {
    std::string id, dir, listen, admin, state, watcher = "auto", log_level = "info", inline_max = "64K",
                                               log_size = "64M", kept_max = "1G";
    std::vector<std::string> peers, admin_hosts;
    bool insecure = false, state_moved = false;
};

/// Parses a node id: a positive number of at most 18 digits, so that it fits into a signed 64-bit integer.
bool parse_id(const std::string& text, lockstep::node_id& id) {
    if (text.empty() || text.size() > 18 || text.find_first_not_of("0123456789") != std::string::npos) return false;
    id = lockstep::node_id(std::stoull(text));
    return id != lockstep::no_node;
}

/// Reads one "--peer ID=HOST:PORT". Returns an error message, or nothing.
std::string read_peer(const std::string& text, lockstep::peer_address& peer, address& where) {
    const auto equals = text.find('=');
    const std::string wanted = "--peer " + text + ": expected ID=HOST:PORT, such as 2=127.0.0.1:8002";
    if (equals == std::string::npos || !parse_id(text.substr(0, equals), peer.node)) return wanted;
    if (!parse_address(text.substr(equals + 1), where)) return wanted;
    peer.address = where.text();
    return {};
}

std::string check_addresses(const run_arguments& given, run_settings& out) {
    address listen;
    if (!parse_address(given.listen, listen)) return "--listen " + given.listen + ": expected HOST:PORT";
    if (!parse_address(given.admin, out.admin)) return "--admin " + given.admin + ": expected HOST:PORT";
    for (const auto& [option, at] : {std::pair{"--listen ", listen}, std::pair{"--admin ", out.admin}})
        if (!given.insecure && !is_loopback(at.host)) return option + at.text() + refused_open;
    if (listen.text() == out.admin.text())
        return "--admin " + given.admin + ": must not be the same address as --listen";
    for (const std::string& name : given.admin_hosts)
        if (name.empty() || name.find_first_of(":/*, ") != std::string::npos)
            return "--admin-host " + name + ": expected one host name without a port, such as node1.example.org";
    out.admin_hosts = given.admin_hosts;
    out.node.listen = listen.text();
    return {};
}

/// Reads the value of a size option. Returns an error message, or nothing.
std::string read_size(const std::string& option, const std::string& text, std::uint64_t least, std::uint64_t most,
                      std::uint64_t& out) {
    if (!parse_size(text, out)) return option + " " + text + ": expected a size such as 65536, 64K, 16M or 1G";
    if (out < least) return option + " " + text + ": must be at least " + std::to_string(least) + " bytes";
    if (out > most) return option + " " + text + ": must be at most " + std::to_string(most) + " bytes";
    return {};
}

std::string check_run(const run_arguments& given, run_settings& out) {
    for (const auto& [name, missing] :
         {std::pair{"--id", given.id.empty()}, std::pair{"--dir", given.dir.empty()},
          std::pair{"--listen", given.listen.empty()}, std::pair{"--admin", given.admin.empty()}})
        if (missing)
            return std::string(name) + " is required" + (std::string(name) == "--id" ? " (a positive integer)" : "");
    if (!parse_id(given.id, out.node.id))
        return "--id " + given.id + ": expected a positive integer of at most 18 digits";
    if (auto wrong = check_addresses(given, out); !wrong.empty()) return wrong;
    std::set<std::uint64_t> ids{out.node.id.value};
    std::set<std::string> addresses{out.node.listen};
    for (const auto& text : given.peers) {
        lockstep::peer_address peer;
        address where;
        if (auto wrong = read_peer(text, peer, where); !wrong.empty()) return wrong;
        if (!given.insecure && !is_loopback(where.host)) return "--peer " + text + refused_open;
        if (peer.node == out.node.id)
            return "--peer " + text + ": that is this node's own --id; list only the other nodes";
        if (!ids.insert(peer.node.value).second)
            return "--peer " + text + ": node " + std::to_string(peer.node.value) + " is named twice";
        if (!addresses.insert(peer.address).second)
            return "--peer " + text + ": that is already the address of " +
                   (peer.address == out.node.listen ? "this node's own --listen" : "another --peer");
        out.node.peers.push_back(std::move(peer));
    }
    if (ids.size() > 9) return "--peer: a cluster has at most 9 nodes";
    const std::map<std::string, lockstep::watcher_choice> watchers{{"auto", lockstep::watcher_choice::automatic},
                                                                   {"inotify", lockstep::watcher_choice::inotify},
                                                                   {"polling", lockstep::watcher_choice::polling}};
    const auto watcher = watchers.find(given.watcher);
    if (watcher == watchers.end()) return "--watcher " + given.watcher + ": expected auto, inotify or polling";
    if (auto wrong = read_size("--inline-max", given.inline_max, 0, 256 << 10, out.node.inline_max); !wrong.empty())
        return wrong;
    if (auto wrong = read_size("--kept-max", given.kept_max, 0, 1ull << 50, out.node.kept_bytes_max); !wrong.empty())
        return wrong;
    if (auto wrong = read_size("--log-size", given.log_size, 1 << 20, 16ull << 30, out.node.log_bytes_max);
        !wrong.empty())
        return wrong;
    out.node.log_tail_bytes = out.node.log_bytes_max / 4;
    if (!std::set<std::string>{"debug", "info", "warning", "error"}.contains(given.log_level))
        return "--log-level " + given.log_level + ": expected debug, info, warning or error";
    out.node.directory = given.dir;
    out.node.state_directory = given.state;
    out.node.state_moved = given.state_moved;
    out.node.watcher = watcher->second;
    out.log_level = given.log_level;
    return {};
}

/// The command line, divided before CLI11 sees it. CLI11 gives a meaning to words that can be file names, such as
/// "barrier" and "++". A PATH that it took for one of those would be missing, and no PATH means all paths.
struct command_line {
    std::vector<std::string> words;  ///< the command and its options
    std::optional<std::string> path;
    /// The first unknown argument. It is reported before other errors, since a misspelt option often causes them.
    std::optional<std::string> unknown;
};

command_line divide(CLI::App& app, const std::vector<std::string>& arguments) {
    const auto commands = app.get_subcommands([](const CLI::App*) { return true; });
    const CLI::App* command = &app;
    command_line line;
    bool options_ended = false;
    for (std::size_t i = 0; i < arguments.size() && !line.unknown; ++i) {
        const std::string& text = arguments[i];
        const bool has_next = i + 1 < arguments.size();
        const bool takes_path = !line.path && command->get_option_no_throw("PATH") != nullptr;
        const auto named = std::ranges::find_if(commands, [&](const auto* c) { return c->get_name() == text; });
        if (command == &app && named != commands.end()) {
            command = *named;
            line.words.push_back(text);
        } else if (options_ended || text.size() < 2 || text.front() != '-') {
            (takes_path ? line.path : line.unknown) = text;
            options_ended = false;  // options may follow the PATH
        } else if (text == "--" && takes_path && has_next) {
            options_ended = true;
        } else if (const auto* option = command->get_option_no_throw(text.substr(0, text.find('=')))) {
            line.words.push_back(text);
            const bool has_value = text.find('=') != std::string::npos;
            if (!has_value && has_next && option->get_expected_max() > 0) line.words.push_back(arguments[++i]);
        } else {
            line.unknown = text.substr(0, text.find('='));
        }
    }
    return line;
}

/// Removes "./" before a path and "/" behind it. Empty if the path is absolute or names no entry of the directory.
std::string entry_path(std::string path) {
    while (path.starts_with("./")) path.erase(0, 2);
    while (path.ends_with("/")) path.pop_back();
    return path == "." || path.starts_with("/") ? std::string() : path;
}

}  // namespace

int complain(const std::string& line, int code) {
    std::fprintf(stderr, "lockstep: %s\n", printable(with_option_names(line)).c_str());
    return code;
}

int main(int argc, char** argv) {
    CLI::App app{"Keeps a directory identical on every node of a cluster.", "lockstep"};
    app.set_version_flag("--version", std::string("lockstep ") + lockstep::library_version,
                         "print the version and exit");
    run_arguments given;
    auto* run_command = app.add_subcommand("run", "run a node until Ctrl-C or SIGTERM");
    run_command->add_option("--id", given.id, "this node's id, a positive integer that no other node has");
    run_command->add_option("--dir", given.dir, "the directory to keep identical; it must exist");
    run_command->add_option("--listen", given.listen, "HOST:PORT on which to listen for the other nodes");
    run_command->add_option("--admin", given.admin, "HOST:PORT on which to answer `lockstep status` and HTTP requests");
    run_command
        ->add_option("--admin-host", given.admin_hosts,
                     "a host name under which a loopback --admin address is reached, as through a proxy; give this "
                     "option once for each name")
        ->allow_extra_args(false);
    run_command
        ->add_option("--peer", given.peers, "ID=HOST:PORT of another node; give this option once for each other node")
        ->allow_extra_args(false);
    run_command->add_option("--state", given.state,
                            "directory for the node's Raft log and other state (default: DIR/.lockstep)");
    run_command->add_flag("--state-moved", given.state_moved,
                          "let this node vote although its state directory is a copy. Use it for one start only, after "
                          "moving the node or restoring all nodes");
    run_command->add_option("--watcher", given.watcher,
                            "how to find changes: auto, inotify or polling (default: auto)");
    run_command->add_option(
        "--inline-max", given.inline_max,
        "largest file that is sent inside the Raft log; larger ones are sent in chunks (default: 64K; at most 256K)");
    run_command->add_option("--log-size", given.log_size,
                            "size at which the Raft log is compacted into a snapshot; the newest quarter is kept for "
                            "slow nodes (default: 64M)");
    run_command->add_option("--kept-max", given.kept_max,
                            "disk space for old versions of files, which are kept while a program may have them open; "
                            "at this limit, updates of such files from other nodes wait (default: 1G)");
    run_command->add_option("--log-level", given.log_level,
                            "debug (also logs each change), info, warning or error (default: info)");
    run_command->add_flag("--insecure", given.insecure,
                          "allow addresses other than loopback; connections are not encrypted and not authenticated");

    std::string admin_text, timeout_text = "30s";
    bool json = false, verbose = false, all = false;
    const auto add_admin = [&](CLI::App* command) {
        command->add_option("--admin", admin_text,
                            "HOST:PORT of the node to ask: the --admin address of its `lockstep run`");
    };
    auto* status_command =
        app.add_subcommand("status", "show whether all nodes hold the same files, and what needs attention");
    add_admin(status_command);
    status_command->add_flag("--verbose", verbose,
                             "also print the node's role, Raft state, queue lengths and counters, one per line");
    status_command->add_flag("--json", json, "print everything as JSON");
    auto* barrier_command =
        app.add_subcommand("barrier", "wait until all edits made so far on the node are on every reachable node");
    add_admin(barrier_command);
    barrier_command->add_option("--timeout", timeout_text,
                                "give up after this time, such as 500ms or 1m30s (default: 30s)");
    barrier_command->add_flag("--all", all, "wait for every member, also for those that are down or cut off");
    barrier_command->footer(
        "Nodes that were not waited for are named on standard error.\n"
        "Exit status: 0 all edits are on every reachable node; 1 time-out, or the node does not answer;\n"
        "2 wrong usage; 3 the paths in the message could not be replicated, but all other edits were.");

    auto* accept_command = app.add_subcommand(
        "accept-removals", "remove from all nodes the files that `status` lists as held (missing on this node)");
    auto* restore_command = app.add_subcommand(
        "restore-removals", "restore from the cluster the files that `status` lists as held (missing on this node)");
    for (auto* command : {accept_command, restore_command}) {
        add_admin(command);
        command->add_option("PATH")->description(
            "a path as `status` prints it; limits the command to that path and all below it. Write -- or ./ before a "
            "path that begins with a dash");
    }

    std::vector<std::string> arguments(argv + 1, argv + argc);
    if (!arguments.empty() && arguments.front() == "help") {  // "help barrier" means "barrier --help"
        arguments.erase(arguments.begin());
        arguments.emplace_back("--help");
    }
    const command_line line = divide(app, arguments);
    if (line.unknown) return complain("unknown argument " + *line.unknown + " (see lockstep --help)", usage);
    try {
        std::vector<std::string> reversed(line.words.rbegin(), line.words.rend());  // as CLI11 wants them
        app.parse(reversed);
    } catch (const CLI::Success& help_or_version) {
        return app.exit(help_or_version);
    } catch (const CLI::ParseError& error) {
        std::string text = error.what();
        for (auto& c : text) c = c == '\n' ? ' ' : c;
        return complain(text, usage);
    }
    if (run_command->parsed()) {
        run_settings settings;
        if (run_command->count("--state") != 0 && given.state.empty())
            return complain("--state is empty: name a directory, or omit the option", usage);
        if (auto wrong = check_run(given, settings); !wrong.empty()) return complain(wrong, usage);
        return run(settings);
    }
    const bool decides = accept_command->parsed() || restore_command->parsed();
    if (!status_command->parsed() && !barrier_command->parsed() && !decides)
        return complain("a command is required, such as run, status or barrier (see lockstep --help)", usage);
    const std::string removal_path = entry_path(line.path.value_or(""));
    if (line.path && removal_path.empty())
        return complain("PATH is " + (line.path->empty() ? std::string("empty") : *line.path) +
                            ": expected a path as `lockstep status` prints it, or none for all paths",
                        usage);
    address admin;
    if (admin_text.empty()) return complain("--admin is required", usage);
    if (!parse_address(admin_text, admin)) return complain("--admin " + admin_text + ": expected HOST:PORT", usage);
    if (status_command->parsed())
        return print_status(admin, json ? status_form::json : verbose ? status_form::verbose : status_form::summary);
    if (decides)
        return decide_removals(admin, removal_path,
                               accept_command->parsed() ? lockstep::removal_choice::accept
                                                        : lockstep::removal_choice::restore);
    std::chrono::milliseconds timeout{};
    if (!parse_duration(timeout_text, timeout))
        return complain("--timeout " + timeout_text + ": expected a time such as 30s, at most 24h", usage);
    return wait_for_barrier(admin, timeout,
                            all ? lockstep::barrier_scope::all_members : lockstep::barrier_scope::reachable_nodes);
}

}  // namespace program

int main(int argc, char** argv) { return program::main(argc, argv); }
