// Opens files and directories below the root for one scan, and notices when the process runs out of file descriptors. A
// path that could not be opened for that reason must not be reported as missing or unreadable. Blocking.
#pragma once

#include <lockstep/folder/mirror/local/staging.hpp>

#include <memory>
#include <string>
#include <utility>

namespace lockstep::sync {

template <file_system FileSystem>
class scan_handles {
public:
    using directory = typename FileSystem::directory;

    explicit scan_handles(FileSystem& fs) : fs_(fs) {}

    void set_root(std::shared_ptr<directory> root) { root_ = std::move(root); }
    const std::shared_ptr<directory>& root() const noexcept { return root_; }

    /// The directory at a path. The last one stays open, since many targets of a scan are in the same directory.
    result<std::shared_ptr<directory>> open(const std::string& path) {
        if (path.empty()) return root_;
        if (last_ && path == last_path_) return last_;
        auto opened = checked(fs_.open_directory_at(*root_, path));
        if (!opened) return opened.error();
        last_path_ = path;
        last_ = std::make_shared<directory>(std::move(*opened));
        return last_;
    }
    /// Opens the parent directory of `path`.
    result<directory> open_parent(const std::string& path) {
        return checked(fs_.open_directory_at(*root_, split_path(path).parent));
    }
    /// Passes through the result of a lookup, and notes whether it failed for lack of descriptors or memory.
    template <class Opened>
    Opened checked(Opened opened) {
        if (lockstep::detail::is_shortage(opened.error())) shortage_ = opened.error();
        return opened;
    }
    bool exhausted() const noexcept { return shortage_.failed(); }
    error_code shortage() const noexcept { return shortage_; }

private:
    FileSystem& fs_;
    std::shared_ptr<directory> root_;
    std::string last_path_;
    std::shared_ptr<directory> last_;
    error_code shortage_;
};

}  // namespace lockstep::sync
