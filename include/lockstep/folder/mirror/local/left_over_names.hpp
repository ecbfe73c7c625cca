// The names that a node gives to directories that stay only for their ignored files, and the way back to the names that
// users gave them. Pure.
#pragma once

#include <lockstep/folder/mirror/local/staging.hpp>

#include <string>
#include <string_view>

namespace lockstep::sync {

inline constexpr std::string_view left_over_mark = ".left-over-";

/// The name for a removed directory that still holds ignored files, once the cluster needs its name for another entry.
/// NAME is cut to 200 bytes, as in temporary_name().
inline std::string left_over_name(std::string_view name, entry_id id) {
    return std::string(name.substr(0, 200)) + std::string(left_over_mark) + id_in_name(id);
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

}  // namespace lockstep::sync
