// The refusal of the option `take`. The purpose of the node's key says durably that it takes, and
// folder/mirror/taking.hpp decides when that ends.
#pragma once

#include <lockstep/cluster/node/state/member_files.hpp>
#include <lockstep/cluster/node/state/rescued_state.hpp>
#include <lockstep/folder/node/options.hpp>

#include <string>
#include <string_view>

namespace lockstep::detail {

/// Refuses a first start without an invitation: it would found a cluster with the very files that must not be sent.
/// Blocking.
template <file_system FileSystem>
start_result check_take(FileSystem& fs, const node_options& o) {
    if (!o.take || !o.join.empty()) return {};
    auto state = open_state_directory(fs, state_path(o));
    for (const std::string_view name : {identity_file_name, members_file_name, rescued_directory_name}) {
        const error_code why = state ? fs.status_at(*state, name).error() : state.error();
        if (!why) return {};
        if (why != errc::not_found) return {why, state_path(o) + ": " + why.message()};
    }
    return {errc::invalid_argument, o.names.take + " needs " + o.names.join +
                                        " at the first start: it takes the files of the cluster that this node joins"};
}

}  // namespace lockstep::detail
