#include "run_refusals.hpp"

#include "../commands.hpp"
#include "../state_place.hpp"

namespace program {

std::string option_prefix(lockstep::start_option about, const lockstep::node_options& given) {
    using option = lockstep::start_option;
    switch (about) {
        case option::directory: return given.id == lockstep::no_node ? "" : "--dir ";
        case option::state_directory: return given.state_directory.empty() ? "" : "--state ";
        case option::listen: return "--listen: ";
        case option::peers: return "--peer: ";
        case option::watcher: return "--watcher inotify: ";
        case option::join: return "--join: ";
        case option::advertise: return "--advertise: ";
        case option::reader: return given.only.empty() ? "" : "--only: ";
        case option::found_anew:
        case option::none: break;
    }
    return {};
}

lockstep::option_names names_of_options() {
    return {.listen = "--listen",
            .advertise = "--advertise",
            .state_directory = "--state",
            .state_moved = "--state-moved",
            .kept_bytes_max = "--kept-max",
            .spare_max = "--spare-max",
            .promote = "`lockstep member promote ID`",
            .owners = "--owners",
            .xattrs = "--xattrs",
            .hide_conflicts = "--hide-conflicts",
            .take = "--take",
            .join = "--join",
            .merge = "--merge"};
}

std::string advice_for(lockstep::report_kind kind, const std::string& directory) {
    using enum lockstep::report_kind;
    switch (kind) {
        case unknown_peer:
            return ". A node that is new to a running cluster waits for `lockstep member add ID=HOST:PORT`";
        case needs_new_state: return ": run " + leave_command(directory);
        case lost_commits:
            return ": run " + leave_command(directory) +
                   ", and join again with --merge, which sends what the others lack";
        case lost_vote:
        case other: break;
    }
    return {};
}

bool is_lasting(const lockstep::start_result& refusal) {
    using lockstep::errc;
    for (const errc code : {errc::wrong_cluster, errc::wrong_node, errc::removed, errc::newer_format, errc::corrupt,
                            errc::invalid_argument, errc::unsupported, errc::permission_denied, errc::not_a_directory,
                            errc::address_invalid, errc::foreign_owner, errc::foreign_link, errc::not_empty})
        if (refusal.code == code) return true;
    return false;
}

bool is_lasting(const lockstep::error_code& failure) {
    using lockstep::errc;
    return failure == errc::removed || failure == errc::wrong_cluster || failure == errc::newer_format ||
           failure == errc::wrong_node || failure == errc::not_empty;
}

std::string refusal_of(const lockstep::member_change& change, bool has_keys, bool insecure) {
    if (change.address.empty()) return {};
    if (has_keys) return "a cluster with keys takes new members by invitation: use `lockstep invite`";
    address where;
    if (!parse_address(change.address, where)) return "the address of the new node is not a HOST:PORT";
    if (insecure || is_loopback(where.host)) return {};
    return where.text() + ": only loopback addresses are allowed unless the node runs with --insecure, because "
                          "connections are not encrypted";
}

}  // namespace program
