// The `file_system` concept: the POSIX file system calls that the library uses, relative to open directories.
// with_defaults.hpp shows what takes the place of a missing optional call.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/errc.hpp>
#include <lockstep/base/result.hpp>

#include <compare>
#include <concepts>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace lockstep {

enum class file_type : std::uint8_t { regular = 1, directory = 2, symlink = 3, other = 4 };

/// Whether a path is a mount point: the root of a mounted file system or btrfs subvolume, or a bind-mounted file.
enum class mount_point : std::uint8_t { unknown, no, yes };

/// Whom the mode of a file concerns besides its owner, in short.
struct file_accounts {
    static constexpr std::uint32_t no_acl = 1;

    std::uint32_t group = 0;
    std::uint32_t acl = 0;  ///< a checksum of the ACL's entries for users and groups, or no_acl; 0: both are unknown

    bool is_known() const noexcept { return acl != 0; }
    bool has_acl() const noexcept { return acl > no_acl; }
    friend bool operator==(const file_accounts&, const file_accounts&) = default;
};

/// The result of lstat. Times are nanoseconds since the Unix epoch.
struct file_status {
    file_type type = file_type::other;
    std::uint32_t mode = 0;  ///< permission bits, 07777
    std::uint64_t size = 0;  ///< in bytes; for a symlink, the length of its target
    std::uint64_t device = 0;
    std::uint64_t inode = 0;
    std::uint64_t links = 0;
    std::int64_t mtime_ns = 0;
    std::int64_t ctime_ns = 0;
    std::int64_t birth_ns = 0;                 ///< 0 if the file system does not record it
    mount_point mount = mount_point::unknown;  ///< unknown if the kernel does not report it
    std::uint32_t user = 0;                    ///< only for messages: it is optional, and neither stored nor compared
    file_accounts accounts{};                  ///< optional, and not compared

    friend bool operator==(const file_status& a, const file_status& b) noexcept {
        const auto fields = [](const file_status& s) {
            return std::tie(s.type, s.mode, s.size, s.device, s.inode, s.links, s.mtime_ns, s.ctime_ns, s.birth_ns,
                            s.mount);
        };
        return fields(a) == fields(b);
    }
};

struct directory_item {
    std::string name;
    file_type type = file_type::other;
    std::uint64_t inode = 0;
};

enum class open_mode : std::uint8_t {
    read,            ///< must exist; fails for symlinks and other non-regular files
    read_write,      ///< must exist
    create_new,      ///< opens for reading and writing; the file must not exist
    create_or_open,  ///< opens for reading and writing
};

enum class rename_mode : std::uint8_t { replace, no_replace, exchange };

