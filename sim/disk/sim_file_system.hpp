// The `file_system` of one incarnation of a simulated node, backed by its machine's disk. Before each call, a hook may
// run a user's edit or crash the node. After a crash, every call returns errc::halted and has no effect.
#pragma once

#include <sim/disk/disk_damage.hpp>
#include <sim/disk/fs_call.hpp>
#include <sim/disk/sim_disk.hpp>

#include <lockstep/concepts/metadata.hpp>

namespace lockstep::sim {

/// Runs before each call. If it returns an error, the call fails with that error instead of being executed.
using call_hook = unique_function<error_code(fs_call)>;

class sim_file_system {
    /// A descriptor owned by this incarnation.
    class handle {
    public:
        handle(handle&& other) noexcept
            : disk_(other.disk_), who_(std::move(other.who_)), fd_(std::exchange(other.fd_, 0)) {}
        handle& operator=(handle&& other) noexcept {
            if (this == &other) return *this;
            close();
            disk_ = other.disk_;
            who_ = std::move(other.who_);
            fd_ = std::exchange(other.fd_, 0);
            return *this;
        }
        ~handle() { close(); }
        sim_disk::fd native_handle() const noexcept { return fd_; }

    protected:
        friend class sim_file_system;
        handle(sim_disk& disk, life who, sim_disk::fd f) : disk_(&disk), who_(std::move(who)), fd_(f) {}
        void close() noexcept {
            if (fd_ != 0 && who_->alive) {
                const auto acting = disk_->act_as(who_->number);
                disk_->close(fd_);
            }
            fd_ = 0;
        }
        sim_disk* disk_;
        life who_;
        sim_disk::fd fd_;
    };

public:
    struct directory : handle {
        using handle::handle;
    };
    struct file : handle {
        using handle::handle;
        bool is_synchronous = false;
    };
    struct lock : handle {
        using handle::handle;
    };

    /// `damage` injects faults into reads and writes of state files. It may be null.
    sim_file_system(world& w, sim_disk& disk, life who, call_hook& hook, disk_damage* damage = nullptr)
        : world_(w), disk_(disk), who_(std::move(who)), hook_(hook), damage_(damage) {}
    sim_file_system(const sim_file_system&) = delete;
    sim_file_system& operator=(const sim_file_system&) = delete;

    /// The directory and name that the node accessed last.
    const std::pair<sim_disk::fd, std::string>& at_hand() const noexcept { return at_hand_; }
    /// The call for which the hook runs.
    const pending_call& pending() const noexcept { return pending_; }

    result<directory> open_directory(const std::string& path) {
        return opened<directory>({fs_call::open_directory, 0, path},
                                 [&] { return disk_.open_directory(owner(), path); });
    }
    result<directory> open_directory_at(const directory& d, std::string_view path) {
        return opened<directory>({fs_call::open_directory_at, d.fd_, path},
                                 [&] { return disk_.open_directory_at(owner(), d.fd_, path); });
    }
    result<file> open_file(const directory& d, std::string_view name, open_mode om, std::uint32_t mode) {
        at_hand_ = {d.fd_, std::string(name)};
        const bool may_create = om == open_mode::create_new || om == open_mode::create_or_open;
        return opened<file>({fs_call::open_file, d.fd_, name, may_create},
                            [&] { return disk_.open_file(owner(), d.fd_, name, om, mode); });
    }
    /// Does not count as a call, so that a fault hits the same append with and without it.
    result<file> open_synchronous(const directory& d, std::string_view name) {
        if (!who_->alive) return make_error_code(errc::halted);
        const auto acting = disk_.act_as(owner());
        const auto fd = disk_.open_file(owner(), d.fd_, name, open_mode::read_write, 0);
        if (!fd) return fd.error();
        file made(disk_, who_, *fd);
        made.is_synchronous = true;
        return made;
    }
    result<lock> lock_file(const directory& d, std::string_view name) {
        return opened<lock>({fs_call::lock_file, d.fd_, name}, [&] { return disk_.lock_file(owner(), d.fd_, name); });
    }

    /// Does not count as a file-system call, because it only reads the kernel's mount table.
    std::vector<std::string> mounts_below(const directory& d) const {
        return who_->alive ? disk_.mounts_below(d.fd_) : std::vector<std::string>{};
    }

    /// Does not count as a call either, so that it does not affect runs on case-sensitive disks.
    bool ignores_case(const directory& d, std::string_view) const {
        return who_->alive && !disk_.inode_of(d.fd_)->pool->options.tells_case;
    }

