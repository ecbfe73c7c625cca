// The `file_system` of a real node without Linux: POSIX calls relative to open directories, and flock().
// Specification: concepts/file_system.hpp.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/os/descriptor.hpp>

#include <optional>

namespace lockstep::os {

/// Has all that a `cluster` needs. It knows no ACLs and no mount points, and reports birth times only on macOS.
///
/// Thread safety: all members can be called in any thread. A handle can be used by one thread at a time.
class portable_file_system {
public:
    class directory {
    public:
        /// Valid until this handle is destroyed.
        int native_handle() const noexcept { return fd_.get(); }

    private:
        friend class portable_file_system;
        explicit directory(descriptor fd) noexcept : fd_(std::move(fd)) {}
        descriptor fd_;
    };

    class file {
    public:
        int native_handle() const noexcept { return fd_.get(); }
        bool is_writable() const noexcept { return writable_; }

    private:
        friend class portable_file_system;
        friend class posix_file_system;
        file(descriptor fd, bool writable, std::optional<std::uint64_t> inode = {}) noexcept
            : fd_(std::move(fd)), writable_(writable), inode_(inode) {}
        descriptor fd_;
        bool writable_;
        std::optional<std::uint64_t> inode_;  ///< the number that an existing file had when it was opened
    };

    class lock {
    public:
        int native_handle() const noexcept { return fd_.get(); }

    private:
        friend class portable_file_system;
        explicit lock(descriptor fd) noexcept : fd_(std::move(fd)) {}
        descriptor fd_;
    };

    portable_file_system() = default;
    portable_file_system(const portable_file_system&) = delete;
    portable_file_system& operator=(const portable_file_system&) = delete;

    /// Takes over a descriptor of a directory. One with O_PATH reaches the entries, but cannot be listed or synced.
    static directory adopt(descriptor fd) noexcept { return directory(std::move(fd)); }
    /// Takes over a descriptor of a regular file that is open for writing.
    static file adopt_file(descriptor fd) noexcept { return file(std::move(fd), true); }

    // --- directories ---

    LOCKSTEP_DECL result<directory> open_directory(const std::string& native_path);
    LOCKSTEP_DECL result<directory> open_directory_at(const directory& dir, std::string_view path);
    LOCKSTEP_DECL result<std::vector<directory_item>> list(const directory& dir);
    LOCKSTEP_DECL result<file_status> status(const directory& dir);
    LOCKSTEP_DECL result<file_status> status_at(const directory& dir, std::string_view name);
    LOCKSTEP_DECL result<> make_directory(const directory& dir, std::string_view name, std::uint32_t mode);
    LOCKSTEP_DECL result<> remove_directory(const directory& dir, std::string_view name);
    LOCKSTEP_DECL result<> remove_file(const directory& dir, std::string_view name);
    LOCKSTEP_DECL result<> make_symlink(const directory& dir, std::string_view name, std::string_view target);
    LOCKSTEP_DECL result<std::string> read_symlink(const directory& dir, std::string_view name);
    /// rename_mode::exchange fails with `unsupported`. With no_replace, a file has both names for a moment.
    LOCKSTEP_DECL result<> rename(const directory& from, std::string_view name, const directory& to,
                                  std::string_view new_name, rename_mode how);
    LOCKSTEP_DECL result<> sync_directory(const directory& dir);
    LOCKSTEP_DECL result<> set_mode(const directory& dir, std::uint32_t mode);
    LOCKSTEP_DECL result<> set_directory_mode_at(const directory& dir, std::string_view name, std::uint32_t mode);
    LOCKSTEP_DECL result<> set_mtime(const directory& dir, std::int64_t ns);
    LOCKSTEP_DECL result<> set_symlink_mtime(const directory& dir, std::string_view name, std::int64_t ns);
    LOCKSTEP_DECL result<std::uint64_t> available_bytes(const directory& dir);
    /// POSIX has no id of a boot.
    std::string boot_id() const { return {}; }
    LOCKSTEP_DECL std::int64_t clock_ns() const noexcept;
    LOCKSTEP_DECL result<std::string> absolute_path(const std::string& native_path);

    // --- files ---

    LOCKSTEP_DECL result<file> open_file(const directory& dir, std::string_view name, open_mode how,
                                         std::uint32_t mode);
    LOCKSTEP_DECL result<file_status> status(const file& f);
    LOCKSTEP_DECL result<std::size_t> read_at(const file& f, std::uint64_t at, std::span<std::byte> out);
    LOCKSTEP_DECL result<> write_at(file& f, std::uint64_t at, byte_view in);
    LOCKSTEP_DECL result<> resize(file& f, std::uint64_t size);
    LOCKSTEP_DECL result<> sync_data(file& f);
    LOCKSTEP_DECL result<> sync_file(file& f);
    LOCKSTEP_DECL result<> set_mode(file& f, std::uint32_t mode);
    LOCKSTEP_DECL result<> set_mtime(file& f, std::int64_t ns);
    /// POSIX cannot tell.
    result<bool> has_writers(const file&) { return {boost::system::in_place_error, errc::unsupported}; }
    LOCKSTEP_DECL result<lock> lock_file(const directory& dir, std::string_view name);
    LOCKSTEP_DECL bool has_lost_name(const directory& dir, std::string_view name, const file& opened);

protected:
    /// Sets the permission bits of an open file or directory.
    using mode_setter = result<> (*)(int fd, std::uint32_t mode);
    explicit portable_file_system(mode_setter setter) noexcept : set_mode_(setter) {}

private:
    LOCKSTEP_DECL static result<> change_mode(int fd, std::uint32_t mode);

    mode_setter set_mode_ = &change_mode;
};

static_assert(file_system<portable_file_system> && tells_lost_names<portable_file_system>);

}  // namespace lockstep::os

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/os/impl/portable_file_system.ipp>
#include <lockstep/os/impl/portable_file_system_files.ipp>
#endif
