// The empty files with which a host tells a group that the shared log may have lost its records. They stay until the
// member has given up its vote, however much later it starts. Format: docs/internals/formats/hosts.md. Blocking.
#pragma once

#include <lockstep/base/result.hpp>
#include <lockstep/concepts/file_system.hpp>

#include <string>
#include <string_view>

namespace lockstep::detail {

/// The member must not trust its log, whatever its other files say.
inline constexpr std::string_view doubted_log_name = "log-doubted";
/// The member's own files prove a loss, and the other groups have been told.
inline constexpr std::string_view outrun_log_name = "log-outrun";

/// Durably marks the group in `path`, unless it has no directory. May be repeated.
template <file_system FileSystem>
result<> doubt_log(FileSystem& fs, const std::string& path, std::string_view name = doubted_log_name) {
    auto state = fs.open_directory(path);
    if (!state) return state.error() == errc::not_found ? result<>() : state.error();
    auto file = fs.open_file(*state, name, open_mode::create_or_open, 0600);
    if (!file) return file.error() == errc::not_found ? result<>() : file.error();  // it was just erased
    LOCKSTEP_TRY(fs.sync_file(*file));
    return fs.sync_directory(*state);
}

struct log_doubts {
    bool is_doubted = false;
    bool is_outrun = false;

    bool any() const noexcept { return is_doubted || is_outrun; }
};

template <file_system FileSystem>
result<log_doubts> read_log_doubts(FileSystem& fs, typename FileSystem::directory& state) {
    const error_code doubted = fs.status_at(state, doubted_log_name).error();
    const error_code outrun = fs.status_at(state, outrun_log_name).error();
    for (const error_code& error : {doubted, outrun})
        if (error && error != errc::not_found) return error;
    return log_doubts{.is_doubted = !doubted, .is_outrun = !outrun};
}

/// Call once the member has started. It is durable, since a mark that came back would take a later vote away.
template <file_system FileSystem>
result<> clear_log_doubts(FileSystem& fs, const std::string& path) {
    auto state = fs.open_directory(path);
    if (!state) return state.error();
    for (const std::string_view name : {doubted_log_name, outrun_log_name})
        if (auto removed = fs.remove_file(*state, name); !removed && removed.error() != errc::not_found) return removed;
    return fs.sync_directory(*state);
}

}  // namespace lockstep::detail