    mapped_writes mapped_writes_in(const directory& d) const {
        const bool is_unstamped = who_->alive && !disk_.inode_of(d.fd_)->pool->options.stamps_mappings;
        return is_unstamped ? mapped_writes::unstamped : mapped_writes::stamped;
    }

    std::string sharing(const directory& d) const {
        return who_->alive && disk_.inode_of(d.fd_)->pool->options.shared ? "NFS" : "";
    }

    result<std::vector<directory_item>> list(const directory& d) {
        return call({fs_call::list, d.fd_}, [&] { return disk_.list(d.fd_); });
    }
    result<file_status> status(const directory& d) {
        return call({fs_call::status, d.fd_}, [&] { return disk_.status(d.fd_); });
    }
    result<file_status> status(const file& f) {
        return call({fs_call::status, f.fd_}, [&] { return disk_.status(f.fd_); });
    }
    result<file_status> status_at(const directory& d, std::string_view name) {
        return call_at(fs_call::status, d, name, [&] { return disk_.status_at(d.fd_, name); });
    }
    result<> make_directory(const directory& d, std::string_view name, std::uint32_t mode) {
        return call_at(fs_call::make_directory, d, name, [&] { return disk_.make_directory(d.fd_, name, mode); });
    }
    result<> remove_directory(const directory& d, std::string_view name) {
        return call_at(fs_call::remove_directory, d, name, [&] { return disk_.remove_directory(d.fd_, name); });
    }
    result<> remove_file(const directory& d, std::string_view name) {
        return call_at(fs_call::remove_file, d, name, [&] { return disk_.remove_file(d.fd_, name); });
    }
    result<> make_symlink(const directory& d, std::string_view name, std::string_view target) {
        return call_at(fs_call::make_symlink, d, name, [&] { return disk_.make_symlink(d.fd_, name, target); });
    }
    result<std::string> read_symlink(const directory& d, std::string_view name) {
        return call_at(fs_call::read_symlink, d, name, [&] { return disk_.read_symlink(d.fd_, name); });
    }
    result<> rename(const directory& from, std::string_view name, const directory& to, std::string_view new_name,
                    rename_mode how) {
        return call_at(fs_call::rename, to, new_name, [&]() -> result<> {
            if (disk_.denies(from.fd_)) return make_error_code(errc::permission_denied);
            return disk_.rename(from.fd_, name, to.fd_, new_name, how);
        });
    }
    result<> sync_directory(const directory& d) {
        return call({fs_call::sync_directory, d.fd_}, [&] { return disk_.sync_directory(d.fd_); });
    }
    result<> set_mode(const directory& d, std::uint32_t mode) { return set_mode_of(d, mode); }
    result<> set_mode(const file& f, std::uint32_t mode) { return set_mode_of(f, mode); }
    result<> set_directory_mode_at(const directory& d, std::string_view name, std::uint32_t mode) {
        return call_at(fs_call::set_attributes, d, name, [&]() -> result<> {
            const auto found = disk_.status_at(d.fd_, name);
            if (!found) return found.error();
            if (found->type != file_type::directory) return make_error_code(errc::not_a_directory);
            const auto fd = [&] {
                const auto no_right_needed = disk_.act_as(sim_disk::user);
                return disk_.open_directory_at(owner(), d.fd_, name);
            }();
            if (!fd) return fd.error();
            const auto set = disk_.set_mode(*fd, mode);
            disk_.close(*fd);
            return set;
        });
    }
    result<> set_mtime(const directory& d, std::int64_t ns) { return set_mtime_of(d, ns); }
    result<> set_mtime(const file& f, std::int64_t ns) { return set_mtime_of(f, ns); }
    result<> set_symlink_mtime(const directory& d, std::string_view name, std::int64_t ns) {
        return call_at(fs_call::set_attributes, d, name, [&] { return disk_.set_mtime_at(d.fd_, name, ns); });
    }
    result<std::uint64_t> available_bytes(const directory& d) {
        return call({fs_call::status, d.fd_}, [&] { return result<std::uint64_t>(disk_.available_bytes(d.fd_)); });
    }
    /// Every second power failure keeps the boot id, as if only the disk had lost its power and had come back.
    std::string boot_id() const { return std::to_string((disk_.power_losses() + 1) / 2); }
    std::string mount_id(const directory&) const { return std::to_string(disk_.power_losses()); }
    std::int64_t clock_ns() const { return disk_.clock_ns(); }

