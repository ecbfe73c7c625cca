// Spares the first scan after a boot from reading every file. Blocking.
#pragma once

#include <lockstep/folder/mirror/local/journal_records.hpp>
#include <lockstep/folder/mirror/local/path_statuses.hpp>

#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// Like doubt_contents(), but a file with the stat result of its record only becomes `unverified`. The record was
/// written after the file's fsync, and any later write that the timestamps show comes from this boot.
template <file_system FileSystem>
void doubt_changed_files(FileSystem& fs, typename FileSystem::directory& root, journal_state& state) {
    const local_tree before = state.synced;
    doubt_contents(state);
    path_statuses<FileSystem> paths(fs, root);
    for (std::vector<std::pair<entry_id, std::string>> todo{{root_entry, ""}}; !todo.empty();) {
        const std::pair<entry_id, std::string> above = std::move(todo.back());
        todo.pop_back();
        before.for_each_child(above.first, [&](local_record record) {
            std::string path = folder::join(above.second, record.where.name);
            if (record.type == folder::entry_type::directory) return todo.push_back({record.id, std::move(path)});
            const auto now = paths.find(path);
            if (!now || !rules_out_writes(record, *now)) return;
            record.unverified = record.type == folder::entry_type::file && record.size != 0;
            state.synced.put(record);
        });
    }
}

}  // namespace lockstep::sync
