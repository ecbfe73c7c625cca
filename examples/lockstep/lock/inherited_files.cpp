#include "inherited_files.hpp"

#include "../client/admin_client.hpp"
#include "../client/node_connection.hpp"

#include <lockstep/base/parse_number.hpp>
#include <lockstep/folder/http/query.hpp>
#include <lockstep/os/descriptor.hpp>

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

namespace program {
namespace {

std::string path_of_descriptor(int descriptor) {
    std::error_code ignored;
    return std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(descriptor), ignored);
}

bool is_in_staging(const std::string& path) { return path.contains("/.lockstep/staging/"); }

bool is_one_inode(const struct ::stat& a, const struct ::stat& b) {
    return a.st_dev == b.st_dev && a.st_ino == b.st_ino;
}

/// A file that was only renamed is still replicated.
bool is_replaced(int descriptor, const std::string& path) {
    struct ::stat held{};
    struct ::stat named{};
    ::fstat(descriptor, &held);
    if (::lstat(path.c_str(), &named) == 0) return !is_one_inode(held, named);
    return held.st_nlink == 0 || path_of_descriptor(descriptor).contains("/.lockstep/");
}

/// Follows no link, since a user of another node may have placed it. Sets errno if it fails.
lockstep::os::descriptor open_without_links(const std::filesystem::path& path, int flags, ::mode_t mode) {
    lockstep::os::descriptor parent(::open(path.parent_path().c_str(), O_PATH | O_DIRECTORY));
    if (!parent) return parent;
    if (path_of_descriptor(parent.get()) == path.parent_path().native())
        return lockstep::os::descriptor(::openat(parent.get(), path.filename().c_str(), flags | O_NOFOLLOW, mode));
    errno = ELOOP;
    return {};
}

}  // namespace

inherited_files::inherited_files(local_node node) : node_(std::move(node)) {
    std::error_code error;
    for (std::filesystem::directory_iterator at("/proc/self/fd", error), end; at != end; at.increment(error)) {
        const auto number =
            static_cast<int>(lockstep::parse_number<std::uint64_t>(at->path().filename().native()).value_or(0));
        file found{number, ::fcntl(number, F_GETFL), path_of_descriptor(number)};
        if (::fcntl(number, F_GETFD) != 0 || !found.path.starts_with(node_.directory + "/")) continue;
        if (::fstat(number, &found.status) != 0 || !S_ISREG(found.status.st_mode)) continue;
        const int mode = found.flags & (O_ACCMODE | O_APPEND);
        // In `while read …; done < list`, the caller reads one version to its end.
        if (mode == O_RDONLY && ::lseek(number, 0, SEEK_CUR) != 0) continue;
        // The descriptor of a whole loop stays empty once its file is replaced.
        found.is_emptied =
            mode == O_WRONLY && number <= STDERR_FILENO && found.status.st_size == 0 && !is_in_staging(found.path);
        // A file that a user has removed is a private one.
        if (found.status.st_nlink != 0 || is_in_staging(found.path)) files_.push_back(std::move(found));
    }
}

std::string inherited_files::reopen() {
    for (file& one : files_) {
        one.path = former_path(one.path);
        if (is_in_staging(one.path))
            return "the file of descriptor " + std::to_string(one.descriptor) +
                   " was replaced: open it inside the program";
        if (!is_replaced(one.descriptor, one.path)) continue;
        if (const std::string why = replace(one); !why.empty())
            return one.path + " was replaced, and cannot be opened again: " + why;
    }
    for (file& one : files_) ::fstat(one.descriptor, &one.status);
    return {};
}

std::string inherited_files::lost_output() const {
    for (const file& one : files_) {
        struct ::stat now{};
        if ((one.flags & O_ACCMODE) == O_RDONLY || ::fstat(one.descriptor, &now) != 0) continue;
        const bool is_written = now.st_size != one.status.st_size || now.st_mtim.tv_nsec != one.status.st_mtim.tv_nsec;
        if (is_written && is_in_staging(path_of_descriptor(one.descriptor)))
            return "the edit of " + one.path + " met a conflict: another node has replaced the file";
    }
    return {};
}

std::string inherited_files::former_path(const std::string& path) const {
    constexpr std::chrono::seconds answer_max{5};
    if (!is_in_staging(path)) return path;
    const std::string name = std::filesystem::path(path).filename();
    const answer got = post({std::nullopt, node_.directory}, with_query("/replaced", {{"name", name}}), answer_max);
    return got.status == 200 ? node_.directory + "/" + got.text : path;
}

std::string inherited_files::replace(const file& old) const {
    const bool appends = (old.flags & O_APPEND) != 0;
    const int access = old.flags & O_ACCMODE;
    if (access == O_RDWR && !appends && ::lseek(old.descriptor, 0, SEEK_CUR) != 0)
        return "a part of it is already read or written";
    int flags = old.flags | O_NONBLOCK;  // a FIFO must not block the keeper
    if (access != O_RDONLY) flags |= O_CREAT;
    if (access == O_WRONLY) flags |= old.is_emptied ? O_TRUNC : O_APPEND;
    const lockstep::os::descriptor fresh = open_without_links(old.path, flags, old.status.st_mode & 0777);
    struct ::stat status{};
    if (!fresh || ::fstat(fresh.get(), &status) != 0) return std::generic_category().message(errno);
    if (!S_ISREG(status.st_mode)) return "it is not a regular file";
    ::fcntl(fresh.get(), F_SETFL, flags & ~O_NONBLOCK);
    ::dup2(fresh.get(), old.descriptor);
    // After `2>&1`, two descriptors share one position.
    for (const file& other : files_)
        if (access == O_WRONLY && other.flags == old.flags && is_one_inode(other.status, old.status))
            ::dup2(fresh.get(), other.descriptor);
    return {};
}

}  // namespace program
