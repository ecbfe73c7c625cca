#pragma once

#include <lockstep/base/parse_number.hpp>
#include <lockstep/os/mount_points.hpp>

#include <algorithm>
#include <utility>

namespace lockstep::os {
namespace detail {

/// Decodes octal escapes. The kernel escapes space, tab, newline and backslash in /proc/self/mountinfo.
inline std::string unescape_mount(std::string_view text) {
    std::string plain;
    for (std::size_t i = 0; i < text.size(); ++i) {
        const bool may_be_escape = text[i] == '\\' && i + 3 < text.size();
        const auto code = may_be_escape ? parse_number<unsigned>(text.substr(i + 1, 3), 8) : std::nullopt;
        plain += code ? static_cast<char>(*code) : text[i];
        if (code) i += 3;
    }
    return plain;
}

}  // namespace detail

LOCKSTEP_DECL std::vector<std::string> mount_points_below(std::string_view mountinfo, std::string_view directory) {
    const std::string above = directory == "/" ? "/" : std::string(directory) + "/";
    std::vector<std::string> found;
    while (!mountinfo.empty()) {
        std::string_view line = mountinfo.substr(0, mountinfo.find('\n'));
        mountinfo.remove_prefix(std::min(mountinfo.size(), line.size() + 1));
        // Skip to the fifth field: id, parent id, device, root within the file system, mount point.
        for (int field = 1; field < 5; ++field) {
            const auto space = line.find(' ');
            line.remove_prefix(space == line.npos ? line.size() : space + 1);
        }
        std::string point = detail::unescape_mount(line.substr(0, line.find(' ')));
        if (point.size() > above.size() && point.starts_with(above)) found.push_back(point.substr(above.size()));
    }
    std::ranges::sort(found);
    found.erase(std::unique(found.begin(), found.end()), found.end());
    return found;
}

}  // namespace lockstep::os
