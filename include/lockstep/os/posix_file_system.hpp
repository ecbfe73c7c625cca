// The `file_system` of a real node: Linux system calls relative to open directories. Specification:
// concepts/file_system.hpp.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/concepts/metadata.hpp>
#include <lockstep/os/account_lookups.hpp>
#include <lockstep/os/descriptor.hpp>
#include <lockstep/os/portable_file_system.hpp>

#include <atomic>

namespace lockstep::os {

/// How open_directory_at ensures that it stays beneath its directory.
enum class path_resolution : std::uint8_t {
    kernel,      ///< uses openat2, and falls back to `components` if the kernel lacks it
    components,  ///< opens one component after the other
};

/// Adds the optional calls to portable_file_system, and replaces those that Linux does better. No member is virtual.
///
/// Thread safety: all members can be called in any thread. A handle can be used by one thread at a time.
class posix_file_system : public portable_file_system {
public:
    LOCKSTEP_DECL explicit posix_file_system(path_resolution how = path_resolution::kernel) noexcept;

    // --- directories ---

    LOCKSTEP_DECL result<directory> open_directory_at(const directory& dir, std::string_view path);
    LOCKSTEP_DECL result<file_status> status(const directory& dir);
    LOCKSTEP_DECL result<file_status> status_at(const directory& dir, std::string_view name);
    LOCKSTEP_DECL result<file_status> status_at(const directory& dir, std::string_view name, const file_status& known);
    /// If the file system cannot exchange names, rename_mode::exchange fails: with `unsupported` for files and with
    /// invalid_argument for directories. (In that case the kernel's error is the same as for moving a directory into
    /// itself.) If it does not support no_replace, files are renamed with a hard link.
    LOCKSTEP_DECL result<> rename(const directory& from, std::string_view name, const directory& to,
                                  std::string_view new_name, rename_mode how);
    LOCKSTEP_DECL result<> set_directory_mode_at(const directory& dir, std::string_view name, std::uint32_t mode);
    LOCKSTEP_DECL std::string sharing(const directory& dir) const;
    LOCKSTEP_DECL bool may_lack_modes(const directory& dir) const;
    LOCKSTEP_DECL mapped_writes mapped_writes_in(const directory& dir) const;
    /// Equal for all bind mounts of a file system, so the restart of a container does not change it. Read from /sys.
    LOCKSTEP_DECL std::string mount_id(const directory& dir) const;
    /// Whether the file system itself owns this name. That applies to fsck's `lost+found` at the top of a mount, and to
    /// the names under which FUSE and NFS keep removed files that are still open.
    LOCKSTEP_DECL bool is_own_name(const directory& dir, std::string_view name) const;
    LOCKSTEP_DECL bool ignores_case(const directory& dir, std::string_view name) const;
    LOCKSTEP_DECL bool is_subvolume(const directory& dir) const;
    LOCKSTEP_DECL std::uint64_t subvolume_number(const directory& dir) const;
    /// The mount points below `dir`, read from /proc. Empty if /proc is not mounted.
    LOCKSTEP_DECL std::vector<std::string> mounts_below(const directory& dir) const;
    /// Disk space used by a file, without its holes.
    LOCKSTEP_DECL result<std::uint64_t> allocated_bytes_at(const directory& dir, std::string_view name);
    /// If /proc is not mounted, the old file must be readable, and a symlink gets only its owner and group.
    LOCKSTEP_DECL result<attributes_given> copy_attributes(const directory& from, std::string_view name,
                                                           const directory& to, std::string_view new_name);
    LOCKSTEP_DECL result<attributes_given> inherit_attributes(const directory& parent, const directory& to,
                                                              std::string_view new_name);
    LOCKSTEP_DECL result<> set_mode_in(const directory& parent, file& f, std::uint32_t mode);
    LOCKSTEP_DECL result<> set_mode_in(const directory& parent, const directory& dir, std::uint32_t mode);
    /// The kernel's id of the current boot, read from /proc. Empty if /proc is not mounted.
    LOCKSTEP_DECL std::string boot_id() const;
    LOCKSTEP_DECL result<lock> lock_file(const directory& dir, std::string_view name);
    LOCKSTEP_DECL bool is_locked(const directory& dir, std::string_view name);
    LOCKSTEP_DECL bool has_lost_name(const directory& dir, std::string_view name, const file& opened);

    // --- other users ---

    /// Resolves the path with open_trusted_path().
    LOCKSTEP_DECL result<directory> open_trusted_directory(const std::string& native_path);
    /// Accepts another owner if the file system gives this process's new files to that owner, too.
    LOCKSTEP_DECL result<privacy> keep_private(const directory& dir, std::string_view name, std::uint32_t forbidden);
    void guard_states() noexcept { guards_states_ = true; }
    bool guards_states() const noexcept { return guards_states_; }

    // --- replicated metadata (concepts/metadata.hpp) ---
    LOCKSTEP_DECL result<file> open_entry(const directory& dir, std::string_view name);
    LOCKSTEP_DECL result<file_metadata> read_metadata(const file& f, metadata_parts parts);
    LOCKSTEP_DECL result<> set_owner(file& f, const file_owner& owner);
    LOCKSTEP_DECL result<> set_mode_and_mask(file& f, std::uint32_t mode);
    LOCKSTEP_DECL result<> set_acl(file& f, acl_kind which, const acl_entries& acl);
    LOCKSTEP_DECL result<> set_xattr(file& f, const std::string& name, const std::string* value);
    LOCKSTEP_DECL result<system_account> find_account(account_kind kind, std::uint32_t number) const;
    LOCKSTEP_DECL result<system_account> find_account(account_kind kind, const std::string& name) const;
    result<system_account> find_account_soon(account_kind kind, const system_account& key) {
        return lookups_.find(kind, key);
    }
    LOCKSTEP_DECL file_owner own_accounts() const;
    static constexpr bool tells_accounts() noexcept { return true; }
    /// Whether the process has CAP_CHOWN, CAP_DAC_OVERRIDE, CAP_FOWNER and CAP_FSETID.
    LOCKSTEP_DECL bool may_set_owners() const;

