// The ignore rules that a scan applies: those in the file on this disk, and former ones that still count. A value that
// passes between the event loop and a lane.
#pragma once

#include <lockstep/concepts/file_system.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>
#include <lockstep/folder/tree/ignore_rules.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sync {

using shared_rules = std::shared_ptr<const folder::ignore_rules>;

/// Null if the text has no rules.
inline shared_rules rules_of(std::string text) {
    auto rules = std::make_shared<const folder::ignore_rules>(std::move(text));
    return rules->empty() ? nullptr : rules;
}

/// What was read from `.lockstepignore`.
struct rule_file {
    shared_rules rules{};  ///< null if the file is missing, has no rules, or cannot be used
    std::string error{};   ///< why the file cannot be used; or empty
    /// The stat result of the file, if any further write is certain to change it.
    std::optional<file_status> disk{};
    std::vector<std::string> doubts{};  ///< see folder::doubtful_rules()
};

inline constexpr std::string_view left_over_mark = ".left-over-";

/// The name for a removed directory that still holds ignored files, once the cluster needs its name for another entry.
/// NAME is cut to 200 bytes, as in temporary_name().
inline std::string left_over_name(std::string_view name, entry_id id) {
    return std::string(name.substr(0, 200)) + std::string(left_over_mark) + std::to_string(id.session.node.value) +
           "-" + std::to_string(id.session.number) + "-" + std::to_string(id.sequence);
}

/// `path` with the names that users gave its directories. A rule such as `/app/*.o` must still match while the node has
/// given `app` a name of its own making.
inline std::string with_users_names(std::string_view path) {
    std::string out;
    for (auto slash = path.find('/'); slash != path.npos; slash = path.find('/')) {
        std::string_view name = path.substr(0, slash);
        const auto mark = name.rfind(left_over_mark);
        if (mark != name.npos && name.find_first_not_of("-0123456789", mark + left_over_mark.size()) == name.npos)
            name = name.substr(0, mark);
        out += name_before_temporary(name).value_or(std::string(name)) + "/";
        path.remove_prefix(slash + 1);
    }
    return out.append(path);
}

struct renamed_paths;

struct ignore_view {
    rule_file file{};
    std::vector<shared_rules> former{};
    std::vector<shared_rules> awaited{};                     ///< committed, and not on this disk yet
    std::vector<shared_rules> lost{};                        ///< see lost_rules.hpp
    std::shared_ptr<const renamed_paths> renamed{};          ///< may be null
    std::shared_ptr<const std::set<std::string>> removed{};  ///< see recent_removals.hpp; may be null
    bool is_blind = false;                                   ///< some rules cannot be read, so any path may be ignored
    bool is_committed = false;                               ///< on a reader: `file` is not from this disk

    bool has_rules() const noexcept {
        return file.rules || !former.empty() || !awaited.empty() || !lost.empty() || is_blind;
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
    /// Like find(), but lost rules count too.
    bool matches(std::string_view path, bool is_directory) const {
        const auto has_match = [&](const shared_rules& rules) {
            return rules->find(with_users_names(path), is_directory) != nullptr;
        };
        return find(path, is_directory) || std::ranges::any_of(lost, has_match);
    }
};

}  // namespace lockstep::sync