/// A `file_system` makes blocking calls. Any background job may call it at any time. Handles are move-only, close on
/// destruction and are used by one thread at a time.
///
/// `name` is a single path component. An empty name, `.`, `..` and names with `/` or NUL fail with invalid_argument.
/// The path passed to open_directory_at is relative, with components joined by `/`; the empty path means `dir` itself.
/// It is resolved beneath `dir` without following symlinks: a symlink in it fails with symlink_in_path.
///
/// The implementation restarts interrupted calls and continues short ones. Created files and directories get exactly
/// the given mode; the umask does not apply.
///
/// Durability: file contents are durable after sync_file or sync_data. A created, renamed or removed name is durable
/// after sync_directory of its directory. After a failed sync the caller must assume that the data is lost, and must
/// not retry.
template <class F>
concept file_system = requires(F& fs, const std::string& native_path, typename F::directory& dir,
                               typename F::file& file, std::string_view name, open_mode om, std::uint32_t mode,
                               std::uint64_t n, std::span<std::byte> out, byte_view in, rename_mode rm,
                               std::int64_t ns) {
    requires std::movable<typename F::directory> && std::movable<typename F::file> && std::movable<typename F::lock>;

    // Opens a path as the user wrote it, and follows a symlink at its end. Used only for root directories.
    { fs.open_directory(native_path) } -> std::same_as<result<typename F::directory>>;
    { fs.open_directory_at(dir, name) } -> std::same_as<result<typename F::directory>>;
    { fs.list(dir) } -> std::same_as<result<std::vector<directory_item>>>;  // without `.` and `..`, in any order
    { fs.status(dir) } -> std::same_as<result<file_status>>;
    { fs.status_at(dir, name) } -> std::same_as<result<file_status>>;  // does not follow symlinks
    { fs.make_directory(dir, name, mode) } -> std::same_as<result<>>;
    { fs.remove_directory(dir, name) } -> std::same_as<result<>>;    // fails with not_empty
    { fs.remove_file(dir, name) } -> std::same_as<result<>>;         // removes symlinks too
    { fs.make_symlink(dir, name, name) } -> std::same_as<result<>>;  // arguments: directory, name, target
    { fs.read_symlink(dir, name) } -> std::same_as<result<std::string>>;
    // Arguments: the old directory and name, then the new directory and name.
    { fs.rename(dir, name, dir, name, rm) } -> std::same_as<result<>>;
    { fs.sync_directory(dir) } -> std::same_as<result<>>;
    { fs.set_mode(dir, mode) } -> std::same_as<result<>>;  // mode of the open directory
    // Sets the mode by name, so it also works for a directory that cannot be opened.
    { fs.set_directory_mode_at(dir, name, mode) } -> std::same_as<result<>>;
    { fs.set_mtime(dir, ns) } -> std::same_as<result<>>;
    { fs.set_symlink_mtime(dir, name, ns) } -> std::same_as<result<>>;
    { fs.available_bytes(dir) } -> std::same_as<result<std::uint64_t>>;
    { fs.boot_id() } -> std::same_as<std::string>;  // changes when unsynced writes may have been lost; empty if unknown
    { fs.clock_ns() } -> std::same_as<std::int64_t>;  // the timestamp that a change made now would get
    // Takes an exclusive lock, or fails with `busy`. The lock is released at the latest when the process ends.
    { fs.lock_file(dir, name) } -> std::same_as<result<typename F::lock>>;

    { fs.open_file(dir, name, om, mode) } -> std::same_as<result<typename F::file>>;
    { fs.status(file) } -> std::same_as<result<file_status>>;
    // Reads less than asked only at the end of the file.
    { fs.read_at(file, n, out) } -> std::same_as<result<std::size_t>>;
    { fs.write_at(file, n, in) } -> std::same_as<result<>>;  // writes all of `in`
    { fs.resize(file, n) } -> std::same_as<result<>>;
    { fs.sync_data(file) } -> std::same_as<result<>>;  // fdatasync: contents and size
    { fs.sync_file(file) } -> std::same_as<result<>>;  // fsync: attributes too
    { fs.set_mode(file, mode) } -> std::same_as<result<>>;
    { fs.set_mtime(file, ns) } -> std::same_as<result<>>;
    // Whether another process may still write to the file through a descriptor or mapping. Fails with `unsupported` if
    // the kernel cannot tell.
    { fs.has_writers(file) } -> std::same_as<result<bool>>;
};

namespace detail {
/// Whether a call has failed for lack of descriptors or memory. That says nothing about its file.
inline bool is_shortage(const error_code& why) noexcept {
    return why == errc::too_many_open_files || why == boost::system::errc::not_enough_memory;
}
/// Whether the error is no refusal by the file system, so that the same call may succeed later.
inline bool is_transient(const error_code& why) noexcept { return why == errc::io_error || is_shortage(why); }
}  // namespace detail

/// Optional: a `file_system` may save a system call by reusing `known`, an earlier status of the file. An unchanged
/// ctime implies unchanged permissions. Precondition: when `known` was read, its ctime was so old that any later change
/// produces a different ctime.
template <class F>
concept reuses_status =
    requires(F& fs, const typename F::directory& dir, std::string_view name, const file_status& known) {
        { fs.status_at(dir, name, known) } -> std::same_as<result<file_status>>;
    };

/// Optional: a `file_system` may name the kind of network or shared file system that holds a directory, such as "NFS".
/// Other machines can change files there without causing events on this one. Empty for a local file system.
template <class F>
concept tells_sharing = requires(F& fs, const typename F::directory& dir) {
    { fs.sharing(dir) } -> std::same_as<std::string>;
};

/// Optional: a `file_system` may say whether a name belongs to the file system itself, such as `lost+found` at the top
/// of ext4.
template <class F>
concept tells_own_names = requires(F& fs, const typename F::directory& dir, std::string_view name) {
    { fs.is_own_name(dir, name) } -> std::same_as<bool>;
};

/// Optional: a `file_system` may report whether the lookup of a name ignores case. Two hard links whose names differ
/// only in case give a false positive; list the directory to rule that out. For a relative path, the answer is about its
/// last name.
template <class F>
concept tells_case = requires(F& fs, const typename F::directory& dir, std::string_view name) {
    { fs.ignores_case(dir, name) } -> std::same_as<bool>;
};

