// Decides from the directory of a group what damage to the host's log means for it. Blocking.
#pragma once

#include <lockstep/cluster/codec/state.hpp>
#include <lockstep/cluster/groups/group_directory.hpp>
#include <lockstep/cluster/groups/host_directory.hpp>
#include <lockstep/cluster/groups/log_doubts.hpp>
#include <lockstep/cluster/node/state/state_files.hpp>
#include <lockstep/storage/shared_log_losses.hpp>

#include <string>
#include <utility>

namespace lockstep::detail {

/// Sets the outcome. Unless that is `spared`, the group's directory, if it has one, has a durable mark afterwards.
template <file_system FileSystem>
result<> judge_damage(FileSystem& fs, const std::string& host, storage::detail::group_damage& victim) {
    using outcome = storage::detail::group_damage::outcome;
    const std::string path = group_path(host, victim.group);
    auto state = fs.open_directory(path);
    victim.is = outcome::gone;
    if (!state) return state.error() == errc::not_found ? result<>() : state.error();

    if (victim.doubted_stamp) {
        // If the group was erased and created again, the remaining records are those of the former group. The new one
        // may have lost records too.
        const auto stamp = read_stamp(fs, *state);
        if (lockstep::detail::is_shortage(stamp.error())) return stamp.error();
        const bool is_created_again = stamp ? *stamp != *victim.doubted_stamp : stamp.error() == errc::not_found;
        if (is_created_again) return doubt_log(fs, path);
    }

    auto bytes = storage::detail::read_file_retrying(fs, *state, snapshot_file_name);
    if (lockstep::detail::is_shortage(bytes.error())) return bytes.error();
    const auto snapshot = bytes ? decode_snapshot_record(shared_bytes(std::move(*bytes))) : bytes.error();
    const log_index saved = snapshot ? snapshot->at.index : log_index{};
    victim.is = victim.intact_after && victim.intact_after->index <= saved ? outcome::spared : outcome::lost;
    return victim.is == outcome::lost ? doubt_log(fs, path) : result<>();
}

inline std::string damaged_log_text(const std::string& host, const std::string& damage) {
    return "the log in " + host_log_path(host) + " is damaged (" + damage +
           "). This host goes on, and keeps the damaged files. Check the disk";
}

inline std::string lost_records_text(group_id group) {
    return group_text(group) +
           " may have lost a vote or entries in the damaged log. From its next start on, its member "
           "catches up, and does not vote until async_promote(). A sole member needs `found_anew`";
}

}  // namespace lockstep::detail
