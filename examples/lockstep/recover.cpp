#include "recover.hpp"

#include "algorithms.hpp"
#include "client/node_user.hpp"
#include "commands.hpp"
#include "printable.hpp"
#include "run/run_refusals.hpp"
#include "run/state_records.hpp"
#include "state_place.hpp"

#include <lockstep/cluster/node/state/copied_state.hpp>
#include <lockstep/folder/node/any_folder_node.hpp>
#include <lockstep/os/asio_runtime.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <unistd.h>

#include <chrono>
#include <csignal>
#include <cstdio>
#include <map>
#include <sstream>
#include <string_view>
#include <utility>

namespace program {
namespace {

constexpr std::string_view peers_record_name = "peer-addresses";  ///< one ID=HOST:PORT a line

lockstep::node_options recovery_options(const found_state& found, bool force) {
    lockstep::node_options options;
    options.names = names_of_options();
    options.directory = found.directory;
    if (found.kind == found_state::what::apart) options.state_directory = found.state;
    std::istringstream lines(read_record(found.state, peers_record_name));
    std::map<lockstep::node_id, std::string> peers;
    for (std::string line; lines >> line;) {
        lockstep::node_id id;
        if (address where; parse_peer(line, id, where)) peers[id] = where.text();
    }
    for (const auto& [id, where] : peers) options.peers.push_back({id, where});
    options.found_anew = std::to_string(std::chrono::system_clock::now().time_since_epoch().count());
    options.found_anew_unasked = force;
    // The node's own limits are not known here, and the defaults must not shorten its history.
    options.history.age = std::chrono::days(36500);
    options.history.bytes_max = std::uint64_t{1} << 60;
    return options;
}

/// The node stops before it applies an entry or scans a file.
lockstep::start_result start_and_stop(lockstep::node_options options) {
    lockstep::asio_runtime rt;
    lockstep::start_result outcome;
    const auto end = [&](lockstep::start_result result) {
        outcome = std::move(result);
        rt.stop();
    };
    const auto observe = [&](const lockstep::report& r) {
        if (r.severity == lockstep::report::level::fatal)
            end({.code = lockstep::errc::other, .text = r.text, .kind = r.kind});
        else if (r.severity == lockstep::report::level::error) complain(r.text);
    };
    const auto node = lockstep::make_folder_node<lockstep::tls_policies>(rt, std::move(options), observe);
    node->start(end);
    rt.run();
    node->stop();
    return outcome;
}

}  // namespace

int recover(const std::string& directory, bool force) {
    std::signal(SIGPIPE, SIG_IGN);
    const auto real = real_directory(directory);
    if (!real) return complain(directory + ": " + real.error().message());
    const found_state found = find_state(*real);
    if (found.kind == found_state::what::none) return complain(directory + " is not the directory of a node");
    if (!found.is_usable()) return complain(problem_of(found));
    if (::geteuid() == 0 && is_service_state(found.state))
        if (const auto taken = take_rights_of_service(found.state); !taken)
            return complain("cannot work with the rights of the node's user: " + taken.error().message());
    // The node could not read the files that another user writes here.
    if (const auto owner = owner_of(found.state); owner && *owner != 0 && *owner != ::geteuid())
        return complain(found.state + " belongs to another user: run this command as the node's user");
    if (const std::string lack = holds_key(found.state) ? check_key_algorithms() : ""; !lack.empty())
        return complain(lack);
    const lockstep::start_result result = start_and_stop(recovery_options(found, force));
    if (result.code == lockstep::errc::busy) return complain("a node is running on " + directory + ": stop it first");
    if (result.code == lockstep::errc::refused)
        return complain(result.text + ". Start this node as usual, or recover the survivor with the newest log. "
                                      "--force makes a separate cluster of this node anyway");
    if (result.code) return complain(result.text + advice_for(result.kind, *real));
    std::printf(
        "The node of %s is the only member of a new cluster, and keeps its files and its history.\n"
        "Committed edits that had not reached this node may be missing.\n"
        "Alone, it stores each file twice. Until it has made those spares, a change to a large file has no undo.\n"
        "If its disk was full, it may go on lacking files: `lockstep leave DIR` gives these up.\n"
        "Start it as usual. Former members are refused: run `lockstep leave DIR` there, and let them join again.\n",
        printable(directory).c_str());
    return 0;
}

lockstep::result<> record_peers(const std::string& state, const std::vector<lockstep::peer_address>& peers) {
    std::string text;
    for (const lockstep::peer_address& peer : peers)
        text += std::to_string(peer.node.value) + "=" + peer.address + "\n";
    if (read_record(state, peers_record_name) == text) return {};
    return write_record(state, peers_record_name, text);
}

std::string check_forgotten_peers(const std::string& state) {
    if (read_record(state, peers_record_name).empty()) return {};
    lockstep::os::posix_file_system files;
    auto opened = lockstep::open_own_directory(files, state);
    const auto identity = opened ? lockstep::read_identity(files, *opened) : opened.error();
    if (!identity || identity->founding) return {};
    return "--peer: this node has not joined its peers yet, so give them again. To found a cluster of its own instead, "
           "remove " +
           state + "/" + std::string(peers_record_name);
}

}  // namespace program
