// Says what a conflict inside a `.git` puts at risk, and which git command mends it. It goes by the path alone, and reads
// none of git's files. Pure.
#pragma once

#include <lockstep/folder/node/report/shell_operand.hpp>
#include <lockstep/folder/node/status.hpp>
#include <lockstep/folder/tree/conflict_mark.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::detail {

inline constexpr std::size_t git_advice_max = 10;

/// In the order in which a user should mend them.
enum class git_file : std::uint8_t { head, index, branch, stash, packed_refs, remote_branch, other };

/// `path` is below the `.git`, and may lead into that of a submodule or a worktree.
inline git_file git_file_at(std::string_view path) {
    const std::string whole = "/" + std::string(path);
    const auto has = [&](std::string_view part) { return whole.contains(part); };
    if (has("/logs/refs/") || whole.ends_with("/logs/HEAD") || whole.ends_with(".lock")) return git_file::other;
    if (whole.ends_with("/refs/stash") && !has("/refs/heads/")) return git_file::stash;
    if (has("/refs/"))
        return whole.find("/refs/") == whole.find("/refs/remotes/") ? git_file::remote_branch : git_file::branch;
    if (whole.ends_with("/index")) return git_file::index;
    if (whole.ends_with("/HEAD")) return git_file::head;
    return whole.ends_with("/packed-refs") || has("/reftable/") ? git_file::packed_refs : git_file::other;
}

/// `copy` is the path of the conflict copy. For a ref, it begins at `refs/`.
inline std::string git_remedy(git_file file, std::string_view copy, log_index conflict, const std::string& place) {
    const std::string rescued = "rescued-" + std::to_string(conflict.value);
    switch (file) {
        case git_file::head:
            return "two nodes have checked out different branches, so the next commit could go to the wrong one. In " +
                   place +
                   ", check the branch and the files with `git status`, choose with `git switch BRANCH`, and remove "
                   "the copy";
        case git_file::index:
            return "git's index may lack the last commit, so the next commit could undo it. In " + place +
                   ", run `git reset`, which unstages your changes and keeps your files. Then remove the copy";
        case git_file::branch:
            return "two nodes have moved this ref, so commits may be on no branch. In " + place +
                   ", keep them with `git branch " + rescued + " $(cat \"$(git rev-parse --git-path " +
                   shell_operand(copy) + ")\")`, and remove the copy. `git stash -u && git merge " + rescued +
                   "` then joins both lines of work, and leaves uncommitted changes in the stash";
        case git_file::stash:
            return "two nodes have stashed changes, and one stash is only in the copy. In " + place +
                   ", add it with `git stash store $(cat \"$(git rev-parse --git-path " + shell_operand(copy) +
                   ")\")`, and remove the copy";
        case git_file::packed_refs:
            return "branches or tags may be missing or outdated. In " + place +
                   ", `git fsck --no-reflogs` lists commits that have lost their names, and `git branch NAME COMMIT` "
                   "keeps one. Then remove the copy";
        case git_file::remote_branch:
            return "git's view of the remote may be outdated. Remove the copy, and run `git fetch` in " + place;
        case git_file::other: break;
    }
    return "no branch is at risk, but a setting or a line of git's logs may be only in the copy. Take over what you "
           "need, "
           "remove the copy, and check with `git fsck` in " +
           place;
}

/// One warning for each conflict copy in a `.git`, the most urgent first. The harmless ones of a repository share one.
inline std::vector<std::string> git_advice(const std::vector<conflict_copy>& copies) {
    constexpr std::string_view git = "/.git/";
    std::map<std::pair<git_file, std::string>, std::string> sorted;
    for (const conflict_copy& copy : copies) {
        const std::size_t at = ("/" + copy.path).rfind(git);
        if (at == std::string::npos) continue;
        const std::string top = copy.path.substr(0, at == 0 ? 0 : at - 1);
        const std::string original =
            folder::without_conflict_marks(copy.path.substr(at + git.size() - 1), /*was_hidden=*/true);
        const git_file file = git_file_at(original);
        std::string place = top.empty() ? "the top directory" : top;
        const bool is_submodule = original.starts_with("modules/");
        if (is_submodule || original.starts_with("worktrees/"))
            place = (is_submodule ? "that submodule of " : "that worktree of ") + place;
        const std::size_t refs = copy.path.find("/refs/", at);
        const std::string ref = refs == std::string::npos ? copy.path : copy.path.substr(refs + 1);
        sorted.try_emplace({file, file == git_file::other ? top : copy.path},
                           copy.path + ": " + git_remedy(file, ref, copy.index, place));
    }
    std::vector<std::string> warnings;
    for (auto& [key, text] : sorted)
        if (warnings.size() < git_advice_max) warnings.push_back(std::move(text));
    return warnings;
}

}  // namespace lockstep::detail