/// Optional: a `file_system` may say whether a process holds the lock of lock_file(), without taking the lock.
template <class F>
concept tells_locks = requires(F& fs, const typename F::directory& dir, std::string_view name) {
    { fs.is_locked(dir, name) } -> std::same_as<bool>;
};

/// Offset, size and address of a direct write should be multiples of this.
inline constexpr std::size_t direct_write_alignment = 4096;

/// Optional: a `file_system` may write to the device without the page cache. The bytes still need a sync, but that sync
/// is short. Fails with `unsupported` if the file or the alignment does not allow it; use write_at() then.
template <class F>
concept writes_directly = requires(F& fs, typename F::file& file, std::uint64_t at, byte_view in) {
    { fs.write_direct(file, at, in) } -> std::same_as<result<>>;
};

/// Writes bytes so that a later sync has little left to do: directly if possible, or else with a sync of their own.
template <class F>
result<> write_through(F& fs, typename F::file& file, std::uint64_t at, byte_view in) {
    if constexpr (writes_directly<F>)
        if (auto written = fs.write_direct(file, at, in); written.error() != errc::unsupported) return written;
    LOCKSTEP_TRY(fs.write_at(file, at, in));
    return fs.sync_data(file);
}

namespace detail {
/// For constraints. An inherited shortcut must not bypass a member that a derived class has replaced.
template <class Shortcut, class Bypassed, class Base, std::derived_from<Base> Owner>
void may_bypass(Shortcut Owner::*, Bypassed Base::*) {}
}  // namespace detail

/// Optional: a `file_system` may open an existing file for synchronous, direct writes. Each write_at() of that handle
/// bypasses the page cache, and makes its own bytes durable. It fails with invalid_argument if the device needs another
/// alignment.
template <class F>
concept writes_synchronously = requires(F& fs, const typename F::directory& dir, std::string_view name) {
    { fs.open_synchronous(dir, name) } -> std::same_as<result<typename F::file>>;
    detail::may_bypass(&F::open_synchronous, &F::open_file);
    detail::may_bypass(&F::open_synchronous, &F::sync_data);
};

/// Optional: a `file_system` may give an empty file `size` zeros and the space for them, without writing them. Each
/// later write then also changes the file's metadata. After an error the file may have any size up to `size`.
template <class F>
concept allocates_space = requires(F& fs, typename F::file& file, std::uint64_t size) {
    { fs.allocate(file, size) } -> std::same_as<result<>>;
};

/// Optional: a `file_system` may say whether `name` no longer leads to an open file, because another program has
/// removed, renamed or replaced the file. False if that cannot be determined.
template <class F>
concept tells_lost_names =
    requires(F& fs, const typename F::directory& dir, std::string_view name, const typename F::file& file) {
        { fs.has_lost_name(dir, name, file) } -> std::same_as<bool>;
    };

/// Optional: a `file_system` may turn the path of an existing directory into an absolute one.
template <class F>
concept resolves_paths = requires(F& fs, const std::string& native_path) {
    { fs.absolute_path(native_path) } -> std::same_as<result<std::string>>;
};

/// Optional: a `file_system` may list the mount points below a directory, relative to it. Listing a directory does not
/// reveal them.
template <class F>
concept lists_mounts = requires(F& fs, const typename F::directory& dir) {
    { fs.mounts_below(dir) } -> std::same_as<std::vector<std::string>>;
};

/// Optional: a `file_system` may say whether an open directory is a Btrfs subvolume that is not a mount point. Such a
/// subvolume cannot be unmounted, so if it is missing, it was deleted.
template <class F>
concept tells_subvolumes = requires(F& fs, const typename F::directory& dir) {
    { fs.is_subvolume(dir) } -> std::same_as<bool>;
};

/// Optional: a `file_system` may return a number that identifies the Btrfs subvolume of a directory across reboots. A
/// Btrfs snapshot has a different number, although its files keep their inode numbers and birth times. The number is 0
/// on other file systems.
template <class F>
concept numbers_subvolumes = requires(F& fs, const typename F::directory& dir) {
    { fs.subvolume_number(dir) } -> std::same_as<std::uint64_t>;
};

/// Optional: a `file_system` may return the inode generation of a file, or 0 if it is unknown. The generation
/// distinguishes files that reuse the same inode number.
template <class F>
concept tells_generations = requires(F& fs, const typename F::file& file) {
    { fs.generation(file) } -> std::same_as<std::uint32_t>;
};

