#include "run_arguments.hpp"

#include "cluster_arguments.hpp"
#include "named_group.hpp"

#include <lockstep/folder/rendezvous/settings.hpp>
#include <lockstep/folder/tree/tree_part.hpp>
#include <lockstep/os/file_error.hpp>

#include <algorithm>
#include <fstream>
#include <map>
#include <set>
#include <sstream>
#include <utility>

namespace program {
namespace {

// Each function that reads or checks options returns an error message, or nothing.

constexpr const char* refused_open =
    ": only loopback addresses are allowed without --insecure, because connections are not encrypted";

/// Reads the value of a size option.
std::string read_size(const std::string& option, const std::string& text, std::uint64_t least, std::uint64_t most,
                      std::uint64_t& out) {
    if (!parse_size(text, out)) return option + " " + text + ": expected a size such as 65536, 64K, 16M or 1G";
    if (out < least) return option + " " + text + ": must be at least " + std::to_string(least) + " bytes";
    if (out > most) return option + " " + text + ": must be at most " + std::to_string(most) + " bytes";
    return {};
}

/// Reads an address that may be left out. `is_private`: only loopback is allowed.
std::string read_address(const std::string& option, const std::optional<std::string>& text, bool is_private,
                         std::optional<address>& out) {
    if (!text) return {};
    if (!parse_address(*text, out.emplace())) return option + " " + *text + ": expected HOST:PORT";
    return is_private && !is_loopback(out->host) ? option + " " + out->text() + refused_open : "";
}

/// Reads the value of --join. A file holds an invitation, or the whole command that `lockstep invite` printed.
file_refusal read_invitation(const std::string& text, std::string& out) {
    constexpr std::size_t file_bytes_max = 4096;
    if (text.empty()) return {"--join is empty: expected the invitation that `lockstep invite` prints"};
    out = text;
    if (!text.starts_with('@')) return {};
    std::ifstream file(text.substr(1));
    std::string content(file_bytes_max + 1, '\0');
    file.read(content.data(), static_cast<std::streamsize>(content.size()));
    if (!file.is_open() || file.bad())
        return {"--join " + text + ": " + lockstep::os::file_error(errno).message(), /*is_unreadable=*/true};
    content.resize(static_cast<std::size_t>(file.gcount()));
    std::vector<std::string> words;
    std::istringstream split(content);
    for (std::string word; split >> word;) words.push_back(word);
    const bool is_command = words.size() > 1 && words[words.size() - 2] == "--join";
    out = words.size() == 1 || is_command ? words.back() : "";
    std::erase(out, '\'');
    if (out.empty() || content.size() > file_bytes_max)
        return {"--join " + text + ": expected a file with the invitation that `lockstep invite` prints"};
    return {};
}

/// --id makes an open cluster. The other nodes have keys.
std::string check_kind(const run_arguments& given) {
    if (given.id && (given.join || given.advertise))
        return std::string(given.join ? "--join" : "--advertise") +
               " is for a cluster with keys, which chooses the id itself: omit --id";
    if (given.take && given.merge) return "--take cannot be combined with --merge: give one";
    if (given.id && !given.only.empty()) return "--only is for a reader, in a cluster with keys: omit --id";
    if (given.id && given.reader) return "--reader is for a cluster with keys: omit --id";
    if (!given.directory) return given.id ? "--dir is required" : "a directory is required: lockstep run DIR";
    if (given.directory->empty()) return given.id ? "--dir is empty" : "DIR is empty: name a directory";
    if (given.state && given.state->empty()) return "--state is empty: name a directory, or omit the option";
    if (given.found_on_request && !given.state) return "--state is required with --found-on-request";
    if (given.listen) return {};
    if (given.id) return "--listen is required with --id";
    return given.advertise ? "--listen is required with --advertise" : "";
}

std::string check_addresses(const run_arguments& given, run_settings& out) {
    std::optional<address> listen, advertise;
    std::optional<std::string> own_name = given.advertise;
    if (own_name && given.cluster) own_name = lockstep::rendezvous::full_name(*own_name, given.listen.value_or(""));
    for (const std::string& wrong : {read_address("--listen", given.listen, given.id && !given.insecure, listen),
                                     read_address("--advertise", own_name, /*is_private=*/false, advertise),
                                     read_address("--admin", given.admin, !given.insecure, out.admin),
                                     read_address("--metrics", given.metrics, /*is_private=*/false, out.metrics)})
        if (!wrong.empty()) return wrong;
    if (listen) out.node.listen = listen->text();
    if (advertise) out.node.advertise = advertise->text();
    if (out.admin && out.admin->text() == out.node.listen)
        return "--admin " + *given.admin + ": must not be the same address as --listen";
    if (out.metrics && out.metrics->text() == out.node.listen)
        return "--metrics " + *given.metrics + ": must not be the same address as --listen";
    if (out.metrics && out.admin && out.metrics->text() == out.admin->text())
        return "--metrics " + *given.metrics + ": must not be the same address as --admin, which has metrics, too";
    for (const std::string& name : given.admin_hosts)
        if (name.empty() || name.find_first_of(":/*, ") != std::string::npos)
            return "--admin-host " + name + ": expected one host name without a port, such as node1.example.org";
    out.admin_hosts = given.admin_hosts;
    return {};
}

std::string check_peers(const run_arguments& given, run_settings& out) {
    std::set<std::uint64_t> ids{out.node.id.value};
    std::set<std::string> addresses{out.node.listen};
    for (const auto& text : given.peers) {
        lockstep::peer_address peer;
        address where;
        if (!parse_peer(text, peer.node, where))
            return "--peer " + text + ": expected ID=HOST:PORT, such as 2=127.0.0.1:8002";
        peer.address = where.text();
        if (given.id && !given.insecure && !is_loopback(where.host)) return "--peer " + text + refused_open;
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
    return {};
}

std::string check_groups(const run_arguments& given, run_settings& out) {
    for (const auto& [option, text] :
         {std::pair{"--admin-group ", given.admin_group}, std::pair{"--user-group ", given.user_group}})
        if (text && !is_group(*text)) return option + *text + ": expected the name or the number of a group";
    out.admin_group = given.admin_group;
    out.user_group = given.user_group;
    return {};
}

std::string check_election_timeout(const run_arguments& given, run_settings& out) {
    using namespace std::chrono_literals;
    std::chrono::milliseconds timeout{};
    if (!parse_duration(given.election_timeout, timeout) || timeout < 300ms || timeout > 60s)
        return "--election-timeout " + given.election_timeout + ": expected a time from 300ms to 60s";
    out.node.raft.election_timeout_min = timeout;
    out.node.raft.election_timeout_max = 2 * timeout;
    out.node.raft.quorum_grace = 1s;
    return {};
}

/// The node need not be a member yet.
std::string check_preferred_leader(const run_arguments& given, run_settings& out) {
    if (!given.preferred_leader || parse_id(*given.preferred_leader, out.node.preferred_leader)) return {};
    return "--preferred-leader " + *given.preferred_leader + ": expected the id of a node, such as 2";
}

/// A number without a unit is valid, but a small one was hardly meant as seconds or bytes. Returns a warning, if so.
std::string doubt_of(const std::string& option, const std::string& text, const char* unit, const char* likely_unit) {
    const bool is_bare = text.find_first_not_of("0123456789.") == std::string::npos;
    if (!is_bare || text.find_first_of("123456789") == std::string::npos) return {};
    return option + " " + text + " means " + text + " " + unit + ", so next to no history is kept. Add a unit, as in " +
           text + likely_unit + ". The history from before this start stays for a day";
}

std::string check_history(const run_arguments& given, run_settings& out) {
    std::chrono::milliseconds age{};
    if (!parse_duration(given.history_age, age, std::chrono::days(36500)))
        return "--history-age " + given.history_age + ": expected a time such as 12h or 30d, or 0";
    lockstep::history::options& limits = out.node.history;
    limits.age = age;
    if (age < std::chrono::hours(1)) limits.age_doubt = doubt_of("--history-age", given.history_age, "seconds", "d");
    if (!given.history_max) return {};
    std::uint64_t& bytes = limits.bytes_max.emplace();
    if (auto wrong = read_size("--history-max", *given.history_max, 0, 1ull << 60, bytes); !wrong.empty()) return wrong;
    if (bytes < 1 << 20) limits.bytes_doubt = doubt_of("--history-max", *given.history_max, "bytes", "G");
    return {};
}

/// A forgotten unit would drop all spares at once.
std::string check_spares(const run_arguments& given, run_settings& out) {
    if (!given.spare_max) return {};
    const std::string& text = *given.spare_max;
    std::uint64_t& bytes = out.node.spare_max.emplace(lockstep::all_spares);
    if (text == "all") return {};
    if (!parse_size(text, bytes)) return "--spare-max " + text + ": expected a size such as 500M or 8G, 0 or all";
    if (bytes == 0 || bytes >= out.node.spares.thin_bytes_min ||
        text.find_first_not_of("0123456789") != std::string::npos)
        return {};
    return "--spare-max " + text + ": no spare fits into " + text + " bytes. Add a unit, or write 0";
}

std::string check_upload_limit(const run_arguments& given, run_settings& out) {
    if (!given.upload_limit) return {};
    const std::string option = "--upload-limit " + *given.upload_limit;
    std::uint64_t& rate = out.node.upload_limit;
    if (!parse_size(*given.upload_limit, rate)) return option + ": expected bytes a second, such as 200K or 1.5M, or 0";
    if (rate == 0 || rate >= lockstep::upload_limit_min) return {};
    return option + ": heartbeats need more. Give at least " + std::to_string(lockstep::upload_limit_min >> 10) +
           "K, or 0 for no limit";
}

std::string check_owners(const run_arguments& given, run_settings& out) {
    if (given.owners == "names") out.node.owners = lockstep::owner_matching::names;
    else if (given.owners == "numbers") out.node.owners = lockstep::owner_matching::numbers;
    else if (given.owners) return "--owners " + *given.owners + ": expected names or numbers, as in `--owners names`";
    return {};
}

/// An absolute path is refused, because it would be taken for a path that the cluster lacks, and empty the directory.
std::string check_part(const run_arguments& given, run_settings& out) {
    namespace folder = lockstep::folder;
    if (given.only.size() > folder::tree_part::tops_max)
        return "--only: give at most " + std::to_string(folder::tree_part::tops_max) + " paths";
    for (const std::string& text : given.only) {
        std::string path;
        for (std::string_view rest = text; !rest.empty(); rest = folder::split_first(rest).second)
            if (const std::string_view name = folder::split_first(rest).first; name != ".")
                path = folder::join(path, name);
        if (text.starts_with('/') || !folder::valid_path(path))
            return "--only " + text +
                   ": expected a path inside the directory, counted from its top, such as site/public";
        out.node.only.push_back(std::move(path));
    }
    return {};
}

std::string check_tuning(const run_arguments& given, run_settings& out) {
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
    out.node.watcher = watcher->second;
    out.log_level = given.log_level;
    return {};
}

}  // namespace

std::string check_run(const run_arguments& given, run_settings& out) {
    // In `run --owners DIR`, the option has taken the directory. That must not be reported as a missing directory.
    if (auto wrong = check_owners(given, out); !wrong.empty()) return wrong;
    if (auto wrong = check_cluster_usage(given); !wrong.empty()) return wrong;
    if (auto wrong = check_kind(given); !wrong.empty()) return wrong;
    if (given.id && !parse_id(*given.id, out.node.id))
        return "--id " + *given.id + ": expected a positive integer of at most 18 digits";
    for (const auto check :
         {check_addresses, check_peers, check_groups, check_election_timeout, check_preferred_leader, check_history,
          check_spares, check_upload_limit, check_part, check_tuning, read_cluster_arguments})
        if (auto wrong = check(given, out); !wrong.empty()) return wrong;
    out.node.directory = *given.directory;
    out.node.state_directory = given.state.value_or("");
    out.node.state_moved = given.state_moved;
    out.node.reader = given.reader;
    out.node.take = given.take;
    out.node.merge = given.merge;
    out.node.xattrs = given.xattrs;
    out.node.hide_conflicts = given.hide_conflicts;
    out.insecure = given.insecure;
    out.found_on_request = given.found_on_request;
    return {};
}

file_refusal read_named_files(const run_arguments& given, run_settings& out) {
    if (auto wrong = read_secrets(given, out); !wrong.text.empty()) return wrong;
    return given.join ? read_invitation(*given.join, out.node.join) : file_refusal();
}

}  // namespace program
