// Decides whether a new node may start with the files that its directory has. It cannot know whether they are new or
// outdated, so it joins a cluster with them only if the option `take` or `merge` says which. Founders need no option,
// because a new cluster has removed nothing that could return. Blocking.
#pragma once

#include <lockstep/cluster/node/state/member_files.hpp>
#include <lockstep/cluster/node/state/rescued_state.hpp>
#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/node/options.hpp>

#include <algorithm>
#include <string>
#include <string_view>

namespace lockstep::detail {

/// Whether `place` holds anything but mount points of empty disks, and the directories that lead to them. An entry that
/// cannot be examined counts as a file.
template <file_system FileSystem>
bool has_files(FileSystem& fs, typename FileSystem::directory& place, bool may_be_empty = true, int depth = 0) {
    constexpr int depth_max = 16;
    const auto items = fs.list(place);
    if (!items || depth == depth_max) return true;
    const auto counts = [&](const directory_item& item) {
        if (item.name == sync::control_directory) return false;
        if (with_defaults(fs).is_own_name(place, item.name)) return false;
        const auto status = fs.status_at(place, item.name);
        if (!status || status->type != file_type::directory) return true;
        auto below = fs.open_directory_at(place, item.name);
        return !below || has_files(fs, *below, status->mount == mount_point::yes, depth + 1);
    };
    return items->empty() ? !may_be_empty : std::ranges::any_of(*items, counts);
}

/// False for a directory that cannot be opened, since the start then fails with a better message.
template <file_system FileSystem>
bool has_files(FileSystem& fs, const node_options& o) {
    auto root = fs.open_directory(o.directory);
    return root && has_files(fs, *root);
}

/// The refusal for a node that is about to join a cluster, if it needs one. A reader sends nothing anyway.
template <file_system FileSystem>
start_result check_joining_files(FileSystem& fs, const node_options& o) {
    if (o.take || o.merge || o.reader || !o.only.empty() || !has_files(fs, o)) return {};
    return {errc::not_empty, o.directory + " already has files, which may be outdated. Join with " + o.names.take +
                                 " to get the cluster's files and move the others aside, or with " + o.names.merge +
                                 " to send them to every node"};
}

/// The refusal for a node that is about to found a cluster by a list of names, if it needs one.
template <file_system FileSystem>
start_result check_founding_files(FileSystem& fs, const node_options& o) {
    if (!o.take || !has_files(fs, o)) return {};
    return {errc::invalid_argument, "this node would found the cluster with the files in " + o.directory + ", which " +
                                        o.names.take + " must not send. Start it without that option"};
}

/// The checks of a first start that need no other node. Writes nothing.
template <file_system FileSystem>
start_result check_first_start(FileSystem& fs, const node_options& o) {
    if (o.take && o.merge)
        return {errc::invalid_argument, o.names.take + " cannot be combined with " + o.names.merge + ": give one"};
    const bool has_others = !o.cluster.empty() || !o.peers.empty() || !o.founders.empty();
    if (o.join.empty() && (!o.take || has_others)) return {};
    auto state = open_state_directory(fs, state_path(o));
    for (const std::string_view name : {identity_file_name, members_file_name, rescued_directory_name}) {
        const error_code why = state ? fs.status_at(*state, name).error() : state.error();
        if (!why) return {};
        if (why != errc::not_found && (o.join.empty() || is_transient(why)))
            return {why, state_path(o) + ": " + why.message()};
        if (why != errc::not_found) return {};  // the enrolment refuses it with a better message
    }
    if (o.join.empty())
        return {errc::invalid_argument,
                o.names.take + " needs " + o.names.join +
                    " at the first start: it takes the files of the cluster that this node joins"};
    member_files earlier;  // of an attempt that was interrupted
    if (auto why = state ? read_member_files(fs, *state, state_path(o), earlier) : start_result{}; why.code) return why;
    return earlier.purpose == key_purpose::taking ? start_result{} : check_joining_files(fs, o);
}

}  // namespace lockstep::detail
