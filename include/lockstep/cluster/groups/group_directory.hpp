// Ties the directory of a group to its part of the host's log: both hold the same random *stamp*. Without it, the
// snapshot of one history could be continued with the entries of another. Blocking: runs outside the event loop.
#pragma once

#include <lockstep/base/endian.hpp>
#include <lockstep/cluster/groups/log_doubts.hpp>
#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/cluster/node/state/copied_state.hpp>
#include <lockstep/storage/durable_file.hpp>
#include <lockstep/storage/make_directories.hpp>

#include <cstdint>
#include <string>
#include <string_view>

namespace lockstep::detail {

inline constexpr std::string_view stamp_file_name = "stamp";
inline constexpr const char* lost_directory_advice =
    ". Put the group's own directory back, or call async_erase() and replace this member";

template <file_system FileSystem>
bool lacks_identity(FileSystem& fs, const std::string& path) {
    auto state = fs.open_directory(path);
    return (state ? fs.status_at(*state, identity_file_name).error() : state.error()) == errc::not_found;
}

template <file_system FileSystem>
result<std::uint64_t> read_stamp(FileSystem& fs, typename FileSystem::directory& state) {
    const auto bytes = storage::detail::read_file_retrying(fs, state, stamp_file_name);
    if (!bytes) return bytes.error();
    if (bytes->size() != sizeof(std::uint64_t)) return make_error_code(errc::corrupt);
    return load_le<std::uint64_t>(bytes->data());
}

/// After a failure, the other members mean nothing.
struct stamped_directory {
    start_result failure;
    std::uint64_t stamp = 0;
    log_doubts doubts{};
};

/// `is_stored`: the directory has this stamp already.
template <file_system FileSystem>
stamped_directory take_stamp(FileSystem& fs, typename FileSystem::directory& state, const std::string& path,
                             std::uint64_t stamp, bool is_stored) {
    const auto written =
        is_stored ? result<>() : storage::replace_file_durably(fs, state, stamp_file_name, bytes_le(stamp));
    const auto doubts = written ? read_log_doubts(fs, state) : written.error();
    if (!doubts) return {{doubts.error(), path + ": " + doubts.error().message()}};
    return {{}, stamp, *doubts};
}

/// For a group that the log holds. Repairs a damaged stamp, unless the directory is a copy.
template <file_system FileSystem>
stamped_directory check_stamp(FileSystem& fs, const std::string& path, std::uint64_t stamp) {
    const auto refused = [&](const std::string& what) {
        return stamped_directory{{errc::corrupt, path + what + lost_directory_advice}};
    };
    if (lacks_identity(fs, path)) return refused(" is lost, but the host's log holds the group");
    auto state = fs.open_directory(path);
    const auto stored = state ? read_stamp(fs, *state) : state.error();
    if (stored && *stored == stamp) return take_stamp(fs, *state, path, stamp, /*is_stored=*/true);
    if (stored || stored.error() == errc::not_found) return refused(" does not belong to the group in the host's log");
    const std::string what = "/stamp: " + stored.error().message();
    if (!state || !is_damage(stored.error())) return {{stored.error(), path + what}};
    const auto identity = read_identity(fs, *state);
    if (!identity || find_origin(fs, *state, *identity) != file_origin::original) return refused(what);
    return take_stamp(fs, *state, path, stamp, /*is_stored=*/false);
}

/// For a group that the log does not hold. Creates the directory only if `may_be_new`. A member keeps its stamp, since
/// the log that it belongs to may yet come back.
template <file_system FileSystem>
stamped_directory write_stamp(FileSystem& fs, const std::string& path, std::uint64_t fresh, bool may_be_new) {
    const bool is_new = lacks_identity(fs, path);
    if (!may_be_new && is_new)
        return {{errc::wrong_cluster, path +
                                          " holds no state, and may_found is false. A new member of an existing group "
                                          "needs a new id, the list `founders`, and async_replace_member()"}};
    auto state = storage::make_directories(fs, path);
    if (!state) return {{state.error(), path + ": " + state.error().message()}};
    const auto stored = is_new ? make_error_code(errc::not_found) : read_stamp(fs, *state);
    if (!stored && stored.error() != errc::not_found && !is_damage(stored.error()))
        return {{stored.error(), path + "/stamp: " + stored.error().message()}};
    return take_stamp(fs, *state, path, stored ? *stored : fresh, stored.has_value());
}

/// For a start without `founders`. A member stores the others only when it joins them. Before that, it would found a
/// second group alone.
template <file_system FileSystem>
start_result check_joined(FileSystem& fs, const std::string& path) {
    auto state = fs.open_directory(path);
    const auto identity = state ? read_identity(fs, *state) : state.error();
    if (identity ? identity->founding.has_value() : identity.error() == errc::not_found) return {};
    if (!identity) return unreadable_state(identity.error(), path + "/identity: " + identity.error().message());
    return {errc::wrong_cluster, path + " has not joined its group yet. Start it with the list `founders`"};
}

}  // namespace lockstep::detail
