// The files below `.lockstep/aside`, for the status. People may delete them at any time, so a survey of the disk
// corrects the list.
#pragma once

#include <lockstep/folder/mirror/displaced/aside_names.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/mirror/local/status.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <deque>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

struct aside_file {
    std::string path;     ///< where the local version was
    std::string kept_as;  ///< where it is; both are relative to the root
};

struct aside_list {
    std::deque<aside_file> named;  ///< at most named_paths::named_max; the latest of this run comes first
    std::uint64_t count = 0;

    void add(aside_file file) {
        erase_name(file.kept_as);
        named.push_front(std::move(file));
        if (named.size() > named_paths::named_max) named.pop_back();
        ++count;
    }
    void deleted(const std::string& kept_as) {
        erase_name(kept_as);
        if (count > named.size()) --count;
    }
    void erase_name(const std::string& kept_as) {
        std::erase_if(named, [&](const aside_file& file) { return file.kept_as == kept_as; });
    }
};

/// The `.lockstep/aside` of a volume, relative to the root.
inline std::string aside_path(const std::string& volume, std::string_view top = aside_name) {
    return folder::join(folder::join(volume, control_directory), top);
}

/// Calls f(aside_file) for each version on a volume. Leaves out directories that cannot be listed. Blocking.
template <file_system FileSystem, class F>
void for_each_aside(FileSystem& fs, typename FileSystem::directory& root, const std::string& volume, F f,
                    std::string_view top = aside_name) {
    std::vector<aside_file> directories{{"", aside_path(volume, top)}};
    while (!directories.empty()) {
        const aside_file above = std::move(directories.back());
        directories.pop_back();
        auto opened = fs.open_directory_at(root, above.kept_as);
        if (!opened) continue;
        auto items = fs.list(*opened);
        if (!items) continue;
        std::ranges::sort(*items, {}, &directory_item::name);
        for (const directory_item& item : *items) {
            const auto version = aside_version_of(item.name);
            aside_file file{folder::join(above.path, version ? version->stem : item.name),
                            folder::join(above.kept_as, item.name)};
            if (version) f(std::move(file));
            else if (item.type == file_type::directory) directories.push_back(std::move(file));
        }
    }
}

/// Returns `list` as it is on these volumes. The named files that still exist keep their order. Blocking.
template <file_system FileSystem>
aside_list survey_aside(FileSystem& fs, const root_location& where, const std::vector<std::string>& volumes,
                        aside_list list) {
    auto root = open_root(fs, where);
    if (!root) return list;
    std::set<std::string> unseen;
    for (const aside_file& file : list.named) unseen.insert(file.kept_as);
    list.count = 0;
    const auto add = [&](aside_file file) {
        ++list.count;
        const bool is_named = unseen.erase(file.kept_as) != 0;
        if (!is_named && list.named.size() < 2 * named_paths::named_max) list.named.push_back(std::move(file));
    };
    for (const std::string& volume : volumes)
        for (const std::string_view top : {aside_name, taken_name}) for_each_aside(fs, root->root, volume, add, top);
    for (const std::string& gone : unseen) list.erase_name(gone);
    list.named.resize(std::min(list.named.size(), named_paths::named_max));
    return list;
}

}  // namespace lockstep::sync
