// Preserves files in staging whose journal records were lost, since recovery would delete them. Each is either an
// unfinished copy or a user's edit, and the node cannot tell which. Blocking.
#pragma once

#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/local/journal_records.hpp>
#include <lockstep/folder/mirror/local/shortage.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>
#include <lockstep/folder/mirror/local/volumes.hpp>

#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace lockstep::sync {

namespace detail {
/// Ends the job after an error that may pass. A later step would succeed, and delete the file.
inline void require_answer(error_code why) {
    if (why == errc::no_space || lockstep::detail::is_transient(why)) throw shortage{why};
}
}  // namespace detail

/// Durably renames a file in staging from `new-*` to `kept-*`, which the node never deletes. Returns false if the disk
/// refuses that. Throws detail::shortage.
template <file_system FileSystem>
bool keep_for_administrator(FileSystem& fs, typename FileSystem::directory& staging, const std::string& staged) {
    constexpr std::uint64_t names_max = 1000;
    const std::string stem = std::string(stray_prefix) + staged.substr(staged_prefix.size());
    for (std::uint64_t counter = 0; counter < names_max; ++counter) {
        const std::string name = counter == 0 ? stem : stem + "-" + std::to_string(counter);
        const auto moved = fs.rename(staging, staged, staging, name, rename_mode::no_replace);
        if (moved.error() == errc::already_exists) continue;
        detail::require_answer(moved ? fs.sync_directory(staging).error() : moved.error());
        return moved.has_value();
    }
    return false;
}

/// Calls keep_for_administrator() for each staged file without an intent in `known`, on all volumes. Returns the paths
/// of the staging directories that had such files.
template <file_system FileSystem>
std::vector<std::string> keep_stray_files(FileSystem& fs, typename FileSystem::directory& root,
                                          const journal_state& known) {
    std::set<std::string> explained;
    for (const auto& [name, intent] : known.intents) explained.insert({name, replaced_name(name)});
    std::vector<std::string> volumes = with_defaults(fs).mounts_below(root);
    volumes.emplace_back();

    std::vector<std::string> places;
    for (const std::string& volume : volumes) {
        const std::string path = folder::join(folder::join(volume, control_directory), staging_name);
        auto staging = own_directory(fs, fs.open_directory_at(root, path));
        detail::require_answer(staging.error());
        if (!staging) continue;
        const auto items = fs.list(*staging);
        detail::require_answer(items.error());
        if (!items) continue;
        // Recovery visits only volumes that are in the local tree. On other volumes, preserve files with an intent too.
        const bool is_recorded = volume_of(known.synced, volume) == volume;
        bool kept = false;
        for (const directory_item& item : *items) {
            if (item.type == file_type::directory || !item.name.starts_with(staged_prefix)) continue;
            if (!is_recorded || !explained.contains(item.name)) kept |= keep_for_administrator(fs, *staging, item.name);
        }
        if (kept) places.push_back(path);
    }
    return places;
}

}  // namespace lockstep::sync
