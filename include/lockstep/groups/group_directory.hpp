// Ties the directory of a group to its part of the host's log: both hold the same random *stamp*. Without it, the
// snapshot of one history could be continued with the entries of another. Blocking: runs outside the event loop.
#pragma once

#include <lockstep/base/endian.hpp>
#include <lockstep/cluster/state/copied_state.hpp>
#include <lockstep/member/start_result.hpp>
#include <lockstep/storage/durable_file.hpp>
#include <lockstep/storage/make_directories.hpp>

#include <cstdint>
#include <string>
#include <string_view>

namespace lockstep::detail {

inline constexpr std::string_view stamp_file_name = "stamp";

template <file_system FileSystem>
bool lacks_identity(FileSystem& fs, const std::string& path) {
    auto state = fs.open_directory(path);
    return (state ? fs.status_at(*state, identity_file_name).error() : state.error()) == errc::not_found;
}

/// For a group that the log holds.
template <file_system FileSystem>
start_result check_stamp(FileSystem& fs, const std::string& path, std::uint64_t stamp) {
    const std::string remedy = ". Put the group's own directory back, or call async_erase() and replace this member";
    if (lacks_identity(fs, path))
        return {errc::corrupt, path + " is lost, but the host's log holds the group" + remedy};
    auto state = fs.open_directory(path);
    const auto stored = state ? storage::read_file(fs, *state, stamp_file_name) : state.error();
    if (stored && equal(*stored, bytes_le(stamp))) return {};
    if (!stored && stored.error() != errc::not_found)
        return {stored.error(), path + "/stamp: " + stored.error().message()};
    return {errc::corrupt, path + " does not belong to the group in the host's log" + remedy};
}

/// For a group that the log does not hold. Creates the directory only if `may_be_new`.
template <file_system FileSystem>
start_result write_stamp(FileSystem& fs, const std::string& path, std::uint64_t stamp, bool may_be_new) {
    if (!may_be_new && lacks_identity(fs, path))
        return {errc::wrong_cluster, path +
                                         " holds no state, and may_found is false. A new member of an existing group "
                                         "needs a new id, the list `founders`, and async_replace_member()"};
    auto state = storage::make_directories(fs, path);
    const auto written =
        state ? storage::replace_file_durably(fs, *state, stamp_file_name, bytes_le(stamp)) : state.error();
    if (written) return {};
    return {written.error(), path + ": " + written.error().message()};
}

/// For a start without `founders`. A member stores the others only when it joins them. Before that, it would found a
/// second group alone.
template <file_system FileSystem>
start_result check_joined(FileSystem& fs, const std::string& path) {
    auto state = fs.open_directory(path);
    const auto identity = state ? read_identity(fs, *state) : state.error();
    if (!identity || identity->founding) return {};  // later checks report a missing or damaged file
    return {errc::wrong_cluster, path + " has not joined its group yet. Start it with the list `founders`"};
}

}  // namespace lockstep::detail
