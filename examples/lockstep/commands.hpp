// The subcommands of the program. Each takes its parsed options and returns the exit status of the process.
#pragma once

#include <lockstep/folder/node/options.hpp>
#include <lockstep/folder/node/status.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace program {

struct address {
    std::string host;
    std::string port;
    std::string text() const { return (!host.contains(':') ? host : "[" + host + "]") + ":" + port; }
};

/// Parses a node id: a positive number of at most 18 digits, so that it fits into a signed 64-bit integer.
bool parse_id(const std::string& text, lockstep::node_id& out);

/// Parses "host:port", "[v6]:port" or ":port" (of 127.0.0.1), also after "http://". Returns false for anything else.
bool parse_address(std::string text, address& out);

/// Parses "ID=HOST:PORT". Returns false for anything else.
bool parse_peer(const std::string& text, lockstep::node_id& id, address& where);

/// The only host name that counts as loopback is localhost, because other names may resolve to any address.
bool is_loopback(const std::string& host);

/// Parses "30s", "500ms", "1m30s", "2w", "30 days" or a number of seconds. Returns false for anything else.
bool parse_duration(const std::string& text, std::chrono::milliseconds& out,
                    std::chrono::milliseconds most = std::chrono::hours(24));

/// Parses "64K", "16MiB", "1.5g", "1 TB" (all in units of 1024) or a number of bytes. Returns false for anything else.
bool parse_size(const std::string& text, std::uint64_t& out);

struct run_settings {
    lockstep::node_options node;
    std::optional<address> admin;
    std::optional<address> metrics;
    std::vector<std::string> admin_hosts;
    std::optional<std::string> admin_group;  ///< a name or a number, like the next
    std::optional<std::string> user_group;
    std::string log_level = "info";
    bool insecure = false;
    bool found_on_request = false;
};

int run(run_settings settings);  ///< runs a node until SIGTERM, SIGINT or SIGHUP
int leave(const std::string& directory);

/// The running node that a command asks: the one at `admin`, or else the one that replicates `directory`.
struct node_target {
    std::optional<address> admin;
    std::optional<std::string> directory;  ///< a replicated directory or one below it; if not set, the current one
    /// The PATH of a command. Without `directory`, it names the node, unless the current directory's node has it.
    std::optional<std::string> path{};
    bool is_for_users = false;  ///< the members of --user-group may give the command
    std::string token{};        ///< for the port `admin`; or empty
};

enum class status_form : std::uint8_t { summary, verbose, json };
int print_status(const node_target& node, status_form form);
/// The `path` of `node`, if it is set, limits the barrier.
int wait_for_barrier(const node_target& node, std::chrono::milliseconds timeout, lockstep::barrier_scope scope);
/// The exit status if giving the command again cannot help. Of `barrier`: some paths need a user to act first, and
/// everything else has arrived. Of `run`: the node ends for a lasting reason.
constexpr int needs_person = 3;
/// `path` is written as in the output of `status`. An empty path means all held removals.
int decide_removals(const node_target& node, const std::string& path, lockstep::removal_choice choice);
/// `operands` has the PATH, if one is given.
int verify_files(node_target target, const std::vector<std::string>& operands, bool json);
int print_page_address(const node_target& node);
int print_members(const node_target& node, bool json);
int invite(const node_target& node, lockstep::node_id replaces, lockstep::newcomer_role role);
int change_members(const node_target& node, lockstep::member_change change, std::chrono::milliseconds timeout);

/// Prints one line to standard error, and returns `code`.
int complain(const std::string& line, int code = 1);

}  // namespace program
