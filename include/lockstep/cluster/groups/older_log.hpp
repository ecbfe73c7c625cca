// Finds out whether the log of a starting host is older than the directories of its groups. All groups share that log,
// so one group's proof counts against all: the others may have lost votes, or entries that they had not noted yet.
// Blocking: runs outside the event loop.
#pragma once

#include <lockstep/cluster/groups/group_directory.hpp>
#include <lockstep/cluster/groups/host_directory.hpp>
#include <lockstep/cluster/groups/log_doubts.hpp>
#include <lockstep/cluster/node/state/applied_notes.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace lockstep::detail {

/// What the host's log holds of a group.
struct logged_group {
    recovered_log log{};
    std::optional<std::uint64_t> stamp{};
};

template <class SharedLog>
std::map<group_id, logged_group> logged_groups(const SharedLog& log) {
    std::map<group_id, logged_group> all;
    for (const group_id group : log.groups()) all[group] = {log.describe(group), log.stamp_of(group)};
    return all;
}

enum class proven_loss : std::uint8_t { none, unhandled };

/// Whether the directory proves a loss that the host has not dealt with yet.
template <file_system FileSystem>
result<proven_loss> find_loss(FileSystem& fs, const std::string& path, const logged_group& logged) {
    auto state = fs.open_directory(path);
    const auto identity = state ? read_identity(fs, *state) : state.error();
    if (!identity) return identity.error();
    if (!identity->founding) return proven_loss::none;

    const auto stored = read_snapshot_record(fs, *state);
    const auto noted = stored ? read_applied_notes(fs, *state, identity->founding->cluster) : stored.error();
    if (!noted) return noted.error();
    // Only a member that restores a backup alone may have a cluster before it has a log.
    const bool lacks_log = is_blank(logged.log) && identity->founding->members.size() > 1;
    const bool lacks_write = noted->note.proves_lost_write(identity->disk, logged.log);
    if (!lacks_log && !lacks_write && !noted->evidence(*stored).proves_loss_in(logged.log)) return proven_loss::none;

    // A directory from elsewhere says nothing about this log.
    if (is_copied_state(fs, *state, *identity)) return proven_loss::none;
    if (const auto stamp = read_stamp(fs, *state); stamp && logged.stamp && *stamp != *logged.stamp)
        return proven_loss::none;
    // The proof stays until the member has caught up. Meanwhile, other groups may have got their votes back.
    const auto doubts = read_log_doubts(fs, *state);
    if (!doubts) return doubts.error();
    return identity->copied_from.empty() && !doubts->any() ? proven_loss::unhandled : proven_loss::none;
}

/// Marks all `stored` groups of the host in `path` if any proves a loss. Returns the groups that do.
template <file_system FileSystem>
result<std::set<group_id>> doubt_older_log(FileSystem& fs, const std::string& path,
                                           const std::map<group_id, node_id>& stored,
                                           std::map<group_id, logged_group> logged) {
    std::set<group_id> ahead;
    for (const auto& [group, member] : stored) {
        auto loss = find_loss(fs, group_path(path, group), logged[group]);
        // Files that stay unreadable prove nothing, and stop only their own group.
        if (!loss) loss = find_loss(fs, group_path(path, group), logged[group]);
        if (lockstep::detail::is_shortage(loss.error())) return loss.error();
        if (loss == proven_loss::unhandled) ahead.insert(group);
    }
    if (ahead.empty()) return ahead;
    for (const auto& [group, member] : stored)
        if (!ahead.contains(group)) LOCKSTEP_TRY(doubt_log(fs, group_path(path, group)));
    // These come last, so that a start after a crash finds the proof again.
    for (const group_id group : ahead) LOCKSTEP_TRY(doubt_log(fs, group_path(path, group), outrun_log_name));
    return ahead;
}

inline std::string older_log_text(const std::string& host, group_id ahead) {
    return "the log in " + host_log_path(host) + " is older than the files of " + group_text(ahead) +
           ": each member on this host gives up its vote when it starts, until async_promote() returns it";
}

}  // namespace lockstep::detail