    result<file> open_entry(const directory& d, std::string_view name) {
        return opened<file>({fs_call::open_file, d.fd_, name}, [&] { return disk_.open_entry(owner(), d.fd_, name); });
    }
    LOCKSTEP_DECL result<file_metadata> read_metadata(const file& f, metadata_parts parts);
    LOCKSTEP_DECL result<> set_owner(file& f, const file_owner& to);
    LOCKSTEP_DECL result<> set_mode_and_mask(file& f, std::uint32_t mode);
    LOCKSTEP_DECL result<> set_acl(file& f, acl_kind which, acl_entries acl);
    LOCKSTEP_DECL result<> set_xattr(file& f, const std::string& name, const std::string* value);
    result<system_account> find_account(account_kind, const std::string& name) { return disk_.accounts.find(name); }
    result<system_account> find_account(account_kind kind, std::uint32_t number) {
        return find_account(kind, word_for_account(disk_.accounts.stored(number)));
    }
    result<system_account> find_account_soon(account_kind, const system_account& key) {
        return disk_.accounts.find_soon(key);
    }
    file_owner own_accounts() const { return {}; }
    bool may_set_owners() const { return true; }

    result<std::size_t> read_at(const file& f, std::uint64_t at, std::span<std::byte> out) {
        return call({fs_call::read, f.fd_}, [&] {
            const auto got = disk_.read_at(f.fd_, at, out);
            if (got && damage_) damage_->was_read(disk_.inode_of(f.fd_), at, out.first(*got));
            return got;
        });
    }
    /// A synchronous write counts as a write and a sync, so the power can fail within it. It never makes other changes
    /// of the file durable. If there are any, it stays unsynced too, which is stricter than a kernel.
    result<> write_at(file& f, std::uint64_t at, byte_view in) {
        if (world_tracing(in)) world_.trace(trace_kind::fs_call, who_->node, checksum(in, at));
        const result<> outcome = call({.kind = fs_call::write, .fd = f.fd_, .offset = at, .bytes = in}, [&] {
            const auto stays = damage_ ? damage_->leads_astray(disk_.inode_of(f.fd_), at, in) : std::nullopt;
            const auto written = disk_.write_at(f.fd_, at, in);
            if (written && stays) disk_.inode_of(f.fd_)->alter(at, *stays);
            return written;
        });
        const bool syncs = outcome && f.is_synchronous && disk_.inode_of(f.fd_)->unsynced.size() == 1;
        return syncs ? sync_data(f) : outcome;
    }
    /// The clone takes space of its own, and is as durable as a write.
    result<> clone(const file& from, file& to) {
        return call({fs_call::write, to.fd_}, [&]() -> result<> {
            const inode_ptr original = disk_.inode_of(from.fd_);
            if (original->pool != disk_.inode_of(to.fd_)->pool) return make_error_code(errc::cross_device);
            if (!original->pool->options.clones) return make_error_code(errc::unsupported);
            byte_buffer content(original->content.size());
            LOCKSTEP_TRY(disk_.read_at(from.fd_, 0, content));
            return disk_.write_at(to.fd_, 0, content);
        });
    }
    /// A direct write is no more durable than any other: the device has a cache too.
    result<> write_direct(file& f, std::uint64_t at, byte_view in) { return write_at(f, at, in); }
    result<> resize(file& f, std::uint64_t size) {
        return call({fs_call::resize, f.fd_}, [&] { return disk_.resize(f.fd_, size); });
    }
    result<> sync_data(file& f) { return sync_of(f, false); }
    result<> sync_file(file& f) { return sync_of(f, true); }
    /// It needs no disk, so no fault hits it.
    void dirty_again(const file& f) {
        if (who_->alive) disk_.dirty_again(f.fd_);
    }
    result<bool> has_writers(const file& f) {
        return call({fs_call::status, f.fd_}, [&] { return disk_.has_writers(f.fd_); });
    }
    result<bool> is_open_elsewhere(file& f) {
        return call({fs_call::status, f.fd_}, [&] { return disk_.is_open_elsewhere(f.fd_); });
    }
    result<std::vector<open_inode>> open_files() const { return disk_.open_files(); }

    bool prefers_volume_sync(const directory& d, std::size_t files) const {
        return !volume_sync_failed_ && are_many(d, files);
    }
    result<> sync_volume(const directory& d) {
        if (const error_code stop = enter({fs_call::sync_volume, d.fd_})) {
            if (who_->alive) disk_.sync_volume_failing(d.fd_);
            volume_sync_failed_ = true;
            return stop;
        }
        disk_.sync_volume_of(d.fd_);
        return {};
    }

