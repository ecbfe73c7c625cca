// Calls stat on many paths. The last parent directory stays open, so sorted paths cost about one system call each.
// Directories must not be renamed meanwhile. Blocking: runs on a lane.
#pragma once

#include <lockstep/folder/mirror/local/shortage.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>

#include <optional>
#include <string>
#include <utility>

namespace lockstep::sync {

template <file_system FileSystem>
class path_statuses {
public:
    using directory = typename FileSystem::directory;

    /// Lifetime: `fs` and `root` must outlive this object.
    path_statuses(FileSystem& fs, directory& root) : fs_(fs), root_(root) {}

    /// The stat result of `path`, or nothing if it is missing or out of reach. Throws detail::shortage.
    std::optional<file_status> find(const std::string& path) {
        const split_path at(path);
        if (!parent_ || parent_path_ != at.parent) {
            auto opened = detail::conclusive(fs_.open_directory_at(root_, at.parent));
            if (!opened) return std::nullopt;
            parent_.emplace(std::move(*opened));
            parent_path_ = at.parent;
        }
        auto status = detail::conclusive(fs_.status_at(*parent_, at.name));
        return status ? std::optional(*status) : std::nullopt;
    }

private:
    FileSystem& fs_;
    directory& root_;
    std::optional<directory> parent_;
    std::string parent_path_;
};

}  // namespace lockstep::sync
