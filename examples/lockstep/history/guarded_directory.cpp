#include "guarded_directory.hpp"

#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/mirror/local/set_metadata.hpp>
#include <lockstep/folder/tree/path.hpp>
#include <lockstep/os/file_error.hpp>
#include <lockstep/os/impl/attribute_access.hpp>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <tuple>

namespace program {
namespace {

using lockstep::errc;
using lockstep::file_type;

constexpr std::string_view staged_prefix = "restoring-";
/// A staged file of this age is left over from a command that was killed.
constexpr std::int64_t staged_age_max_ns = std::int64_t{3600} * 1'000'000'000;
constexpr std::size_t hash_step_bytes = 1 << 20;
constexpr std::size_t hole_bytes = 64 * 1024;

std::string_view last_name(const std::string& path) { return lockstep::folder::split_last(path).second; }

}  // namespace

lockstep::result<> guarded_directory::open(lockstep::result<directory> top) {
    if (!top) return top.error();
    top_ = std::move(*top);
    staged_name_ = std::string(staged_prefix) + retired_files::unused_suffix();
    return {};
}

void guarded_directory::give_entries_to_owner_of(const std::string& path) {
    struct ::stat found{};
    if (::geteuid() == 0 && ::stat(path.c_str(), &found) == 0 && found.st_uid != 0)
        owner_.emplace(found.st_uid, found.st_gid);
}

void guarded_directory::give_owner(const directory& parent, std::string_view name) const {
    if (!owner_) return;
    std::ignore = ::fchownat(parent.native_handle(), std::string(name).c_str(), owner_->first, owner_->second,
                             AT_SYMLINK_NOFOLLOW);
}

lockstep::result<> guarded_directory::give_metadata(open_file& entry, const lockstep::file_metadata& metadata,
                                                    std::optional<std::uint32_t> mode) {
    namespace rights = lockstep::sync::detail;
    if (metadata.known() == 0) return {};
    const auto status = files_.status(entry);
    if (!status) return status.error();
    const auto now = rights::read_rights(
        files_, entry, metadata.owner || metadata.acls ? lockstep::all_metadata_parts : lockstep::xattrs_part);
    if (!now) return now.error();
    LOCKSTEP_TRY(rights::set_metadata(files_, entry, *now,
                                      rights::rights_after(*now, status->type, mode.value_or(now->mode), metadata)));
    return {};
}

lockstep::result<> guarded_directory::give_metadata(const directory& parent, std::string_view name,
                                                    const lockstep::file_metadata& metadata,
                                                    std::optional<std::uint32_t> mode) {
    if (metadata.known() == 0) return {};
    auto entry = files_.open_entry(parent, name);
    return entry ? give_metadata(*entry, metadata, mode) : entry.error();
}

owed_modes& guarded_directory::owed() {
    if (owed_) return *owed_;
    auto control = control_of("");
    return owed_.emplace(files_, *top_, control ? std::optional(std::move(*control)) : std::nullopt);
}

lockstep::result<const guarded_directory::directory*> guarded_directory::parent_of(const std::string& path,
                                                                                   use what_for) {
    if (!top_) return make_error_code(errc::not_found);
    const std::string above(lockstep::folder::split_last(path).first);
    if (!parent_ || parent_->path != above) {
        auto opened = files_.open_directory_at(*top_, above);
        if (!opened) return opened.error();
        parent_ = open_parent{above, std::move(*opened)};
    }
    const directory& parent = parent_->handle;
    if (what_for == use::read || parent_->is_writable) return &parent;
    if (::faccessat(parent.native_handle(), ".", W_OK | X_OK, AT_EACCESS) != 0 && errno == EACCES) {
        const auto status = files_.status(parent);
        if (status) owed().owe(above, status->mode);
        if (status && !files_.set_mode(parent, status->mode | 0700)) owed().forget(above);
    }
    parent_->is_writable = true;
    return &parent;
}

lockstep::result<guarded_directory::seen_entry> guarded_directory::look(const std::string& path) {
    const auto parent = parent_of(path, use::read);
    const auto status =
        parent ? files_.status_at(**parent, last_name(path)) : lockstep::result<lockstep::file_status>(parent.error());
    if (status) return seen_entry(*status);
    const lockstep::error_code why = status.error();
    if (why == errc::not_found || why == errc::not_a_directory || why == errc::symlink_in_path) return seen_entry();
    return why;
}

bool guarded_directory::holds(const std::string& path, const lockstep::file_status& seen, const tree_item& item) {
    if (item.is_directory()) return seen.type == file_type::directory;
    const auto parent = parent_of(path, use::read);
    if (!parent || seen.size != item.size) return false;
    if (item.type == lockstep::folder::entry_type::symlink) {
        const auto target = files_.read_symlink(**parent, last_name(path));
        return target && lockstep::sha256(lockstep::as_bytes(*target)).to_string() == item.sha256;
    }
    if (seen.type != file_type::regular) return false;
    const auto file = open_to_read(path);
    if (!file) return false;
    lockstep::sha256_hasher hash;
    lockstep::byte_buffer piece(static_cast<std::size_t>(std::min<std::uint64_t>(seen.size, hash_step_bytes)));
    for (std::uint64_t at = 0; at < seen.size; at += piece.size()) {
        const auto count = files_.read_at(*file, at, piece);
        if (!count) return false;
        hash.update(lockstep::byte_view(piece).first(*count));
    }
    return hash.finish().to_string() == item.sha256;
}

lockstep::result<guarded_directory::open_file> guarded_directory::open_to_read(const std::string& path) {
    const auto parent = parent_of(path, use::read);
    if (!parent) return parent.error();
    return files_.open_file(**parent, last_name(path), lockstep::open_mode::read, 0);
}

bool guarded_directory::has_writers(const directory& parent, std::string_view name) {
    const auto file = files_.open_file(parent, name, lockstep::open_mode::read, 0);
    if (!file) return false;
    const auto writers = files_.has_writers(*file);
    return writers && *writers;
}

bool guarded_directory::is_open_for_writing(const std::string& path) {
    const auto parent = parent_of(path, use::read);
    return parent && has_writers(**parent, last_name(path));
}

lockstep::result<> guarded_directory::check_unchanged(const std::string& path, const lockstep::file_status& seen) {
    const auto now = look(path);
    if (!now) return now.error();
    return *now == seen ? lockstep::result<>() : make_error_code(errc::busy);
}

lockstep::result<> guarded_directory::remove(const std::string& path, const old_entry& old) {
    const auto parent = parent_of(path, use::write);
    if (!parent) return parent.error();
    if (old.seen.type != file_type::directory) {
        LOCKSTEP_TRY(check_unchanged(path, old.seen));
        if (old.retired_sha256.empty()) return files_.remove_file(**parent, last_name(path));
        auto retired = retired_files_for(path);
        return retired ? retired->take(**parent, last_name(path), old.retired_sha256) : retired.error();
    }
    LOCKSTEP_TRY(files_.remove_directory(**parent, last_name(path)));
    owed().forget(path);
    return {};
}

lockstep::result<> guarded_directory::rename(const std::string& from, const std::string& to,
                                             const std::optional<old_entry>& old) {
    const auto parent = parent_of(to, use::write);
    if (!parent) return parent.error();
    return move_to(to, old, **parent, last_name(from));
}

/// A plain rename would destroy a save that comes between the last look and the rename. An exchange can be undone.
lockstep::result<> guarded_directory::swap_in(const directory& parent, std::string_view target,
                                              const lockstep::file_status& seen, const directory& from,
                                              std::string_view name) {
    // In this order of the names, watchers see the target arrive last.
    const auto exchange = [&] { return files_.rename(parent, target, from, name, lockstep::rename_mode::exchange); };
    if (const auto swapped = exchange(); !swapped) {
        const bool may_rename = swapped.error() == errc::unsupported || swapped.error() == errc::not_found;
        // A file that is to be retired may have been moved away already.
        const auto how =
            swapped.error() == errc::not_found ? lockstep::rename_mode::no_replace : lockstep::rename_mode::replace;
        return may_rename ? files_.rename(from, name, parent, target, how) : swapped;
    }
    // Ask for writers first: one that closes the file meanwhile has changed its stat result.
    const bool is_open = has_writers(from, name);
    const auto old = files_.status_at(from, name);
    if (!is_open && old && old->inode == seen.inode && old->size == seen.size && old->mtime_ns == seen.mtime_ns)
        return files_.remove_file(from, name);
    LOCKSTEP_TRY(exchange());
    return make_error_code(errc::busy);
}

lockstep::result<> guarded_directory::move_to(const std::string& path, const std::optional<old_entry>& old,
                                              const directory& from, std::string_view name) {
    const auto parent = parent_of(path, use::write);
    if (!parent) return parent.error();
    const auto how = old ? lockstep::rename_mode::replace : lockstep::rename_mode::no_replace;
    const auto overwrite = [&] {
        return old && old->is_swapped ? swap_in(**parent, last_name(path), old->seen, from, name)
                                      : files_.rename(from, name, **parent, last_name(path), how);
    };
    if (old) LOCKSTEP_TRY(check_unchanged(path, old->seen));
    if (!old || old->retired_sha256.empty()) return overwrite();
    auto retired = retired_files_for(path);
    if (!retired) return retired.error();
    return retired->take_replaced(**parent, last_name(path), old->retired_sha256, overwrite);
}

/// Builds it in `.lockstep`. At its path, a user could exchange it for another directory, and become that one's owner.
lockstep::result<> guarded_directory::make_owned_directory(const std::string& path, std::uint32_t mode,
                                                           const lockstep::file_metadata& metadata) {
    LOCKSTEP_TRY(prepare_staging(path));
    if (!staging_) return make_error_code(errc::foreign_owner);
    const directory& control = staging_->control;
    LOCKSTEP_TRY(files_.make_directory(control, staged_name_, mode));
    give_owner(control, staged_name_);
    const auto inherited = files_.inherit_attributes(parent_->handle, control, staged_name_);
    auto made = inherited ? give_metadata(control, staged_name_, metadata) : inherited.error();
    if (made) made = move_to(path, std::nullopt, control, staged_name_);
    if (!made) std::ignore = files_.remove_directory(control, staged_name_);
    return made;
}

lockstep::result<> guarded_directory::make_directory(const std::string& path, const path_rights& rights) {
    const auto& [mode, metadata] = rights;
    if (rights.knows_accounts() && files_.may_set_owners()) return make_owned_directory(path, mode, metadata);
    const auto parent = parent_of(path, use::write);
    if (!parent) return parent.error();
    if ((mode & 0700) != 0700) owed().owe(path, mode);
    // The bits for the group must not apply to an inherited group or ACL, not even for a moment.
    const auto made = files_.make_directory(**parent, last_name(path), rights.knows_accounts() ? 0700 : mode | 0700);
    if (!made) {
        owed().forget(path);
        return made;
    }
    give_owner(**parent, last_name(path));
    LOCKSTEP_TRY(files_.inherit_attributes(**parent, **parent, last_name(path)));
    if ((mode & 0700) == 0700 && metadata.known() == 0) return {};
    const auto set = set_directory_rights(path, rights);
    // Without its group and ACL, the directory must not get its mode at the end.
    if (!set) owed().forget(path);
    if (set.error() == errc::rights_refused) std::ignore = files_.remove_directory(**parent, last_name(path));
    return set;
}

lockstep::result<> guarded_directory::set_directory_rights(const std::string& path, const path_rights& rights) {
    const auto& [mode, metadata] = rights;
    const auto parent = parent_of(path, use::read);
    if (!parent) return parent.error();
    const auto status = files_.status_at(**parent, last_name(path));
    if (!status) return status.error();
    const std::uint32_t set_id_bits = !metadata.acls ? status->mode & 06000 : metadata.acls->setgid ? S_ISGID : 0u;
    const std::uint32_t whole = mode | set_id_bits;
    const bool sets_owner = rights.knows_accounts() && files_.may_set_owners();  // such a process needs no permissions
    if (!sets_owner && (status->mode & 0700) != 0700) {
        owed().owe(path, status->mode);
        const auto lent = files_.set_directory_mode_at(**parent, last_name(path), status->mode | 0700);
        if (!lent) owed().forget(path);
        LOCKSTEP_TRY(lent);
    }
    const auto opened = files_.open_directory_at(**parent, last_name(path));
    if (!opened) return opened.error();
    LOCKSTEP_TRY(give_metadata(*opened, "", metadata, sets_owner ? whole : whole | 0700));
    if (sets_owner) return {};
    if (!rights.knows_accounts()) LOCKSTEP_TRY(files_.set_mode_in(*opened, *opened, whole | 0700));
    if ((mode & 0700) == 0700) owed().forget(path);
    else owed().owe(path, whole);
    return {};
}

/// The top of the file system that holds the directory `path`. A rename cannot leave it.
lockstep::result<std::string> guarded_directory::volume_of(const std::string& path) {
    std::string below = path;
    std::optional<std::uint64_t> device;
    for (std::string at = path;; at = std::string(lockstep::folder::split_last(at).first)) {
        const auto opened = files_.open_directory_at(*top_, at);
        if (!opened) return opened.error();
        const auto status = files_.status(*opened);
        if (!status) return status.error();
        if (device && *device != status->device) return below;
        if (at.empty() || status->mount == lockstep::mount_point::yes) return at;
        device = status->device;
        below = at;
    }
}

bool guarded_directory::may_stage_in(const directory& control) {
    struct ::stat found{};
    if (::faccessat(control.native_handle(), ".", W_OK, AT_EACCESS) != 0) return false;
    if (owner_ && ::fstat(control.native_handle(), &found) == 0 && found.st_uid == owner_->first) return true;
    return files_.keep_private(control, "", lockstep::others_write).has_value();
}

/// The node's `.lockstep` on the volume of `path`.
lockstep::result<guarded_directory::directory> guarded_directory::control_of(const std::string& path) {
    const auto volume = volume_of(std::string(lockstep::folder::split_last(path).first));
    if (!volume) return volume.error();
    if (staging_ && staging_->volume == *volume && staging_->was_made) return make_error_code(errc::not_found);
    auto control = files_.open_directory_at(*top_, lockstep::folder::join(*volume, lockstep::folder::reserved_name));
    if (control && !may_stage_in(*control)) return make_error_code(errc::permission_denied);
    return control;
}

lockstep::result<retired_files> guarded_directory::retired_files_for(const std::string& path) {
    using lockstep::sync::staging_name;
    auto control = control_of(path);
    if (!control) return control.error();
    const auto made = files_.make_directory(*control, staging_name, 0700);
    if (made) give_owner(*control, staging_name);
    auto opened = files_.open_directory_at(*control, staging_name);
    if (!opened) return opened.error();
    return retired_files(files_, std::move(*control), std::move(*opened));
}

lockstep::result<> guarded_directory::enter_volume(const std::string& volume) {
    if (staging_ && staging_->volume == volume) return {};
    leave_volume();
    const auto opened = files_.open_directory_at(*top_, volume);
    if (!opened) return opened.error();
    const auto made = files_.make_directory(*opened, lockstep::folder::reserved_name, 0700);
    if (made) give_owner(*opened, lockstep::folder::reserved_name);
    auto control = files_.open_directory_at(*opened, lockstep::folder::reserved_name);
    const lockstep::error_code why =
        control || made || made.error() == errc::already_exists ? control.error() : made.error();
    if (why && why != errc::permission_denied) return why;
    if (!control || !may_stage_in(*control)) return {};
    staging_ = staging{volume, std::move(*control), made.has_value()};
    const auto items = files_.list(staging_->control);
    if (!items) return items.error();
    for (const lockstep::directory_item& item : *items) {
        if (item.name.starts_with(retired_files::left_over_prefix))
            if (auto retired = retired_files_for(lockstep::folder::join(volume, lockstep::folder::reserved_name)))
                std::ignore = retired->take(staging_->control, item.name, {});
        if (!item.name.starts_with(staged_prefix)) continue;
        const auto status = files_.status_at(staging_->control, item.name);
        if (status && files_.clock_ns() - status->ctime_ns > staged_age_max_ns)
            std::ignore = files_.remove_file(staging_->control, item.name);
    }
    return {};
}

void guarded_directory::leave_volume() {
    if (!staging_) return;
    std::ignore = files_.remove_file(staging_->control, staged_name_);
    if (const auto opened = files_.open_directory_at(*top_, staging_->volume); opened && staging_->was_made)
        std::ignore = files_.remove_directory(*opened, lockstep::folder::reserved_name);
    staging_.reset();
}

lockstep::result<> guarded_directory::prepare_staging(const std::string& path) {
    LOCKSTEP_TRY(parent_of(path, use::write));
    if (!parent_->volume) {
        auto volume = volume_of(parent_->path);
        if (!volume) return volume.error();
        parent_->volume = std::move(*volume);
    }
    LOCKSTEP_TRY(enter_volume(*parent_->volume));
    if (staging_) std::ignore = files_.remove_file(staging_->control, staged_name_);
    return {};
}

lockstep::result<> guarded_directory::stage(const std::string& path, const tree_item& item) {
    LOCKSTEP_TRY(prepare_staging(path));
    staged_hash_.finish();
    staged_item_ = item;
    staged_bytes_ = 0;
    staged_target_.clear();
    staged_file_.reset();
    if (item.type == lockstep::folder::entry_type::symlink) return {};
    if (!staging_) return stage_unnamed();
    auto file = files_.open_file(staging_->control, staged_name_, lockstep::open_mode::create_new, 0600);
    if (!file) return file.error();
    staged_file_ = std::move(*file);
    return {};
}

/// The file inherits the group and the ACL of its directory. The mode of its creation limits the mask of that ACL.
lockstep::result<> guarded_directory::stage_unnamed() {
    const ::mode_t mode = staged_item_.mode | ((staged_item_.mode & S_IRWXG) != 0 ? 0660u : 0600u);
    lockstep::os::descriptor file(::openat(parent_->handle.native_handle(), ".", O_TMPFILE | O_RDWR | O_CLOEXEC, mode));
    if (!file) return lockstep::os::file_error(errno);
    staged_file_ = lockstep::os::posix_file_system::adopt_file(std::move(file));
    return {};
}

lockstep::result<> guarded_directory::name_staged(const directory& parent, std::string_view name) {
    if (!staged_file_) return files_.make_symlink(parent, name, staged_target_);
    const std::string source = lockstep::os::detail::path_through_proc(staged_file_->native_handle());
    if (::linkat(AT_FDCWD, source.c_str(), parent.native_handle(), std::string(name).c_str(), AT_SYMLINK_FOLLOW) != 0)
        return lockstep::os::file_error(errno);
    staged_file_.reset();
    return {};
}

/// Gives the unnamed file those parts of the replaced one that `rights` do not know. It goes to this user.
lockstep::result<> guarded_directory::keep_attributes(const directory& parent, std::string_view name,
                                                      const path_rights& rights) {
    auto replaced = files_.open_entry(parent, name);
    if (!replaced) return replaced.error();
    const auto parts = rights.knows_accounts() ? lockstep::xattrs_part : lockstep::all_metadata_parts;
    auto kept = lockstep::sync::detail::read_rights(files_, *replaced, parts);
    if (!kept) return kept.error();
    if (rights.knows_accounts()) return give_metadata(*staged_file_, kept->metadata);
    kept->metadata.owner->user = {::geteuid()};
    const auto given = give_metadata(*staged_file_, kept->metadata, kept->mode & 0777);
    if (!given) return given.error() == errc::rights_refused ? make_error_code(errc::owner_not_kept) : given.error();
    return files_.set_mode_in(parent, *staged_file_, staged_item_.mode);
}

/// Saves as an editor does, under a temporary name beside the file. Others can open it there, so it has its rights.
lockstep::result<> guarded_directory::replace_with_unnamed(const directory& parent, const std::string& path,
                                                           const old_entry& old) {
    const std::string beside = "." + staged_name_;
    LOCKSTEP_TRY(name_staged(parent, beside));
    const auto placed = rename(beside, path, old);
    if (!placed) std::ignore = files_.remove_file(parent, beside);
    return placed;
}

lockstep::result<> guarded_directory::append(std::string_view bytes) {
    if (bytes.size() > staged_item_.size - staged_bytes_) return make_error_code(errc::corrupt);
    staged_hash_.update(lockstep::as_bytes(bytes));
    if (!staged_file_) staged_target_ += bytes;
    while (!bytes.empty()) {
        const auto block = lockstep::as_bytes(bytes.substr(0, hole_bytes - staged_bytes_ % hole_bytes));
        const bool is_last = staged_bytes_ + block.size() == staged_item_.size;  // it gives the file its size
        if (staged_file_ && (is_last || !lockstep::is_zero(block)))
            LOCKSTEP_TRY(files_.write_at(*staged_file_, staged_bytes_, block));
        staged_bytes_ += block.size();
        bytes.remove_prefix(block.size());
    }
    return {};
}

lockstep::result<> guarded_directory::append_all_of(const open_file& source) {
    lockstep::byte_buffer piece(hash_step_bytes);
    while (staged_bytes_ < staged_item_.size) {
        const auto count = files_.read_at(source, staged_bytes_, piece);
        if (!count) return count.error();
        if (*count == 0) return make_error_code(errc::truncated);
        LOCKSTEP_TRY(append(lockstep::as_text(lockstep::byte_view(piece).first(*count))));
    }
    return {};
}

lockstep::result<> guarded_directory::seal() {
    if (staged_hash_.finish().to_string() != staged_item_.sha256) return make_error_code(errc::corrupt);
    if (!staged_file_) return staging_ ? name_staged(staging_->control, staged_name_) : lockstep::result<>();
    LOCKSTEP_TRY(files_.set_mode_in(parent_->handle, *staged_file_, staged_item_.mode));
    LOCKSTEP_TRY(files_.set_mtime(*staged_file_, staged_item_.mtime_ns));
    if (staging_) staged_file_.reset();
    return {};
}

lockstep::result<> guarded_directory::install(const std::string& path, const std::optional<old_entry>& old,
                                              const path_rights& rights) {
    const auto parent = parent_of(path, use::write);
    if (!parent) return parent.error();
    // Another user could put any file under the temporary name, and root would move that one into place.
    if (!staging_ && old && ::geteuid() == 0) return make_error_code(errc::foreign_owner);
    if (staged_file_ && old) LOCKSTEP_TRY(keep_attributes(**parent, last_name(path), rights));
    if (staged_file_) LOCKSTEP_TRY(give_metadata(*staged_file_, rights.metadata, rights.mode));
    if (!staging_) return old ? replace_with_unnamed(**parent, path, *old) : name_staged(**parent, last_name(path));
    const directory& control = staging_->control;
    if (old) {
        LOCKSTEP_TRY(files_.copy_attributes(**parent, last_name(path), control, staged_name_));
    } else {
        give_owner(control, staged_name_);
        LOCKSTEP_TRY(files_.inherit_attributes(**parent, control, staged_name_));
    }
    LOCKSTEP_TRY(give_metadata(control, staged_name_, rights.metadata, rights.mode));
    return move_to(path, old, control, staged_name_);
}

void guarded_directory::finish(const owed_modes::failure_handler& failed) {
    leave_volume();
    if (owed_) owed_->settle(failed);
    parent_.reset();
}

}  // namespace program
