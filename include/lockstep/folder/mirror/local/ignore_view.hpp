// The ignore rules that a scan applies: those in the file on this disk, and former ones that still count. A value that
// passes between the event loop and a lane.
#pragma once

#include <lockstep/concepts/file_system.hpp>
#include <lockstep/folder/mirror/local/withheld_paths.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// What was read from `.lockstepignore`.
struct rule_file {
    shared_rules rules{};  ///< null if the file is missing, has no rules, or cannot be used
    std::string error{};   ///< why the file cannot be used; or empty
    /// The stat result of the file, if any further write is certain to change it.
    std::optional<file_status> disk{};
    std::vector<std::string> doubts{};  ///< see folder::doubtful_rules()
    content_hash hash{};                ///< of its bytes, if they were read
};

struct ignore_view {
    rule_file file{};
    std::vector<shared_rules> former{};
    std::vector<shared_rules> awaited{};                     ///< committed, and not on this disk yet
    std::shared_ptr<const withheld_paths> withheld{};        ///< may be null
    std::shared_ptr<const std::set<std::string>> removed{};  ///< see recent_removals.hpp; may be null
    bool is_blind = false;                                   ///< some rules cannot be read, so any path may be ignored
    bool is_committed = false;                               ///< on a reader: `file` is not from this disk

    bool has_rules() const noexcept {
        return file.rules || !former.empty() || !awaited.empty() || withheld || is_blind;
    }

    /// Call with a newer state of the file. Its earlier rules go on counting.
    void update(rule_file now) {
        if (is_committed) return;
        if (file.rules && file.rules != now.rules) former.push_back(file.rules);
        file = std::move(now);
        if (!file.error.empty() && former.empty()) is_blind = true;
    }

    /// The rule that ignores the path, or null. It is valid until this view changes.
    const folder::ignore_rule* find(std::string_view path, bool is_directory) const {
        if (!has_rules()) return nullptr;
        const std::string named = with_users_names(path);
        const folder::ignore_rule* rule = file.rules ? file.rules->find(named, is_directory) : nullptr;
        for (auto at = former.begin(); !rule && at != former.end(); ++at) rule = (*at)->find(named, is_directory);
        for (auto at = awaited.begin(); !rule && at != awaited.end(); ++at) rule = (*at)->find(named, is_directory);
        return rule;
    }
    /// Whether a path that the file does not ignore stays on this node for an edit from elsewhere.
    bool withholds(std::string_view path, bool is_directory, const local_tree& local) const {
        if (!withheld) return false;
        const std::string named = with_users_names(path);
        if (withheld->is_released(named)) return false;
        const auto was_kept = [&](const std::string& name) {
            return name != named && (find(name, is_directory) || withheld->covers(name, is_directory));
        };
        return withheld->covers(named, is_directory) ||
               std::ranges::any_of(withheld->former_names(path, local), was_kept);
    }
    /// Whether the path is ignored or withheld, not counting moves that scans have yet to follow.
    bool matches(std::string_view path, bool is_directory) const {
        return find(path, is_directory) || (withheld && withheld->covers(with_users_names(path), is_directory));
    }
};

}  // namespace lockstep::sync
