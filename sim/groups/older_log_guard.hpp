// Keeps the restore of a host's log within what the manual promises: a member notices it if its own files prove it.
// Otherwise the operator makes the member's directory a recognisable copy. So a member that votes on is always a bug.
#pragma once

#include <sim/checkers/state_files.hpp>
#include <sim/groups/member_watch.hpp>

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/cluster/node/state/applied_notes.hpp>

#include <algorithm>
#include <cstdint>
#include <string_view>

namespace lockstep::sim {

/// The highest index that a member's directory notes as applied. An unsynced note counts, since a start reads it.
inline log_index noted_index(const disk_inode& state) {
    const auto decode = [](const shared_bytes& bytes) -> result<log_index> {
        return log_index(byte_reader(bytes.view()).number<std::uint64_t>());
    };
    log_index highest;
    for (const std::string_view name : {applied_file_name, shown_file_name})
        if (const auto note = state.entries.find(name); note != state.entries.end())
            highest = std::max(highest, read_state_file(note->second, +decode).value_or(log_index{}));
    return highest;
}

/// Call before each start of a member whose log was restored, and ends at `last`.
inline void guard_older_log(const member_watch& member, log_index last) {
    const inode_ptr state = member.host.box().disk().find(lockstep::detail::group_path(host_path, member.place.group));
    const auto identity = identity_in(state);
    if (!identity || !member.group.votes().has_forfeited(member.id, identity->disk)) return;
    if (noted_index(*state) <= std::max(last, member.group.snapshot_of(member.id).index))
        ++state->entries.at("identity")->birth_ns;
}

}  // namespace lockstep::sim
