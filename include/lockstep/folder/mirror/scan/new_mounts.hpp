// Finds file systems that were mounted below the root since their paths were last scanned. A mount changes no
// timestamps, so this class reads the kernel's mount table. Blocking: a part of the scanner.
#pragma once

#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/local/mounts.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

template <file_system FileSystem>
class new_mounts {
public:
    using directory = typename FileSystem::directory;

    /// Lifetime: `fs` and `local` must outlive this object.
    new_mounts(FileSystem& fs, const local_tree& local) : fs_(fs), local_(local) {}

    void set_root(std::shared_ptr<directory> root) { root_ = std::move(root); }

    /// Paths of the new mounts, as of the first call.
    const std::vector<std::string>& paths() {
        if (paths_) return *paths_;
        paths_.emplace();
        for (std::string& path : with_defaults(fs_).mounts_below(*root_)) {
            const known_record known = local_.find_path(path);
            const bool is_known = known && (known->disk.mount == mount_point::yes || known->held != hold::none);
            if (!is_known && !lies_in(path, std::string(control_directory))) paths_->push_back(std::move(path));
        }
        return *paths_;
    }
    bool contains(const std::string& path) { return std::ranges::contains(paths(), path); }

    /// The new mounts that contain `path`. Each is returned only once.
    std::vector<std::string> take_above(const std::string& path) {
        std::vector<std::string> above;
        if (path.empty()) return above;
        for (const std::string& top : paths())
            if (lies_in(path, top) && taken_.insert(top).second) above.push_back(top);
        return above;
    }

private:
    FileSystem& fs_;
    const local_tree& local_;
    std::shared_ptr<directory> root_;
    std::optional<std::vector<std::string>> paths_;
    std::set<std::string> taken_;
};

}  // namespace lockstep::sync
