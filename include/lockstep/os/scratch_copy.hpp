// A private, writable copy of a directory among the system's temporary files. Blocking.
#pragma once

#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <system_error>

namespace lockstep::os::detail {

/// Its functions throw std::system_error. The destructor removes the copy.
class scratch_copy {
public:
    /// Makes an empty directory.
    scratch_copy() : path_((std::filesystem::temp_directory_path() / "lockstep-XXXXXX").string()) {
        if (::mkdtemp(path_.data()) == nullptr) throw std::system_error(errno, std::generic_category(), path_);
    }
    scratch_copy(const scratch_copy&) = delete;
    scratch_copy& operator=(const scratch_copy&) = delete;
    ~scratch_copy() {
        std::error_code ignored;
        std::filesystem::remove_all(path_, ignored);
    }

    /// Copies what a symlink points to, so that no write to the copy reaches the original.
    void fill(const std::filesystem::path& original) const {
        namespace fs = std::filesystem;
        for (const fs::directory_entry& item :
             fs::recursive_directory_iterator(original, fs::directory_options::follow_directory_symlink)) {
            const fs::path copy = path_ / item.path().lexically_relative(original);
            if (item.is_directory()) fs::create_directory(copy);
            if (!item.is_regular_file()) continue;
            fs::copy_file(item.path(), copy);
            fs::permissions(copy, fs::perms::owner_write, fs::perm_options::add);
        }
    }

    const std::string& path() const noexcept { return path_; }

private:
    std::string path_;
};

}  // namespace lockstep::os::detail
