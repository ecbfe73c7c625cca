// Finds the files whose last edits a removed node has not sent. It looks at the disk itself, since a node that was off
// or asleep learns of its removal before its next scan. Blocking.
#pragma once

#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/tree/ignore_rules.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <cstddef>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

inline constexpr std::size_t unsent_files_named_max = 100;

/// Adds the files that differ from their records, or have none, until `paths` has more than unsent_files_named_max.
template <file_system FileSystem>
void add_unrecorded_files(FileSystem& fs, typename FileSystem::directory& root, const sync::local_tree& local,
                          std::set<std::string>& paths) {
    const auto bytes = sync::read_small_file(fs, root, folder::ignore_file_name, folder::ignore_file_bytes_max);
    const folder::ignore_rules rules(bytes ? folder::decode_ignore_file(as_text(byte_view(*bytes))).text : "");
    for (std::vector<std::string> open{""}; !open.empty() && paths.size() <= unsent_files_named_max;) {
        const std::string above = std::move(open.back());
        open.pop_back();
        auto directory = fs.open_directory_at(root, above);
        if (!directory) continue;
        const auto items = fs.list(*directory);
        if (!items) continue;
        for (const directory_item& item : *items) {
            const auto now = fs.status_at(*directory, item.name);
            if (!now || now->type == file_type::other || item.name == sync::control_directory) continue;
            std::string path = folder::join(above, item.name);
            const sync::known_record record = local.find_path(path);
            if (!record && rules.find(path, now->type == file_type::directory)) continue;
            if (now->type == file_type::directory) open.push_back(std::move(path));
            else if (!record || !sync::same_state_but_ctime(record->disk, *now)) paths.insert(std::move(path));
        }
    }
}

/// Lines for the log. `undecided` are the proposals of an edit_tracker, or null.
template <file_system FileSystem, class Proposals>
std::vector<std::string> describe_unsent_files(FileSystem& fs, const std::string& directory,
                                               const sync::local_tree& local, const Proposals* undecided) {
    std::set<std::string> paths;
    if (undecided)
        for (const auto& [sequence, proposal] : *undecided) paths.insert(proposal.command.path);
    if (auto root = fs.open_directory(directory)) add_unrecorded_files(fs, *root, local, paths);
    std::vector<std::string> lines;
    for (const std::string& path : paths)
        if (lines.size() < unsent_files_named_max) lines.push_back(path + " has an edit that may be on no other node");
    if (paths.size() > lines.size()) lines.emplace_back("more files have such edits. Joining again merges them all");
    return lines;
}

}  // namespace lockstep
