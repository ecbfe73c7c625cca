// Preserves files in staging whose journal records were lost, since recovery would delete them. Each is either an
// unfinished copy or a user's edit, and the node cannot tell which. Blocking.
#pragma once

#include <lockstep/sync/journal_records.hpp>
#include <lockstep/sync/staging.hpp>
#include <lockstep/sync/volumes.hpp>

#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace lockstep::sync {

/// Gives a staged file a name that no node deletes. Returns false if that failed.
template <file_system FileSystem>
bool keep_for_administrator(FileSystem& fs, typename FileSystem::directory& staging, const std::string& staged) {
    constexpr std::uint64_t names_max = 1000;
    const std::string stem = std::string(kept_prefix) + staged.substr(staged_prefix.size());
    for (std::uint64_t counter = 0; counter < names_max; ++counter) {
        const std::string name = counter == 0 ? stem : stem + "-" + std::to_string(counter);
        const auto moved = fs.rename(staging, staged, staging, name, rename_mode::no_replace);
        if (moved || moved.error() != errc::already_exists) return moved.has_value();
    }
    return false;
}

/// Keeps the staged files that no intent in `known` accounts for, also on mounted disks. Returns the paths of the
/// staging directories that had such files.
template <file_system FileSystem>
std::vector<std::string> keep_stray_files(FileSystem& fs, typename FileSystem::directory& root,
                                          const journal_state& known) {
    std::set<std::string> explained;
    for (const auto& [name, intent] : known.intents) explained.insert({name, replaced_name(name)});
    std::vector<std::string> volumes;
    if constexpr (lists_mounts<FileSystem>) volumes = fs.mounts_below(root);
    volumes.emplace_back();

    std::vector<std::string> places;
    for (const std::string& volume : volumes) {
        const std::string path = folder::join(folder::join(volume, control_directory), staging_name);
        auto staging = fs.open_directory_at(root, path);
        if (!staging) continue;
        const auto items = fs.list(*staging);
        if (!items) continue;
        // Recovery finds the file of an intent only on a disk that has a record.
        const bool is_recorded = volume_of(known.synced, volume) == volume;
        bool kept = false;
        for (const directory_item& item : *items) {
            if (item.type == file_type::directory || !item.name.starts_with(staged_prefix)) continue;
            if (!is_recorded || !explained.contains(item.name)) kept |= keep_for_administrator(fs, *staging, item.name);
        }
        if (!kept) continue;
        (void)fs.sync_directory(*staging);
        places.push_back(path);
    }
    return places;
}

}  // namespace lockstep::sync
