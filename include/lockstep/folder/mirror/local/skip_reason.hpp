// Why a path on this disk is not replicated.
#pragma once

#include <lockstep/folder/mirror/local/size_limit.hpp>

#include <cstdint>
#include <string>

namespace lockstep::sync {

enum class skip_reason : std::uint8_t {
    unreadable,
    too_large,
    always_changing,
    special,
    invalid_name,
    beyond_limits,
    beyond_limits_in_cluster,  ///< another node moved an ancestor, which made the path too long or too deep
    of_file_system,
    of_node,
    in_use_by_node,
    withheld,  ///< see withheld_paths.hpp
    ignored_in_the_way,
    rules_unknown,
    mounted_on_reader,
    oversized_xattrs,
    refused_xattrs,
    awaits_account,
};

inline std::string explain(skip_reason why) {
    switch (why) {
        case skip_reason::unreadable: return "cannot be read";
        case skip_reason::too_large:
            return "it is larger than the limit of " + std::to_string(file_bytes_max >> 30) + " GiB";
        case skip_reason::always_changing: return "a program writes to it without a pause";
        case skip_reason::special: return "not a file, directory or symbolic link";
        case skip_reason::invalid_name: return "its name cannot be replicated";
        case skip_reason::beyond_limits: return "its path is too long or too deep";
        case skip_reason::beyond_limits_in_cluster: return "its path in the cluster is too long or too deep";
        case skip_reason::of_file_system: return "reserved by the file system";
        case skip_reason::of_node: return "the state directory of a node";
        case skip_reason::in_use_by_node: return "another running node replicates this directory";
        case skip_reason::withheld:
            return "withheld: it was ignored until its rule went or its directory moved. Add a rule for it, or send it "
                   "with `lockstep release PATH`";
        case skip_reason::ignored_in_the_way:
            return "it is ignored or withheld here, but the cluster has another file at this path. Move it away, or "
                   "remove that file on another node. `lockstep release PATH` sends a withheld one";
        case skip_reason::rules_unknown: return "it waits until .lockstepignore can be used";
        case skip_reason::mounted_on_reader:
            return "it is a mount point that the cluster lacks, so this node leaves it";
        case skip_reason::oversized_xattrs:
            return "its extended attributes exceed 64 KiB, so the largest stay on this node";
        case skip_reason::awaits_account: return "it waits for the look-up of an account";
        case skip_reason::refused_xattrs: return "this disk has refused some of its extended attributes";
    }
    return {};
}

}  // namespace lockstep::sync