    struct files_watch {
        std::shared_ptr<volume> pool;
        std::vector<std::pair<std::weak_ptr<disk_inode>, std::uint64_t>> times_opened;
    };
    result<files_watch> watch_files(const directory& d, std::span<const std::string> names) const {
        if (!are_many(d, names.size())) return make_error_code(errc::unsupported);
        files_watch watch{disk_.inode_of(d.fd_)->pool, {}};
        for (const std::string& name : names) {
            const inode_ptr inode = disk_.inode_at(d.fd_, name);
            if (!inode) return make_error_code(errc::not_found);
            watch.times_opened.emplace_back(inode, inode->times_opened);
        }
        return watch;
    }
    result<> check_untouched(const files_watch& watch, std::int64_t) {
        if (watch.pool->options.stamp_grain_ns != 1) return make_error_code(errc::unsupported);
        return call({fs_call::check_untouched}, [&]() -> result<> {
            disk_.wait_for_tick(*watch.pool);
            for (const auto& [inode, times] : watch.times_opened)
                if (inode.expired() || inode.lock()->times_opened != times) return make_error_code(errc::busy);
            return {};
        });
    }

private:
    std::uint64_t owner() const noexcept { return who_->number; }
    bool are_many(const directory& d, std::size_t files) const {
        return who_->alive && sharing(d).empty() && files >= disk_.inode_of(d.fd_)->pool->options.many_files;
    }
    /// Whether to include a write's data in the trace hash. Large writes are skipped, since preallocation writes only
    /// zeros.
    static bool world_tracing(byte_view in) noexcept { return in.size() <= (std::size_t{1} << 16); }

    /// Runs the hook at the start of every call. The call proceeds only if the incarnation is still alive afterwards.
    error_code enter(const pending_call& c) {
        if (!who_->alive) return make_error_code(errc::halted);
        world_.trace(trace_kind::fs_call, who_->node, checksum(as_bytes(c.name), static_cast<std::uint64_t>(c.kind)));
        pending_ = c;
        const error_code instead = hook_ ? hook_(c.kind) : error_code{};
        return who_->alive ? instead : make_error_code(errc::halted);
    }

    template <class F>
    auto call(const pending_call& c, F f) -> std::invoke_result_t<F&> {
        if (const error_code stop = enter(c)) return {boost::system::in_place_error, stop};
        const auto acting = disk_.act_as(owner());
        return f();
    }

    /// Like call(), for an operation on a name in a directory.
    template <class F>
    auto call_at(fs_call c, const directory& d, std::string_view name, F f) -> std::invoke_result_t<F&> {
        at_hand_ = {d.fd_, std::string(name)};
        return call({c, d.fd_, name}, [&]() -> std::invoke_result_t<F&> {
            if (disk_.denies(d.fd_)) return make_error_code(errc::permission_denied);
            return f();
        });
    }

    template <class Handle, class F>
    result<Handle> opened(const pending_call& c, F f) {
        auto fd = call(c, std::move(f));
        if (!fd) return fd.error();
        return Handle(disk_, who_, *fd);
    }

    template <class Change>
    result<> change_rights(const handle& h, inode_change what, Change change);
    LOCKSTEP_DECL result<> set_mode_of(const handle& h, std::uint32_t mode);
    result<> set_mtime_of(const handle& h, std::int64_t ns) {
        return call({fs_call::set_attributes, h.fd_}, [&] { return disk_.set_mtime(h.fd_, ns); });
    }

    result<> sync_of(file& f, bool attributes) {
        disk_.set_being_synced(f.fd_);
        const error_code stop = enter({fs_call::sync_file, f.fd_});
        disk_.set_being_synced(0);
        if (stop) {
            if (who_->alive && stop == errc::io_error) return disk_.sync_failing(f.fd_);
            return stop;
        }
        return disk_.sync(f.fd_, attributes);
    }

    world& world_;
    sim_disk& disk_;
    life who_;
    call_hook& hook_;
    std::pair<sim_disk::fd, std::string> at_hand_;
    pending_call pending_;
    disk_damage* damage_;
    bool volume_sync_failed_ = false;
};

static_assert(file_system<sim_file_system> && clones_files<sim_file_system> && tells_other_handles<sim_file_system> &&
              syncs_volumes<sim_file_system> && watches_files<sim_file_system> &&
              writes_synchronously<sim_file_system> && stores_metadata<sim_file_system>);

}  // namespace lockstep::sim

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <sim/disk/impl/sim_file_system.ipp>
#endif
