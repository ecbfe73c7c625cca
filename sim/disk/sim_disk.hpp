// The disk of one simulated machine: a POSIX-like tree of inodes that survives the machine's processes, with the rules of
// what a power failure takes. Programs use it through descriptors; an owner is an incarnation's number, or 0 for users.
//
// Durability: contents by disk_inode. A directory's changes are lost from some point on; a rename is whole or absent,
// in both directories alike; different directories are independent, except that no file system loses what was merely
// moved. Permissions are kept and not enforced.
//
// Other file systems can be mounted over its directories: the root of one takes the place of the directory that it covers.
#pragma once

#include <sim/disk/disk_inode.hpp>
#include <sim/node_clock.hpp>

#include <lockstep/concepts/file_system.hpp>
#include <lockstep/concepts/kernel_events.hpp>

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sim {

enum class crash_kind : std::uint8_t {
    process,  ///< the page cache survives
    power,    ///< what was not synced is lost, kept or torn
};

/// Told about each change of a directory, as inotify would be.
class disk_observer {
public:
    virtual ~disk_observer() = default;
    virtual void changed(const disk_inode& directory, event_kind kind, bool is_directory, std::uint32_t cookie,
                         std::string_view name) = 0;
    /// The same of a file itself, by whatever name it was changed.
    virtual void file_changed(const disk_inode&, event_kind) {}
    /// A sync of a file or a directory succeeded: what was written to it, or the names in it, are durable.
    virtual void synced(const disk_inode&) {}
};

enum class unmount_mode : std::uint8_t {
    when_unused,  ///< busy while anything in it is open, or something is mounted in it
    lazy,         ///< at once, with all that is mounted in it; open descriptors go on working
};

class sim_disk {
public:
    using fd = std::uint64_t;
    static constexpr std::uint64_t user = 0;

    LOCKSTEP_DECL sim_disk(world& w, std::uint64_t number, disk_options options = {});

    // Descriptors. `owner` frees all of its own when it ends.
    LOCKSTEP_DECL result<fd> open_directory(std::uint64_t owner, std::string_view native_path);
    LOCKSTEP_DECL result<fd> open_directory_at(std::uint64_t owner, fd dir, std::string_view path);
    LOCKSTEP_DECL result<fd> open_file(std::uint64_t owner, fd dir, std::string_view name, open_mode om,
                                       std::uint32_t mode);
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
    LOCKSTEP_DECL result<> set_mode(fd f, std::uint32_t mode);
    /// As utimensat does it: with the access time left alone (`touch` sets both, and that is another kernel event).
    LOCKSTEP_DECL result<> set_mtime(fd f, std::int64_t ns, bool touch = false);
    LOCKSTEP_DECL result<> set_mtime_at(fd dir, std::string_view name, std::int64_t ns);
    LOCKSTEP_DECL result<std::size_t> read_at(fd f, std::uint64_t at, std::span<std::byte> out) const;
    LOCKSTEP_DECL result<> write_at(fd f, std::uint64_t at, byte_view in);
    LOCKSTEP_DECL result<> resize(fd f, std::uint64_t size);
    LOCKSTEP_DECL result<> sync(fd f, bool attributes);
    /// A sync of it begins, and the power may go in its midst. 0: none is under way any more.
    void set_being_synced(fd f) { being_synced_ = inode_of(f); }
    LOCKSTEP_DECL result<> sync_failing(fd f);  ///< io_error, and an unknown part of it durable
    LOCKSTEP_DECL result<bool> has_writers(fd f) const;
    std::uint64_t available_bytes() const noexcept { return root_->pool->available_bytes(); }
    std::uint64_t available_bytes(fd f) const noexcept {
        return (inode_of(f) ? inode_of(f) : root_)->pool->available_bytes();
    }
    std::uint64_t used_bytes() const noexcept { return root_->pool->used_bytes; }
    /// The stamps of files are of the machine's wall clock. Null: the world's.
    void set_clock(const node_clock* clock) noexcept { clock_ = clock; }
    std::int64_t clock_ns() const noexcept { return stamp_of(*root_->pool); }
    /// The time that a change of it would be stamped with.
    std::int64_t clock_ns(fd f) const noexcept { return stamp_of(*(inode_of(f) ? inode_of(f) : root_)->pool); }
    /// Calls of nodes that failed for that.
    std::uint64_t refused_for_room() const noexcept { return refused_for_room_; }
    void refuse_leases(std::uint64_t one_in) noexcept { root_->pool->options.leases_refused_one_in = one_in; }
    /// From now on names that differ in case only are one.
    void fold_case() noexcept { root_->pool->options.tells_case = false; }
    bool tells_case() const noexcept { return root_->pool->options.tells_case; }
    /// From now on two names cannot change places in one step.
    void refuse_exchanges() noexcept { root_->pool->options.exchanges = false; }
    bool ignores_rename_flags() const noexcept { return root_->pool->options.ignores_rename_flags; }
    void ignore_rename_flags(bool on) noexcept { root_->pool->options.ignores_rename_flags = on; }
    std::uint64_t capacity() const noexcept { return root_->pool->options.capacity_bytes; }
    void set_capacity(std::uint64_t bytes) noexcept { root_->pool->options.capacity_bytes = bytes; }

    // File systems beside its own, by the root directory of each; that stays the same inode, but for one that is in memory and
    // was emptied by a loss of power.
    using mount_id = std::size_t;
    LOCKSTEP_DECL mount_id make_volume(disk_options options = {});
    const inode_ptr& root_of(mount_id id) const noexcept { return volumes_[id]; }
    bool is_mounted(mount_id id) const noexcept { return volumes_[id]->covered != nullptr; }
    /// Paths of mount points below an open directory, relative to it.
    LOCKSTEP_DECL std::vector<std::string> mounts_below(fd directory) const;
    /// What cannot be found from the root: file systems that are not mounted, and directories that others cover. For checkers.
    template <class F>
    void for_each_hidden(F f) const {
        for (const inode_ptr& root : volumes_) f(root->covered ? *root->covered : *root);
    }
    /// Over the directory at an absolute path; links are not followed. Nobody is told, and no stamp changes.
    LOCKSTEP_DECL result<> mount(mount_id id, std::string_view path);
    /// All in it is durable then. What it covered is there again, as it was. Whoever watches in it is told, once nothing there is open.
    LOCKSTEP_DECL result<> unmount(mount_id id, unmount_mode how = unmount_mode::when_unused);

    /// From now on programs may not use what stands at an absolute path: a file is not opened, and nothing below a directory
    /// is reached by its name. Users may. False where nothing is there.
    bool deny(std::string_view path) {
        const inode_ptr inode = find(path);
        return inode && denied_.insert(inode->serial).second;
    }
    void allow(std::uint64_t serial) noexcept { denied_.erase(serial); }
    void allow_all() noexcept { denied_.clear(); }
    /// From now on programs are not root's: a mode that closes a thing to its owner closes it to them. Not to users, who get their way.
    void enforce_modes(bool on) noexcept { enforces_modes_ = on; }
    /// Whether programs are kept from all names in a directory.
    bool denies(fd dir) const { return !denied_.empty() && is_denied(inode_of(dir), ""); }

    /// An owner's process ended: its descriptors and locks are gone.
    LOCKSTEP_DECL void release(std::uint64_t owner);
    /// The power went, for all owners.
    LOCKSTEP_DECL void lose_power();
    std::uint64_t power_losses() const noexcept { return power_losses_; }
    const unsynced_counts& unsynced() const noexcept { return unsynced_; }

    /// Whose calls are made for as long as what this gives is kept: an owner's, where it is not a user's. For observers.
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
    /// The inode behind a descriptor; nothing where there is none. For observers and checkers.
    LOCKSTEP_DECL inode_ptr inode_of(fd f) const;
    /// What a name in an open directory stands for; null where nothing has it.
    inode_ptr inode_at(fd dir, std::string_view name) const {
        const inode_ptr directory = inode_of(dir);
        const auto entry = entry_of(*directory, name);
        return entry == directory->entries.end() ? nullptr : entry->second;
    }
    const inode_ptr& root() const noexcept { return root_; }
    /// The inode at an absolute path, without following links. For checkers.
    LOCKSTEP_DECL inode_ptr find(std::string_view path) const;
    /// Whether what a name stands for, and whether it stands for anything, would survive a power failure. For checkers.
    LOCKSTEP_DECL bool is_durable_name(const disk_inode& directory, std::string_view name) const;
    /// Of the newest inode.
    std::uint64_t last_serial() const noexcept { return last_serial_; }
    std::size_t open_descriptors() const noexcept { return descriptors_.size(); }

private:
    struct descriptor {
        inode_ptr inode;
        std::uint64_t owner = user;
        bool writable = false;
        bool lock = false;
        inode_ptr directory;  ///< where it was opened, and where that name was moved since
        std::string name;
    };
    struct name_edit {
        inode_ptr directory;
        std::string name;
        inode_ptr before;
        inode_ptr after;
    };
    /// One call's changes of names: whole or absent after a power failure.
    struct name_change {
        std::vector<name_edit> edits;
        bool moves = false;  ///< from one directory to another
    };

    /// For a file of that size.
    LOCKSTEP_DECL result<> make_room(const descriptor& d, std::uint64_t size);
    LOCKSTEP_DECL bool is_denied(inode_ptr at, std::string_view path) const;
    /// Whether the one who calls has all of these rights of an owner.
    bool may(const disk_inode& inode, std::uint32_t rights) const noexcept {
        return !enforces_modes_ || actor_ == user || (inode.mode & rights) == rights;
    }
    LOCKSTEP_DECL result<inode_ptr> directory_of(fd dir) const;
    LOCKSTEP_DECL result<inode_ptr> lookup(fd dir, std::string_view name) const;
    using entries = decltype(disk_inode::entries);
    static LOCKSTEP_DECL entries::const_iterator entry_of(const disk_inode& directory, std::string_view name);
    /// The name that a directory lists for what answers to `name`; `name` itself where nothing does.
    static LOCKSTEP_DECL std::string stored_name(const disk_inode& directory, std::string_view name);
    LOCKSTEP_DECL fd add_descriptor(descriptor d);
    LOCKSTEP_DECL inode_ptr make_inode(const std::shared_ptr<volume>& in, file_type type, std::uint32_t mode);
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
    std::vector<mount_id> mounted_;   ///< in the order in which they were
    fd last_fd_ = 0;
    std::map<fd, descriptor> descriptors_;
    std::deque<name_change> unsynced_names_;
    std::vector<disk_observer*> observers_;
    std::uint64_t actor_ = user;
    std::set<std::uint64_t> denied_;  ///< by serial
    bool enforces_modes_ = false;
    std::uint32_t last_cookie_ = 0;
    std::uint64_t last_mark_ = 0;
    std::uint64_t power_losses_ = 0;
    std::uint64_t refused_for_room_ = 0;
    inode_ptr being_synced_;
    unsynced_counts unsynced_;
};

inline constexpr std::uint32_t may_read = 0400, may_write = 0200, may_pass = 0100;
inline constexpr std::size_t name_bytes_max = 255;
inline constexpr std::size_t link_bytes_max = 4095;
inline constexpr std::size_t unsynced_names_max = 4096;

/// ok, invalid_argument or name_too_long.
inline error_code check_name(std::string_view name) {
    if (name.empty() || name == "." || name == ".." || name.find('/') != name.npos || name.find('\0') != name.npos)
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