/// Optional: a `file_system` may skip holes in sparse files. next_data returns `at` if there is data at that offset,
/// else the offset where the hole around it ends. If no data follows, it returns the size of the file or more.
template <class F>
concept finds_data = requires(F& fs, const typename F::file& file, std::uint64_t at) {
    { fs.next_data(file, at) } -> std::same_as<result<std::uint64_t>>;
};

/// Optional: a `file_system` may give an empty file the content of another without copying the data (a reflink). Later
/// writes to either file do not change the other. After an error, `to` may hold a part of the content.
template <class F>
concept clones_files = requires(F& fs, typename F::file& from, typename F::file& to) {
    { fs.clone(from, to) } -> std::same_as<result<>>;
};

/// Optional: a `file_system` may say whether any other handle or mapping of an open file exists, also one for reading
/// and also in this process. Fails with `unsupported` if the kernel cannot tell.
template <class F>
concept tells_other_handles = requires(F& fs, typename F::file& file) {
    { fs.is_open_elsewhere(file) } -> std::same_as<result<bool>>;
};

/// Optional: a `file_system` may take the hint that a range of a file will not be read soon. It starts to write the
/// range to the disk, and frees the memory of the pages that are written. This makes nothing durable.
template <class F>
concept releases_cache = requires(F& fs, typename F::file& file, std::uint64_t at, std::uint64_t bytes) {
    fs.release_cache(file, at, bytes);
};

/// Optional: a `file_system` may make up for a failed sync, so that the next one writes all that reads of the file
/// return, or fails too. It changes no byte, also while other programs write. The file may be open only for reading.
template <class F>
concept dirties_again = requires(F& fs, typename F::file& file) { fs.dirty_again(file); };

/// Optional: a `file_system` may prove that no program has written to a file, where timestamps are too recent for that.
template <class F>
concept watches_writes =
    requires(F& fs, const typename F::directory& dir, std::string_view name, const typename F::write_watch& watch) {
        // The watch follows the file through renames.
        { fs.watch_writes(dir, name) } -> std::same_as<result<typename F::write_watch>>;
        // Waits for a tick of the clock, and returns a status whose ctime any later write changes. Fails if a program may
        // have written to the file since the watch began, or has it open for writing.
        { fs.unwritten_status(watch) } -> std::same_as<result<file_status>>;
    };

/// Optional: a `file_system` may prove for many files at once that no program has opened or changed any of them.
template <class F>
concept watches_files = requires(F& fs, const typename F::directory& dir, std::span<const std::string> names,
                                 const typename F::files_watch& watch, std::int64_t ctime_ns) {
    // The watch follows the files through renames. Fails with `unsupported` if reading so few files is quicker.
    { fs.watch_files(dir, names) } -> std::same_as<result<typename F::files_watch>>;
    // Waits until each change gets a ctime after `ctime_ns`. Fails if a program may have touched a file before that.
    { fs.check_untouched(watch, ctime_ns) } -> std::same_as<result<>>;
};

/// Optional: a `file_system` may make all files on the device of a directory durable with one call.
template <class F>
concept syncs_volumes = requires(F& fs, const typename F::directory& dir, std::size_t files) {
    // Whether sync_volume() is reliable there, and quicker now than this many calls of sync_file().
    { fs.prefers_volume_sync(dir, files) } -> std::same_as<bool>;
    // Open `dir` before the writes. An error may be that of another program's file. Later calls would not report it
    // again, so prefers_volume_sync() is false from then on.
    { fs.sync_volume(dir) } -> std::same_as<result<>>;
    detail::may_bypass(&F::sync_volume, &F::sync_file);
};

/// Whether the first write through each memory mapping changes the timestamps of a file.
enum class mapped_writes : std::uint8_t {
    unknown,
    stamped,
    unstamped,  ///< the files are in memory: they are cheap to read, and no disk can damage them
};

/// Optional: a `file_system` may tell that for the volume of a directory.
template <class F>
concept tells_mapped_writes = requires(F& fs, const typename F::directory& dir) { fs.mapped_writes_in(dir); };

/// Optional: a `file_system` may name the mount of the volume of a directory, by a word that changes whenever unsynced
/// writes to it may have been lost without a boot. Empty if that is unknown.
template <class F>
concept names_mounts = requires(F& fs, const typename F::directory& dir) { fs.mount_id(dir); };

