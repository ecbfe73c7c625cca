// Opens the directory of a machine_node. It is the state directory of a `replicated`, with a chunk store, a snapshot and
// the file `machine`, which tells the two apart. Blocking: runs outside the event loop.
#pragma once

#include <lockstep/cluster/machine/spool_file.hpp>
#include <lockstep/cluster/machine/store_directory.hpp>
#include <lockstep/cluster/node/cluster_options.hpp>
#include <lockstep/cluster/node/state/applied_notes.hpp>
#include <lockstep/cluster/node/state/member_state.hpp>
#include <lockstep/cluster/node/state/state_files.hpp>
#include <lockstep/storage/make_directories.hpp>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep {

template <file_system FileSystem>
struct machine_directory : member_state<FileSystem>::opened {
    detail::noted_positions noted{};  ///< by an earlier run
};

namespace detail {

inline bool has_item(const std::vector<directory_item>& items, std::string_view name) {
    return std::ranges::any_of(items, [name](const directory_item& item) { return item.name == name; });
}

/// Refuses the state of another kind of node. `items` are those of the directory `path`.
inline start_result check_kind_of_state(const std::vector<directory_item>& items, const std::string& path,
                                        bool takes_bytes) {
    if (has_item(items, machine_file_name)) return {};
    if (has_item(items, journal_file_name) || has_item(items, boot_file_name))
        return {errc::wrong_cluster, path + " holds the state of a shared folder"};
    if (has_item(items, chunks_directory_name)) return {};  // `replicated` has no chunks, so the file was lost
    if (takes_bytes) return {};
    return {errc::unsupported, path + " was written by `replicated`: the machine's command must be shared_bytes"};
}

}  // namespace detail

/// `takes_bytes`: the machine can apply the log of a `replicated`.
template <file_system FileSystem>
machine_directory<FileSystem> open_machine_directory(FileSystem& fs, const cluster_options& options, bool takes_bytes,
                                                     state_request request) {
    const std::string& path = options.directory;
    const auto failed = [&](const error_code& why, std::string_view name = {}) {
        const std::string file = name.empty() ? path : path + "/" + std::string(name);
        return machine_directory<FileSystem>{{{why, file + ": " + why.message(), start_option::directory}}};
    };
    auto directory = storage::make_directories(fs, path);
    if (!directory) return failed(directory.error());
    const auto items = fs.list(*directory);
    if (!items) return failed(items.error());
    const auto has = [&](std::string_view name) { return detail::has_item(*items, name); };
    request.check = [&, check = request.check](const node_identity& stored) -> start_result {
        // machine_opening decides whether this is the backup of a machine on disk.
        if (!stored.founding && !options.found_anew.empty() && has(store_directory_name)) return {};
        if (stored.founding)
            if (auto why = detail::check_kind_of_state(*items, path, takes_bytes); why.code) return why;
        return check(stored);
    };
    machine_directory<FileSystem> out{member_state<FileSystem>::open(fs, options, request, /*is_of_machine=*/true)};
    if (out.failure.code) {
        if (out.failure.option == start_option::none) out.failure.option = start_option::directory;
        return out;
    }
    if (!has(machine_file_name))
        if (auto written = storage::replace_file_durably(fs, *directory, machine_file_name, {}); !written)
            return failed(written.error(), machine_file_name);
    if (has(spool_file_name)) (void)fs.remove_file(*directory, spool_file_name);
    if (const auto& founding = out.state->identity().founding) {
        const auto noted = read_applied_notes(fs, *directory, founding->cluster);
        if (!noted) return failed(noted.error(), applied_file_name);
        out.noted = *noted;
    }
    out.failure = out.state->read_snapshot(out.snapshot);
    if (out.failure.code) out.failure.option = start_option::directory;
    return out;
}

}  // namespace lockstep
