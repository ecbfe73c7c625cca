// State that all phases of recovery share: the open directories, and the local records being corrected. Blocking.
#pragma once

#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/local/journal_records.hpp>
#include <lockstep/folder/mirror/local/mounts.hpp>
#include <lockstep/folder/mirror/local/shortage.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>
#include <lockstep/folder/mirror/local/thin_files.hpp>
#include <lockstep/folder/mirror/local/volumes.hpp>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

struct recovered_disk {
    error_code root_error;
    bool final = false;   ///< an fsync failed: the node must stop instead of retrying
    journal_state state;  ///< the corrected local records, and the intents that are still needed
    /// Files in staging that count as users' edits until a check shows otherwise.
    std::vector<displaced_item> displaced;
    std::vector<entry_id> emptied;  ///< entries that vanished together with the root's marker
    bool has_retired = false;       ///< staging holds a retired file
    std::map<std::string, std::vector<std::string>> undeleted{};  ///< unfinished files in staging, by volume
    std::set<std::string> uncleared{};                            ///< absent volumes, whose staging may have such files
};

inline recovered_disk failed_recovery(error_code why) {
    recovered_disk none;
    none.root_error = why;
    return none;
}

template <file_system FileSystem>
struct recovering_disk {
    using directory = typename FileSystem::directory;

    FileSystem& fs;
    root_location where{};
    recovered_disk out{};
    std::shared_ptr<directory> root{};
    std::map<std::string, std::shared_ptr<directory>> volumes{};  ///< staging directories, by volume
    std::set<std::string> away{};                                 ///< known volumes that are not mounted
    std::map<std::string, std::string> unrecorded{};              ///< volumes without a record, by staged name
    std::shared_ptr<directory> staging{};  ///< staging directory of the volume that use_volume() selected
    std::string staging_volume{};
    std::set<std::string> unsynced{};  ///< directories whose latest changes a power failure could still undo
    std::set<std::string> unsynced_files{};

    /// Has a file or directory fsynced with its name, before the journal is written.
    void sync_later(const std::string& path, file_type type) {
        unsynced.insert(type == file_type::directory ? path : split_path(path).parent);
        if (type == file_type::regular) unsynced_files.insert(path);
    }

    /// Opens the staging directories of the volumes that are mounted below the root.
    void open_volumes(open_root_result<FileSystem>& opened) {
        out.state.synced.for_each_mount_or_held([&](const local_record& record, const std::string& path) {
            if (record.disk.mount != mount_point::yes || record.type != folder::entry_type::directory) return;
            const bool is_there = mount_away(fs, opened.root, path, record) == hold::none;
            // The last run may have ended between making `.lockstep` or staging, and syncing its name.
            if (is_there && detail::conclusive(open_control_of_volume(fs, opened, path, /*make=*/false)))
                sync_later(folder::join(path, control_directory), file_type::directory);
            auto its_staging = is_there ? detail::conclusive(open_staging(fs, opened, path))
                                        : result<directory>(make_error_code(errc::not_found));
            if (its_staging) volumes[path] = std::make_shared<directory>(std::move(*its_staging));
            else if (!is_there) away.insert(path);
        });
        open_unrecorded_volumes(opened);
    }
    /// A mount point has no record for a moment when it gets another id. An old file in its staging directory must not
    /// lose its intent then. Staged names are unique, so a directory that has one is the right one.
    void open_unrecorded_volumes(open_root_result<FileSystem>& opened) {
        std::map<std::string, std::shared_ptr<directory>> tried;
        for (const auto& [staged, intent] : out.state.intents) {
            if (intent.in_place || !intent.expected) continue;
            for (std::string top = split_path(intent.path).parent; !top.empty(); top = split_path(top).parent) {
                if (volumes.contains(top) && !tried.contains(top)) break;
                const auto [at, is_new] = tried.try_emplace(top);
                if (is_new)
                    if (auto found = detail::conclusive(open_staging(fs, opened, top)))
                        at->second = std::make_shared<directory>(std::move(*found));
                if (!at->second || !detail::conclusive(fs.status_at(*at->second, staged))) continue;
                volumes[top] = at->second;
                unrecorded[staged] = top;
            }
        }
    }
    std::string volume_with(const intent_record& intent) const {
        const auto found = unrecorded.find(intent.staged);
        return found != unrecorded.end() ? found->second : volume_of(out.state.synced, intent.path);
    }
    /// Selects the staging directory of `volume`, or the root's if the volume has none yet. Returns false if the volume
    /// is not mounted.
    bool use_volume(const std::string& volume) {
        if (away.contains(volume)) return false;
        const auto at = volumes.find(volume);
        staging = at == volumes.end() ? volumes.at({}) : at->second;
        staging_volume = at == volumes.end() ? std::string{} : volume;
        return true;
    }
    bool is_away(const std::string& path) const {
        return std::ranges::any_of(away, [&](const std::string& top) { return lies_in(path, top); });
    }
    bool is_away(const folder::placement& place) const {
        const auto parent = away.empty() ? std::nullopt : out.state.synced.last_path_of(place.parent);
        return parent && is_away(folder::join(*parent, place.name));
    }

    void put(const local_record& record) {
        auto other = out.state.synced.child(record.where.parent, record.where.name);
        if (!record.parked && other && *other != record.id) out.state.synced.erase(*other);
        const known_record before = out.state.synced.find(record.id);
        if (!before || before->parked || before->where != record.where)
            out.state.synced.doubt_listing(record.where.parent);
        out.state.synced.put(record);
    }

    /// Returns whether a file is still to be deleted.
    bool discard(const std::string& staged, file_type type) {
        if (type != file_type::directory) return discard_built(fs, *staging, staged);
        (void)fs.remove_directory(*staging, staged);
        return false;
    }

    result<directory> open(const std::string& path) { return detail::conclusive(fs.open_directory_at(*root, path)); }
    result<file_status> status_in_staging(const std::string& name) {
        return detail::conclusive(fs.status_at(*staging, name));
    }

    std::optional<file_status> status_of(const std::string& path) {
        const split_path at(path);
        auto parent = open(at.parent);
        if (!parent) return std::nullopt;
        auto status = detail::conclusive(fs.status_at(*parent, at.name));
        if (!status) return std::nullopt;
        // If the file system ignores case, the stat of `a` may have found `A`. Then `a` counts as missing.
        if (with_defaults(fs).ignores_case(*parent, at.name) && !lists_name(fs, *parent, at.name)) return std::nullopt;
        return *status;
    }
};

}  // namespace lockstep::sync