/// A file that a program has open, by the numbers of its file_status.
struct open_inode {
    static constexpr std::uint64_t any_device = ~std::uint64_t{0};  ///< the device is not known
    std::uint64_t device = any_device;
    std::uint64_t inode = 0;
    friend auto operator<=>(const open_inode&, const open_inode&) = default;
};

/// Optional: a `file_system` may list the files that programs have open, in any order and with repetitions. Files that
/// are open only for reading may be left out. The list may also miss programs, so it never proves a file closed.
template <class F>
concept lists_open_files = requires(F& fs) {
    { fs.open_files() } -> std::same_as<result<std::vector<open_inode>>>;
};

/// The result of keep_private(), from best to worst.
enum class privacy : std::uint8_t {
    kept,
    narrowed,  ///< permissions were taken from other users
    exposed,   ///< the file system keeps no owners, or the permissions cannot be changed
};
inline constexpr std::uint32_t others_write = 0022, others_access = 0077;  ///< permission bits, with the group's

/// Optional: a `file_system` may protect a node's own files from the other users of the machine.
template <class F>
concept knows_users = requires(F& fs, const typename F::directory& dir, const std::string& native_path,
                               std::string_view name, std::uint32_t forbidden) {
    // Like open_directory, but fails with foreign_link at a link that another user could have placed.
    { fs.open_trusted_directory(native_path) } -> std::same_as<result<typename F::directory>>;
    // Clears the permission bits `forbidden` of `name`, or of `dir` if the name is empty. Fails with foreign_owner
    // unless it belongs to this user or root.
    { fs.keep_private(dir, name, forbidden) } -> std::same_as<result<privacy>>;
    // Set and read a flag. The node of a directory sets it, since users write beside its state. Other nodes accept the
    // directory that their program names, such as a user's volume in root's container.
    fs.guard_states();
    { fs.guards_states() } -> std::same_as<bool>;
};

/// Opens a directory in which the node will create its state.
template <class F>
result<typename F::directory> open_above_state(F& fs, const std::string& native_path) {
    if constexpr (knows_users<F>)
        if (fs.guards_states()) return fs.open_trusted_directory(native_path);
    return fs.open_directory(native_path);
}

/// Returns `opened`, unless it belongs to another user. Clears its permission bits `forbidden`.
template <class F>
result<typename F::directory> own_directory(F& fs, result<typename F::directory> opened,
                                            [[maybe_unused]] std::uint32_t forbidden = 0) {
    if constexpr (knows_users<F>)
        if (opened) LOCKSTEP_TRY(fs.keep_private(*opened, "", forbidden));
    return opened;
}

/// Opens a directory of this user or root. Errors: those of open_directory, foreign_link and foreign_owner.
template <class F>
result<typename F::directory> open_own_directory(F& fs, const std::string& native_path) {
    if constexpr (knows_users<F>) return own_directory(fs, fs.open_trusted_directory(native_path));
    else return fs.open_directory(native_path);
}

/// Opens the state directory for a part that all kinds of node have.
template <class F>
result<typename F::directory> open_state_directory(F& fs, const std::string& native_path) {
    if constexpr (knows_users<F>)
        if (fs.guards_states()) return open_own_directory(fs, native_path);
    return fs.open_directory(native_path);
}

/// Optional: set_mode_in() is like set_mode() for an open file or directory. If the group's bits change, it gives an ACL
/// the mask that a new file with this mode gets in `parent`.
template <class F, class Handle>
concept inherits_masks = requires(F& fs, const typename F::directory& parent, Handle& opened, std::uint32_t mode) {
    fs.set_mode_in(parent, opened, mode);
};

/// The result of copying or inheriting attributes.
struct attributes_given {
    bool changed = false;         ///< attributes were changed; they are durable only after another sync
    bool rights_dropped = false;  ///< the replaced file had capabilities; new content never gets them
};

/// Optional: a `file_system` may set the attributes that are not replicated: owner, group, ACL and extended attributes.
/// They are set on a staged file or directory, whose permission bits do not change. Fails with owner_not_kept if the
/// process may not set that owner.
template <class F>
concept keeps_attributes = requires(F& fs, const typename F::directory& dir, std::string_view name) {
    // Copies the attributes of the file that will be replaced to the staged file.
    { fs.copy_attributes(dir, name, dir, name) } -> std::same_as<result<attributes_given>>;
    // Gives the staged file the attributes that it would inherit if it were created in the first directory.
    { fs.inherit_attributes(dir, dir, name) } -> std::same_as<result<attributes_given>>;
};

}  // namespace lockstep
