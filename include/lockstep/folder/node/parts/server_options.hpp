// Checks the options `owners` and `xattrs`.
#pragma once

#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/concepts/metadata.hpp>
#include <lockstep/folder/node/options.hpp>

#include <string>

namespace lockstep::detail {

/// Refuses a start whose options could not be kept.
template <file_system FileSystem>
start_result check_server_options([[maybe_unused]] FileSystem& fs, const node_options& o) {
    const bool has_owners = o.owners != owner_matching::off;
    const std::string& option = has_owners ? o.names.owners : o.names.xattrs;
    if constexpr (stores_metadata<FileSystem>) {
        if (has_owners && !fs.may_set_owners())
            return {errc::permission_denied,
                    option + " needs the capabilities CAP_CHOWN, CAP_DAC_OVERRIDE, CAP_FOWNER and CAP_FSETID: run the "
                             "node as root, or as the system's service"};
    } else if (has_owners || o.xattrs) {
        return {errc::unsupported, option + " needs a file system policy that stores metadata"};
    }
    return {};
}

}  // namespace lockstep::detail
