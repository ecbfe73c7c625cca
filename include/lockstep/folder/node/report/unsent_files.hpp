// Names the files whose last edits a removed node has not sent. It looks at the disk itself, since a node that was off
// or asleep learns of its removal before its next scan. Blocking.
#pragma once

#include <lockstep/folder/node/report/unsent_search.hpp>

#include <cstddef>
#include <string>
#include <vector>

namespace lockstep {

/// Lines for the log. `undecided` are the proposals of an edit_tracker, or null.
template <file_system FileSystem, class Proposals>
std::vector<std::string> describe_unsent_files(FileSystem& fs, const std::string& directory,
                                               const sync::local_tree& local, const Proposals* undecided) {
    detail::unsent_search<FileSystem> search(local, {{"", true}});
    if (undecided)
        for (const auto& [sequence, proposal] : *undecided)
            search.add_known(proposal.command.path, detail::unsent_kind::changed, 0);
    // In the mount point of an absent disk, all files would seem removed.
    if (auto root = fs.open_directory(directory); root && fs.status_at(*root, sync::control_directory))
        while (!search.is_done() && search.found() <= named_paths::named_max) search.step(fs, *root);
    const named_paths paths = search.paths();
    std::vector<std::string> lines;
    for (const skipped_path& one : paths.first) lines.push_back(one.path + " has an edit that may be on no other node");
    if (paths.count > lines.size()) lines.emplace_back("more files have such edits. Joining again merges them all");
    return lines;
}

}  // namespace lockstep
