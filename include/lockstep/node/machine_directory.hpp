// Opens the directory of a machine_node. It is the state directory of a `replicated`, with a chunk store, a snapshot and
// the file `machine`, which tells the two apart. Blocking: runs outside the event loop.
#pragma once

#include <lockstep/machine/spool_file.hpp>
#include <lockstep/node/applied_notes.hpp>
#include <lockstep/node/cluster_options.hpp>
#include <lockstep/node/member_state.hpp>
#include <lockstep/node/state_files.hpp>
#include <lockstep/storage/make_directories.hpp>

#include <string>
#include <utility>

namespace lockstep {

template <file_system FileSystem>
struct machine_directory : member_state<FileSystem>::opened {
    snapshot_record snapshot{};  ///< at position 0 if there is none
    log_position applied{};      ///< by an earlier run, as far as it was noted
};

/// `takes_bytes`: the machine can apply the log of a `replicated`. For the other arguments, see member_state::open().
template <file_system FileSystem>
machine_directory<FileSystem> open_machine_directory(FileSystem& fs, const cluster_options& options, bool takes_bytes,
                                                     disk_id fresh, const start_check& check, bool enrolled) {
    const std::string& path = options.directory;
    const auto failed = [&](const error_code& why, std::string_view name = {}) {
        const std::string file = name.empty() ? path : path + "/" + std::string(name);
        return machine_directory<FileSystem>{
            {{why, file + ": " + why.message(), start_option::directory}, nullptr, {}}};
    };
    auto directory = storage::make_directories(fs, path);
    if (!directory) return failed(directory.error());
    const auto has = [&](std::string_view name) { return fs.status_at(*directory, name).has_value(); };
    const auto check_kind = [&](const node_identity& stored) -> start_result {
        if (!stored.founding || has(machine_file_name)) return check(stored);
        if (has(chunks_directory_name)) return {errc::wrong_cluster, path + " holds the state of a shared folder"};
        if (takes_bytes) return check(stored);
        return {errc::unsupported, path + " was written by `replicated`: the machine's command must be shared_bytes"};
    };
    machine_directory<FileSystem> out{member_state<FileSystem>::open(
        fs, {.id = options.id, .directory = path, .moved = options.state_moved, .is_of_machine = true}, fresh,
        check_kind, enrolled)};
    if (out.trouble.code) {
        if (out.trouble.option == start_option::none) out.trouble.option = start_option::directory;
        return out;
    }
    if (!has(machine_file_name))
        if (auto written = storage::replace_file_durably(fs, *directory, machine_file_name, {}); !written)
            return failed(written.error(), machine_file_name);
    if (has(spool_file_name)) (void)fs.remove_file(*directory, spool_file_name);
    if (const auto& founding = out.state->identity().founding)
        out.applied = read_applied_notes(fs, *directory, founding->cluster);

    auto bytes = storage::read_file(fs, *directory, snapshot_file_name);
    if (!bytes) return bytes.error() == errc::not_found ? std::move(out) : failed(bytes.error(), snapshot_file_name);
    auto record = decode_snapshot_record(shared_bytes(std::move(*bytes)));
    if (!record) return failed(record.error(), snapshot_file_name);
    out.snapshot = std::move(*record);
    return out;
}

}  // namespace lockstep
