// The ignore rule of simulated runs, and the names that it matches. Only private_user.hpp edits these names and the
// file of rules. Other users move and remove the directories above them.
#pragma once

#include <lockstep/folder/tree/ignore_rules.hpp>

#include <string_view>

namespace lockstep::sim {

inline constexpr std::string_view private_prefix = "private-";
/// The first line of `.lockstepignore` while the rule is on.
inline constexpr std::string_view private_rule = "private-*\n";

inline bool is_private(std::string_view path) { return path.contains(private_prefix); }
inline bool is_of_private_user(std::string_view path) {
    return is_private(path) || path.starts_with(folder::ignore_file_name);
}

}  // namespace lockstep::sim
