// What a node saves when another program has harmed its state directory: its identity, and the journal that it still has
// open. With the journal, the next start knows the users' newest files as edits, and they keep their names. The files go
// to `rescued/`, a name that the running program has not listed. Format: docs/internals/formats/commands.md. Blocking.
#pragma once

#include <lockstep/cluster/codec/state.hpp>
#include <lockstep/cluster/node/state/copied_state.hpp>
#include <lockstep/cluster/node/state/member_files.hpp>
#include <lockstep/cluster/node/state/state_files.hpp>
#include <lockstep/concepts/subdirectory.hpp>
#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/storage/durable_file.hpp>

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep {

inline constexpr std::string_view rescued_directory_name = "rescued";
inline constexpr std::string_view rescued_log_name = "log";  ///< describes the segments, if the log can be trusted

struct rescued_state {
    node_identity identity;
    member_files files;
    bool has_log = false;  ///< the log is still the one that the node wrote
    /// The other program has put a copy of an identity in place, so it has probably restored a backup.
    bool under_backup = false;
};

namespace detail {

template <file_system FileSystem>
result<> copy_content(FileSystem& fs, typename FileSystem::file& from, typename FileSystem::file& to) {
    constexpr std::size_t piece_bytes = 1 << 20;
    byte_buffer piece(piece_bytes);
    for (std::uint64_t at = 0;; at += piece_bytes) {
        const auto got = fs.read_at(from, at, std::span<std::byte>(piece));
        if (!got) return got.error();
        LOCKSTEP_TRY(fs.write_at(to, at, byte_view(piece).first(*got)));
        if (*got < piece_bytes) return {};
    }
}

template <file_system FileSystem>
result<> write_member_files(FileSystem& fs, typename FileSystem::directory& place, const member_files& files) {
    if (files.key) LOCKSTEP_TRY(write_key(fs, place, *files.key, files.purpose));
    return files.members ? write_members(fs, place, *files.members) : result<>();
}

template <file_system FileSystem>
result<> remove_if_there(FileSystem& fs, typename FileSystem::directory& place, std::string_view name) {
    const auto removed = fs.remove_file(place, name);
    return removed || removed.error() == errc::not_found ? result<>() : removed;
}

/// Durably removes the files in the subdirectory `name`.
template <file_system FileSystem>
result<> remove_files_in(FileSystem& fs, typename FileSystem::directory& parent, std::string_view name) {
    auto place = fs.open_directory_at(parent, name);
    if (!place) return place.error() == errc::not_found ? result<>() : result<>(place.error());
    const auto items = fs.list(*place);
    if (!items) return items.error();
    for (const directory_item& item : *items)
        if (item.type != file_type::directory) LOCKSTEP_TRY(remove_if_there(fs, *place, item.name));
    return fs.sync_directory(*place);
}

}  // namespace detail

/// `log` lists the segments, or is null if the log or its chunks were harmed. The identity is written last, and
/// completes the rescue.
template <file_system FileSystem>
result<> rescue_state(FileSystem& fs, typename FileSystem::directory& state, const node_identity& identity,
                      const member_files& files, typename FileSystem::file& journal, const state_files* log) {
    auto place = sync::detail::subdirectory(fs, state, rescued_directory_name, /*make=*/true);
    if (!place) return place.error();
    LOCKSTEP_TRY(storage::detail::replace_durably(fs, *place, journal_file_name,
                                                  [&](auto& copy) { return detail::copy_content(fs, journal, copy); }));
    // The first and the eighth line of the note (docs/internals/formats/journal.md).
    const std::string mount = with_defaults(fs).mount_id(state);
    const std::string note = fs.boot_id() + std::string(7, '\n') + (mount.empty() ? "" : mount + " ");
    LOCKSTEP_TRY(storage::replace_file_durably(fs, *place, boot_file_name, as_bytes(note)));
    if (log) LOCKSTEP_TRY(storage::replace_file_durably(fs, *place, rescued_log_name, as_bytes(describe_files(*log))));
    LOCKSTEP_TRY(detail::write_member_files(fs, *place, files));
    return write_identity(fs, *place, identity);
}

/// Reads what rescue_state() has saved. Returns not_found if there is no complete rescue. Writes nothing.
template <file_system FileSystem>
result<rescued_state> find_rescued_state(FileSystem& fs, typename FileSystem::directory& state) {
    auto place = fs.open_directory_at(state, rescued_directory_name);
    if (!place) return place.error();
    auto identity = read_identity(fs, *place);
    if (!identity) return identity.error();
    member_files files;
    if (const start_result why = read_member_files(fs, *place, {}, files); why.code) return why.code;
    // The program may have reached the log only after the node had stopped.
    const auto known = storage::read_file(fs, *place, rescued_log_name);
    if (!known && known.error() != errc::not_found) return known.error();
    const auto log = list_segments(fs, state);
    if (!log) return log.error();
    const bool has_log = known && as_text(byte_view(*known)) == describe_files(*log);
    const auto other = read_identity(fs, state);
    const auto origin = other ? detail::find_origin(fs, state, *other) : other.error();
    if (detail::is_shortage(origin.error())) return origin.error();
    const bool under_backup = origin == detail::file_origin::copy;
    return rescued_state{std::move(*identity), std::move(files), has_log, under_backup};
}

/// Puts the rescued files in place. Without `has_log`, discards log, snapshot and chunks. After a crash, the next start
/// can repeat this. Precondition: without `has_log`, the identity has a disk id that does not vote.
template <file_system FileSystem>
result<> adopt_rescued_state(FileSystem& fs, typename FileSystem::directory& state, const rescued_state& rescued) {
    auto place = fs.open_directory_at(state, rescued_directory_name);
    if (!place) return place.error();
    if (!rescued.has_log) {
        LOCKSTEP_TRY(detail::remove_files_in(fs, state, log_directory_name));
        LOCKSTEP_TRY(detail::remove_files_in(fs, state, chunks_directory_name));
        LOCKSTEP_TRY(detail::remove_if_there(fs, state, snapshot_file_name));
    }
    for (const std::string_view name : {journal_file_name, boot_file_name}) {
        const auto moved = fs.rename(*place, name, state, name, rename_mode::replace);
        if (!moved && moved.error() != errc::not_found) return moved;
    }
    LOCKSTEP_TRY(detail::write_member_files(fs, state, rescued.files));
    LOCKSTEP_TRY(write_identity(fs, state, rescued.identity));
    LOCKSTEP_TRY(fs.remove_file(*place, identity_file_name));
    LOCKSTEP_TRY(fs.sync_directory(*place));
    LOCKSTEP_TRY(detail::remove_files_in(fs, state, rescued_directory_name));
    (void)fs.remove_directory(state, rescued_directory_name);
    return {};
}

}  // namespace lockstep