    // --- files ---

    LOCKSTEP_DECL result<file_status> status(const file& f);
    LOCKSTEP_DECL result<std::uint64_t> next_data(const file& f, std::uint64_t at);
    /// Fails with `unsupported` on file systems without reflinks, such as ext4 and tmpfs.
    LOCKSTEP_DECL result<> clone(const file& from, file& to);
    LOCKSTEP_DECL result<> allocate(file& f, std::uint64_t size);
    LOCKSTEP_DECL result<> write_direct(file& f, std::uint64_t at, byte_view in);
    /// Uses O_DIRECT and O_DSYNC. Fails with `unsupported` without direct I/O, and on a shared file system.
    LOCKSTEP_DECL result<file> open_synchronous(const directory& dir, std::string_view name);
    /// Detects writers by requesting a read lease. The file must be open with open_mode::read, and the process must own
    /// it or have CAP_LEASE. Otherwise fails with `unsupported`.
    LOCKSTEP_DECL result<bool> has_writers(const file& f);
    /// Requests a write lease. Fails with `unsupported` unless the process owns the file or has CAP_LEASE.
    LOCKSTEP_DECL result<bool> is_open_elsewhere(const file& f);
    LOCKSTEP_DECL void release_cache(const file& f, std::uint64_t at, std::uint64_t bytes);
    /// Needs Linux 5.14, /proc, and a file that this process owns or may write to. Otherwise it does nothing.
    LOCKSTEP_DECL void dirty_again(const file& f);
    struct write_watch {
        file watched;
        descriptor events;  ///< an inotify instance of its own
    };
    /// Needs /proc.
    LOCKSTEP_DECL result<write_watch> watch_writes(const directory& dir, std::string_view name);
    /// Fails with `unsupported` where has_writers() does, and if timestamps are no finer than a millisecond.
    LOCKSTEP_DECL result<file_status> unwritten_status(const write_watch& watch);
    LOCKSTEP_DECL std::uint32_t generation(const file& f) const;
    /// The regular files that /proc shows open or mapped as shared. It hides the processes of other PID namespaces, and
    /// without CAP_SYS_PTRACE those of other users. Empty if /proc is not mounted.
    LOCKSTEP_DECL result<std::vector<open_inode>> open_files() const;

    // --- many files at once ---

    /// True for 16 files or more on ext4, XFS and Btrfs, unless other data would delay the sync. Needs Linux 5.17 and
    /// /proc.
    LOCKSTEP_DECL bool prefers_volume_sync(const directory& dir, std::size_t files) const;
    LOCKSTEP_DECL result<> sync_volume(const directory& dir);
    struct files_watch {
        descriptor events;  ///< an inotify instance of its own
    };
    /// Needs /proc, a local file system, and 32 names or more.
    LOCKSTEP_DECL result<files_watch> watch_files(const directory& dir, std::span<const std::string> names) const;
    /// Fails with `unsupported` if timestamps are no finer than a millisecond.
    LOCKSTEP_DECL result<> check_untouched(const files_watch& watch, std::int64_t ctime_ns) const;

private:
    LOCKSTEP_DECL result<descriptor> open_beneath(int dir, const std::string& path);
    LOCKSTEP_DECL result<> wait_for_tick_after(std::int64_t ctime_ns) const;
    LOCKSTEP_DECL static result<system_account> ask_for_account(account_kind kind, const system_account& key);

    detail::account_lookups lookups_{&ask_for_account};
    std::atomic<bool> use_openat2_;
    std::atomic<bool> guards_states_ = false;
    std::atomic<bool> volume_sync_failed_ = false;
    std::atomic<std::uint64_t> imposed_owner_ = 0;  ///< device and user of the last file system that kept no owners
};

static_assert(file_system<posix_file_system> && keeps_attributes<posix_file_system> && finds_data<posix_file_system> &&
              clones_files<posix_file_system> && knows_users<posix_file_system> &&
              tells_other_handles<posix_file_system> && releases_cache<posix_file_system> &&
              dirties_again<posix_file_system> && watches_writes<posix_file_system> &&
              watches_files<posix_file_system> && syncs_volumes<posix_file_system> &&
              writes_synchronously<posix_file_system> && stores_metadata<posix_file_system> &&
              finds_accounts_soon<posix_file_system>);

}  // namespace lockstep::os

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/os/impl/posix_accounts.ipp>
#include <lockstep/os/impl/posix_attributes.ipp>
#include <lockstep/os/impl/posix_dirty_pages.ipp>
#include <lockstep/os/impl/posix_file_system.ipp>
#include <lockstep/os/impl/posix_file_system_files.ipp>
#include <lockstep/os/impl/posix_many_files.ipp>
#include <lockstep/os/impl/posix_metadata.ipp>
#include <lockstep/os/impl/posix_open_files.ipp>
#include <lockstep/os/impl/posix_owners.ipp>
#endif
