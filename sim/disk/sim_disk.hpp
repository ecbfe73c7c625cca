// The disk of one simulated machine: a POSIX-like inode tree that outlives processes and models power failures.
// Programs access it through descriptors. A descriptor's owner is an incarnation number, or 0 for users.
//
// disk_inode models the durability of contents. In a power failure, each directory loses its unsynced changes from some
// point on. A rename is kept or lost atomically in both directories. Otherwise directories are independent, except that
// a move never loses the moved entry. Permissions are stored, but enforced only after enforce_modes().
//
// Other file systems can be mounted on directories. The mounted root replaces the covered directory in the tree.
#pragma once

#include <sim/core/node_clock.hpp>
#include <sim/disk/accounts.hpp>
#include <sim/disk/disk_inode.hpp>

#include <lockstep/concepts/file_system.hpp>
#include <lockstep/concepts/kernel_events.hpp>

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sim {

enum class crash_kind : std::uint8_t {
    process,  ///< the page cache survives
    power,    ///< unsynced changes are lost, kept or torn
};

enum class alteration : std::uint8_t { append, overwrite, unlink, decay };

/// A change of one directory entry. Null stands for a free name.
struct name_edit {
    inode_ptr directory;
    std::string name;
    inode_ptr before;
    inode_ptr after;
};

/// Receives each directory change, as inotify does.
class disk_observer {
public:
    disk_observer() = default;
    virtual ~disk_observer() = default;
    disk_observer(const disk_observer&) = delete;
    disk_observer& operator=(const disk_observer&) = delete;

    virtual void changed(const disk_inode& /*directory*/, event_kind, bool /*is_directory*/, std::uint32_t /*cookie*/,
                         std::string_view /*name*/) {}
    /// Called when a file changes through any of its hard links.
    virtual void file_changed(const disk_inode&, event_kind) {}
    /// Called before a regular file gets other bytes, or loses a name.
    virtual void altering(const disk_inode&, alteration) {}
    /// Called after each call that creates, removes or renames.
    virtual void names_changed(std::span<const name_edit>) {}
    /// Called after the change, even if it raises no event.
    virtual void inode_changed(const disk_inode&, inode_change) {}
    /// Called after a successful sync. The file's content, or the directory's entries, are durable.
    virtual void synced(const disk_inode&) {}
    /// Called after a failed sync. Later syncs succeed, although only the page cache may have the content.
    virtual void sync_failed(const disk_inode&) {}
};

enum class unmount_mode : std::uint8_t {
    when_unused,  ///< fails while the volume has open descriptors or nested mounts
    lazy,         ///< detaches the volume and nested mounts immediately; open descriptors keep working
};

class sim_disk {
public:
    using fd = std::uint64_t;
    static constexpr std::uint64_t user = 0;

    LOCKSTEP_DECL sim_disk(world& w, std::uint64_t number, disk_options options = {});

    machine_accounts accounts;

    // Descriptors. All descriptors of `owner` are closed when its process ends.
    LOCKSTEP_DECL result<fd> open_directory(std::uint64_t owner, std::string_view native_path);
    LOCKSTEP_DECL result<fd> open_directory_at(std::uint64_t owner, fd dir, std::string_view path);
    LOCKSTEP_DECL result<fd> open_file(std::uint64_t owner, fd dir, std::string_view name, open_mode om,
                                       std::uint32_t mode);
    /// Opens a file, a directory or a link itself. An empty name means `dir`.
    LOCKSTEP_DECL result<fd> open_entry(std::uint64_t owner, fd dir, std::string_view name);
    LOCKSTEP_DECL result<fd> lock_file(std::uint64_t owner, fd dir, std::string_view name);
    LOCKSTEP_DECL void close(fd f);

    LOCKSTEP_DECL result<std::vector<directory_item>> list(fd dir) const;
    LOCKSTEP_DECL result<file_status> status(fd f) const;
    LOCKSTEP_DECL result<file_status> status_at(fd dir, std::string_view name) const;
    LOCKSTEP_DECL result<> make_directory(fd dir, std::string_view name, std::uint32_t mode);
    LOCKSTEP_DECL result<> remove_directory(fd dir, std::string_view name);
    LOCKSTEP_DECL result<> remove_file(fd dir, std::string_view name);
    LOCKSTEP_DECL result<> make_symlink(fd dir, std::string_view name, std::string_view target);
    LOCKSTEP_DECL result<> make_hard_link(fd from, std::string_view name, fd to, std::string_view new_name);
    LOCKSTEP_DECL result<std::string> read_symlink(fd dir, std::string_view name) const;
    LOCKSTEP_DECL result<> rename(fd from, std::string_view name, fd to, std::string_view new_name, rename_mode how);
    LOCKSTEP_DECL result<> sync_directory(fd dir);
    LOCKSTEP_DECL result<> set_mode(fd f, std::uint32_t mode);  ///< chmod
    /// One call that changes `what`, unless `accounts` refuse the result.
    LOCKSTEP_DECL result<> set_rights(fd f, inode_rights rights, inode_change what);
    /// Like utimensat without changing the access time. `touch` models setting both times, which raises an attribute
    /// event instead of a modify event.
    LOCKSTEP_DECL result<> set_mtime(fd f, std::int64_t ns, bool touch = false);
    LOCKSTEP_DECL result<> set_mtime_at(fd dir, std::string_view name, std::int64_t ns);
    LOCKSTEP_DECL result<std::size_t> read_at(fd f, std::uint64_t at, std::span<std::byte> out) const;
    /// A write through a mapping causes no event, and only some file systems stamp it.
    LOCKSTEP_DECL result<> write_at(fd f, std::uint64_t at, byte_view in, bool is_mapped = false);
    LOCKSTEP_DECL result<> resize(fd f, std::uint64_t size);
    LOCKSTEP_DECL result<> sync(fd f, bool attributes);
    /// Marks `f` as being synced, so that a power failure interrupts that sync. 0 clears the mark.
    void set_being_synced(fd f) { being_synced_ = inode_of(f); }
    LOCKSTEP_DECL result<> sync_failing(fd f);  ///< returns io_error; a random part of the changes is durable
    LOCKSTEP_DECL void dirty_again(fd f);
    /// syncfs: all contents and names on the file system of `dir` become durable.
    LOCKSTEP_DECL void sync_volume_of(fd dir);
    /// A failed syncfs. Acts like sync_failing() on the node's closed files in `dir`. No descriptor hears of those.
    LOCKSTEP_DECL void sync_volume_failing(fd dir);
    void wait_for_tick(volume& v) const noexcept { v.wait_for_tick(clock_ ? clock_->wall_ns() : world_.wall_ns()); }
    LOCKSTEP_DECL result<bool> has_writers(fd f) const;
    /// Ends all closes that are under way (disk_options::close_ns_max), for a user who has waited for them to return.
    void finish_closes() noexcept { closing_until_.clear(); }
    LOCKSTEP_DECL result<bool> is_open_elsewhere(fd f) const;
    LOCKSTEP_DECL bool is_open_by_user(const disk_inode& file) const;
    /// Flips a bit in the middle of a file, durably. Raises no event and changes no timestamp.
    LOCKSTEP_DECL void decay(disk_inode& file);
    /// The files that are open for writing. No program of a simulated machine is hidden from its node.
    LOCKSTEP_DECL std::vector<open_inode> open_files() const;
    std::uint64_t available_bytes() const noexcept { return root_->pool->available_bytes(); }
    std::uint64_t available_bytes(fd f) const noexcept {
        return (inode_of(f) ? inode_of(f) : root_)->pool->available_bytes();
    }
    std::uint64_t used_bytes() const noexcept { return root_->pool->used_bytes; }
    /// Sets the clock used for file timestamps. Null selects the world's clock.
    void set_clock(const node_clock* clock) noexcept { clock_ = clock; }
    std::int64_t clock_ns() const noexcept { return stamp_of(*root_->pool); }
    /// Returns the timestamp that a change of `f` would get.
    std::int64_t clock_ns(fd f) const noexcept { return stamp_of(*(inode_of(f) ? inode_of(f) : root_)->pool); }
    /// The number of node calls that failed because the disk was full.
    std::uint64_t refused_for_room() const noexcept { return refused_for_room_; }
    void count_refusal_for_room() noexcept { ++refused_for_room_; }
    void refuse_leases(std::uint64_t one_in) noexcept { root_->pool->options.leases_refused_one_in = one_in; }
    /// Makes names case-insensitive.
    void fold_case() noexcept { root_->pool->options.tells_case = false; }
    bool tells_case() const noexcept { return root_->pool->options.tells_case; }
    /// Disables the atomic exchange of two names.
    void refuse_exchanges() noexcept { root_->pool->options.exchanges = false; }
    bool ignores_rename_flags() const noexcept { return root_->pool->options.ignores_rename_flags; }
    void ignore_rename_flags(bool on) noexcept { root_->pool->options.ignores_rename_flags = on; }
    std::uint64_t capacity() const noexcept { return root_->pool->options.capacity_bytes; }
    void set_capacity(std::uint64_t bytes) noexcept { root_->pool->options.capacity_bytes = bytes; }

    // Additional file systems (volumes). Each keeps the same root inode, except that a power failure gives an in-memory
    // volume a new, empty root.
    using mount_id = std::size_t;
    LOCKSTEP_DECL mount_id make_volume(disk_options options = {});
    const inode_ptr& root_of(mount_id id) const noexcept { return volumes_[id]; }
    bool has_volumes() const noexcept { return !volumes_.empty(); }
    bool is_mounted(mount_id id) const noexcept { return volumes_[id]->covered != nullptr; }
    /// Paths of mount points below an open directory, relative to it.
    LOCKSTEP_DECL std::vector<std::string> mounts_below(fd directory) const;
    /// Calls `f` for each tree unreachable from the root: unmounted volumes and covered directories. For checkers.
    template <class F>
    void for_each_hidden(F f) const {
        for (const inode_ptr& root : volumes_) f(root->covered ? *root->covered : *root);
    }
    /// Calls `f` for each name of each regular file, also on unmounted and covered disks.
    template <class F>
    void for_each_stored_file(const F& f) const {
        for_each_file(*root_, f);
        for_each_hidden([&](const disk_inode& top) { for_each_file(top, f); });
    }
    /// Mounts a volume at an absolute path, without following symlinks. Raises no event and changes no timestamp.
    LOCKSTEP_DECL result<> mount(mount_id id, std::string_view path);
    /// Makes the volume durable and reveals the covered directory, unchanged. Watchers in the volume are notified once
    /// its last descriptor is closed.
    LOCKSTEP_DECL result<> unmount(mount_id id, unmount_mode how = unmount_mode::when_unused);

    /// Denies nodes access to an absolute path: they cannot open the file, or look up names below the directory. Users
    /// are unaffected. Returns false if the path does not exist or is already denied.
    bool deny(std::string_view path) {
        const inode_ptr inode = find(path);
        return inode && denied_.insert(inode->serial).second;
    }
    void allow(std::uint64_t serial) noexcept { denied_.erase(serial); }
    void allow_all() noexcept { denied_.clear(); }
    /// Makes the owner's permission bits apply to nodes, as if they did not run as root. Users are exempt.
    void enforce_modes(bool on) noexcept { enforces_modes_ = on; }
    /// Whether nodes are denied access to all names in the directory.
    bool denies(fd dir) const { return !denied_.empty() && is_denied(inode_of(dir), ""); }
    bool denies(const disk_inode& inode) const { return denied_.contains(inode.serial); }

    /// Closes the descriptors and releases the locks of a process that ended.
    LOCKSTEP_DECL void release(std::uint64_t owner);
    /// Simulates a power failure, which affects all owners.
    LOCKSTEP_DECL void lose_power();
    /// Makes the next power failure lose all unsynced changes, instead of drawing their fates.
    void doom_unsynced() noexcept { is_doomed_ = true; }
    std::uint64_t power_losses() const noexcept { return power_losses_; }
    std::uint64_t mount_changes() const noexcept { return mount_changes_; }  ///< counts mounts and unmounts
    const unsynced_counts& unsynced() const noexcept { return unsynced_; }

    /// Attributes disk calls to `owner` instead of a user while this guard exists. Observers read the owner from
    /// actor().
    class acting {
    public:
        acting(sim_disk& disk, std::uint64_t owner) noexcept
            : disk_(disk), before_(std::exchange(disk.actor_, owner)) {}
        ~acting() { disk_.actor_ = before_; }
        acting(const acting&) = delete;
        acting& operator=(const acting&) = delete;

    private:
        sim_disk& disk_;
        std::uint64_t before_;
    };
    [[nodiscard]] acting act_as(std::uint64_t owner) noexcept { return {*this, owner}; }
    std::uint64_t actor() const noexcept { return actor_; }

    void add_observer(disk_observer& o) { observers_.push_back(&o); }
    void remove_observer(disk_observer& o) { std::erase(observers_, &o); }
    /// Returns a descriptor's inode, or null if the descriptor is not open. For observers and checkers.
    LOCKSTEP_DECL inode_ptr inode_of(fd f) const;
    /// The absolute path that a descriptor's inode has, or last had. Empty for the root, and if `f` is not open.
    LOCKSTEP_DECL std::string path_of(fd f) const;
    /// Returns the inode of `name` in an open directory, or null if there is no such entry.
    inode_ptr inode_at(fd dir, std::string_view name) const {
        const inode_ptr directory = inode_of(dir);
        const auto entry = entry_of(*directory, name);
        return entry == directory->entries.end() ? nullptr : entry->second;
    }
    const inode_ptr& root() const noexcept { return root_; }
    /// The inode at an absolute path, without following links. For checkers.
    LOCKSTEP_DECL inode_ptr find(std::string_view path) const;
    /// Whether the directory entry `name`, or its absence, is certain to survive a power failure. For checkers.
    LOCKSTEP_DECL bool is_durable_name(const disk_inode& directory, std::string_view name) const;
    LOCKSTEP_DECL bool has_unsynced_names(const disk_inode& directory) const;
    /// The serial number of the newest inode.
    std::uint64_t last_serial() const noexcept { return last_serial_; }
    std::size_t open_descriptors() const noexcept { return descriptors_.size(); }

private:
    struct descriptor {
        inode_ptr inode;
        std::uint64_t owner = user;
        bool writable = false;
        bool lock = false;
        inode_ptr directory{};  ///< the directory in which the file was opened; updated by renames
        std::string name{};
    };
    /// The directory changes made by one call. A power failure keeps or loses them atomically.
    struct name_change {
        std::vector<name_edit> edits;
        bool moves = false;  ///< a rename from one directory to another
    };

    /// Fails with no_space if the file cannot grow to `size`.
    LOCKSTEP_DECL result<> make_room(const descriptor& d, std::uint64_t size);
    LOCKSTEP_DECL bool is_denied(inode_ptr at, std::string_view path) const;
    /// Whether the current actor has all of the owner permissions in `rights`.
    bool may(const disk_inode& inode, std::uint32_t rights) const noexcept {
        return !enforces_modes_ || actor_ == user || (inode.mode & rights) == rights;
    }
    LOCKSTEP_DECL result<inode_ptr> directory_of(fd dir) const;
    LOCKSTEP_DECL result<inode_ptr> lookup(fd dir, std::string_view name) const;
    using entries = decltype(disk_inode::entries);
    static LOCKSTEP_DECL entries::const_iterator entry_of(const disk_inode& directory, std::string_view name);
    /// Returns the stored spelling of the entry that matches `name`, or `name` itself if none matches.
    static LOCKSTEP_DECL std::string stored_name(const disk_inode& directory, std::string_view name);
    LOCKSTEP_DECL fd add_descriptor(descriptor d);
    LOCKSTEP_DECL void begin_close(const disk_inode& file);
    LOCKSTEP_DECL bool is_closing(const disk_inode& file) const;
    LOCKSTEP_DECL inode_ptr make_inode(const disk_inode& directory, file_type type, std::uint32_t mode);
    std::int64_t stamp_of(const volume& v) const noexcept {
        return v.stamp(clock_ ? clock_->wall_ns() : world_.wall_ns());
    }
    LOCKSTEP_DECL file_status status_of(const disk_inode& inode) const;
    LOCKSTEP_DECL result<> check_rename(const inode_ptr& from, const inode_ptr& source, const inode_ptr& to,
                                        const inode_ptr& target, rename_mode how) const;
    LOCKSTEP_DECL void tell_renamed(const inode_ptr& from, std::string_view name, const inode_ptr& to,
                                    std::string_view new_name, const inode_ptr& moved, const inode_ptr& replaced);
    LOCKSTEP_DECL void commit(name_change change);
    LOCKSTEP_DECL void apply(const inode_ptr& directory, const std::string& name, const inode_ptr& after);
    LOCKSTEP_DECL bool may_follow(const name_change& change) const;
    LOCKSTEP_DECL bool is_held(const inode_ptr& directory) const;
    LOCKSTEP_DECL void forget(inode_ptr inode);
    LOCKSTEP_DECL void tell(const inode_ptr& directory, event_kind kind, bool is_directory, std::uint32_t cookie,
                            std::string_view name);
    LOCKSTEP_DECL void foretell(const disk_inode& file, alteration how);
    LOCKSTEP_DECL void tell_changed(const disk_inode& inode, inode_change how);
    static LOCKSTEP_DECL bool refuses_leases(const disk_inode& file);
    LOCKSTEP_DECL void tell_of(const descriptor& d, event_kind kind);
    LOCKSTEP_DECL bool is_within(inode_ptr inner, const inode_ptr& outer) const;
    LOCKSTEP_DECL bool is_reachable(inode_ptr inode) const;
    LOCKSTEP_DECL inode_ptr make_root(const std::shared_ptr<volume>& in);
    LOCKSTEP_DECL bool is_below(const disk_inode& inner, const disk_inode& outer) const;
    LOCKSTEP_DECL void cover(const inode_ptr& root, const inode_ptr& directory);
    LOCKSTEP_DECL void uncover(const inode_ptr& root);
    LOCKSTEP_DECL void write_back(const inode_ptr& inode);
    LOCKSTEP_DECL void end_volume(const inode_ptr& root);
    LOCKSTEP_DECL void close_volume(const std::shared_ptr<volume>& v);
    LOCKSTEP_DECL void sync_volume(const inode_ptr& root);
    LOCKSTEP_DECL std::vector<std::pair<mount_id, inode_ptr>> take_mounts();
    LOCKSTEP_DECL void mount_again(const std::vector<std::pair<mount_id, inode_ptr>>& mounts);
    LOCKSTEP_DECL void lose_volumes();
    LOCKSTEP_DECL void lose_names();
    LOCKSTEP_DECL void drop_names(const inode_ptr& directory);
    LOCKSTEP_DECL void lose_contents(const inode_ptr& inode);

    world& world_;
    const node_clock* clock_ = nullptr;
    random_generator random_;
    std::uint64_t last_serial_ = 0;
    inode_ptr root_;
    std::vector<inode_ptr> volumes_;  ///< the root of each other file system, mounted or not
    std::vector<mount_id> mounted_;   ///< in mount order
    fd last_fd_ = 0;
    std::map<fd, descriptor> descriptors_;
    std::map<std::uint64_t, time_point> closing_until_;  ///< by the serial number of the file
    std::deque<name_change> unsynced_names_;
    std::vector<disk_observer*> observers_;
    std::uint64_t actor_ = user;
    std::set<std::uint64_t> denied_;  ///< serial numbers of denied inodes
    bool enforces_modes_ = false;
    std::uint32_t last_cookie_ = 0;
    std::uint64_t last_mark_ = 0;
    std::uint64_t power_losses_ = 0;
    std::uint64_t mount_changes_ = 0;
    std::uint64_t refused_for_room_ = 0;
    inode_ptr being_synced_;
    bool is_doomed_ = false;
    unsynced_counts unsynced_;
};

inline constexpr std::uint32_t may_read = 0400, may_write = 0200, may_pass = 0100;
inline constexpr std::size_t name_bytes_max = 255;
inline constexpr std::size_t link_bytes_max = 4095;
inline constexpr std::size_t unsynced_names_max = 4096;

/// ok, invalid_argument or name_too_long.
inline error_code check_name(std::string_view name) {
    if (name.empty() || name == "." || name == ".." || name.contains('/') || name.contains('\0'))
        return make_error_code(errc::invalid_argument);
    return name.size() > name_bytes_max ? make_error_code(errc::name_too_long) : error_code{};
}

}  // namespace lockstep::sim

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <sim/disk/impl/sim_disk.ipp>
#include <sim/disk/impl/sim_disk_descriptors.ipp>
#include <sim/disk/impl/sim_disk_mounts.ipp>
#include <sim/disk/impl/sim_disk_names.ipp>
#include <sim/disk/impl/sim_disk_power.ipp>
#endif
