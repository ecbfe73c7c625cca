// Decides which mode the cluster gets for a path that a scan visits. Blocking: a part of the scanner.
//
// That is the mode on the disk, with two exceptions. What a disk cannot store is never an edit (stored_modes.hpp), and
// a group or ACL that does not travel narrows the mode (local_accounts.hpp).
#pragma once

#include <lockstep/folder/mirror/local/local_accounts.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/local/stored_modes.hpp>
#include <lockstep/folder/mirror/scan/scan_handles.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::sync::detail {

/// For one scan. Lifetime: the arguments must outlive this object.
template <file_system FileSystem>
class mode_reader {
public:
    using directory = typename FileSystem::directory;

    mode_reader(FileSystem& fs, scan_handles<FileSystem>& handles, const scan_request& request)
        : fs_(fs), handles_(handles), request_(request) {}

    /// Call before `found` is compared with `known`, the record of its path.
    result<> presume(directory& parent, finding& found, const known_record& known) {
        if (found.disk.type == file_type::symlink) return {};
        const bool is_known = known && known->type == entry_type_of(found.disk.type);
        const auto is_stored = has_stored_mode(parent, found);
        if (!is_stored) return is_stored.error();
        if (!*is_stored) found.unstored_mode = is_known ? known->mode : mode_of_new(found);
        else if (is_known) found.local_bits = known->local_bits & found.disk.mode;
        return {};
    }

    /// Call for the finding that the comparison has made. Fails with `would_block` if the path has changed meanwhile.
    result<> complete(directory& parent, finding& found) {
        if (!describes_rights(found) || found.disk.type == file_type::symlink) return {};
        known_record known = request_.local.find(found.entry);
        if (known && known->type != entry_type_of(found.disk.type)) known.reset();
        const std::uint32_t presumed = found.mode();
        if (found.unstored_mode) {
            if (known) found.unstored_mode = known->mode;
        } else if (known && has_known_rights(found, *known) && !takes_accounts_along(found, *known)) {
            found.local_bits = known->local_bits;
        } else {
            const auto bits = find_local_bits(parent, found);
            if (!bits) return bits.error();
            found.local_bits = *bits | (known && has_known_rights(found, *known) ? known->local_bits : 0u);
        }
        const bool was_compared = found.what == finding::kind::changed || found.what == finding::kind::refreshed;
        if (known && was_compared && !found.content_changed && found.mode() != presumed)
            compare_with(found, *known, /*content_changed=*/false);
        return {};
    }

    /// Whether each volume that was probed stores modes, by the path of its top.
    std::map<std::string, bool> take_probed() { return std::move(probed_); }

private:
    /// Only a user's change of the rights is judged. So an upgrade changes no mode, and neither does a node that has
    /// just been given a wider mode for a path with a chosen group.
    bool has_known_rights(const finding& found, const local_record& known) const {
        if (found.disk.mode != known.disk.mode || (found.metadata.offers & ~xattrs_part) != 0) return false;
        if (known.disk.accounts.is_known()) return found.disk.accounts == known.disk.accounts;
        return request_.first_pass || found.disk.type == file_type::directory || same_state(known.disk, found.disk);
    }

    /// Whether a path has moved to another directory with a group or ACL that it may have inherited from the old one. It
    /// may have left the only directory that kept other nodes' groups out.
    bool takes_accounts_along(const finding& found, const local_record& known) const {
        if constexpr (stores_metadata<FileSystem>) {
            if (found.what != finding::kind::moved || !found.disk.accounts.is_known()) return false;
            if (request_.local.resolve(split_path(found.path).parent) == known.where.parent) return false;
            return found.disk.accounts.has_acl() ||
                   system_account{found.disk.accounts.group} != fs_.own_accounts().group;
        } else {
            return false;
        }
    }

    result<std::uint32_t> find_local_bits([[maybe_unused]] directory& parent, const finding& found) {
        const file_status& disk = found.disk;
        const bool travels = request_.rights.metadata.has_owners();
        const bool is_alike_for_all = !disk.accounts.has_acl() && (disk.mode >> 3 & 7) == (disk.mode & 7);
        if (!disk.accounts.is_known() || travels || request_.is_reader || is_alike_for_all) return 0u;
        if constexpr (stores_metadata<FileSystem>) {
            const split_path at(found.path);
            const auto own = accounts_of(parent, at.name, disk);
            const error_code why = own ? read_usual(parent, at.parent).error() : own.error();
            if (why == errc::permission_denied) return disk.mode & 077;
            if (why) return why;
            return local_bits_of(disk.mode, *own, usual_->second);
        } else {
            return 0u;
        }
    }

    result<file_metadata> accounts_of(directory& parent, const std::string& name, const file_status& disk)
        requires stores_metadata<FileSystem>
    {
        if (!disk.accounts.has_acl()) return file_metadata{file_owner{{}, {disk.accounts.group}}, file_acls()};
        auto file = fs_.open_entry(parent, name);
        if (!file) return file.error() == errc::not_found ? make_error_code(errc::would_block) : file.error();
        auto value = fs_.read_metadata(*file, owner_part | acls_part);
        const auto now = fs_.status(*file);
        if (!now) return now.error();
        const bool is_as_found = same_inode(*now, disk) && now->mode == disk.mode && now->accounts == disk.accounts;
        if (!is_as_found) return make_error_code(errc::would_block);
        return value;
    }

    result<> read_usual(directory& parent, const std::string& path)
        requires stores_metadata<FileSystem>
    {
        if (usual_ && usual_->first == path) return {};
        auto opened = fs_.open_entry(parent, "");
        if (!opened) return opened.error();
        const auto above = fs_.read_metadata(*opened, owner_part | acls_part);
        if (!above) return above.error();
        usual_.emplace(path, usual_accounts::in(*above, fs_.own_accounts()));
        return {};
    }

    /// A fixed mode, such as 0777, is nobody's choice.
    std::uint32_t mode_of_new(const finding& found) const {
        const auto id = request_.committed.resolve(found.path);
        const folder::entry* const there = id ? request_.committed.find(*id) : nullptr;
        if (there && there->type == entry_type_of(found.disk.type)) return there->mode;
        return found.disk.mode & (found.disk.type == file_type::directory ? 0755u : 0644u);
    }

    result<bool> has_stored_mode([[maybe_unused]] directory& parent, [[maybe_unused]] const finding& found) {
        if constexpr (tells_modeless<FileSystem>) {
            if (const auto at = by_device_.find(found.disk.device); at != by_device_.end()) return at->second;
            const bool is_mount = found.disk.mount == mount_point::yes;
            if (is_mount && found.disk.type != file_type::directory) return true;
            const result<bool> stores = is_mount || fs_.may_lack_modes(parent)
                                            ? probe(is_mount ? found.path : split_path(found.path).parent)
                                            : result<bool>(true);
            if (lockstep::detail::is_transient(stores.error())) return stores;
            // The node cannot write to a volume that it cannot probe, so its records have only modes that it has seen.
            return by_device_[found.disk.device] = !stores || *stores;
        } else {
            return true;
        }
    }

    /// Probes the volume that holds the directory `path`. The local tree may not know that volume yet.
    result<bool> probe(std::string path)
        requires tells_modeless<FileSystem>
    {
        const auto failed = [](error_code why) { return result<bool>(boost::system::in_place_error, why); };
        for (; !path.empty(); path = split_path(path).parent) {
            const auto opened = handles_.open(path);
            const auto status = opened ? fs_.status(**opened) : result<file_status>(opened.error());
            if (!status) return failed(status.error());
            if (!fs_.may_lack_modes(**opened)) return true;
            if (status->mount == mount_point::yes) break;
        }
        auto root = open_root(fs_, request_.root);
        if (!root) return failed(root.error());
        const result<bool> stores = stores_modes(fs_, *root, path);
        if (stores) probed_[path] = *stores;
        return stores;
    }

    FileSystem& fs_;
    scan_handles<FileSystem>& handles_;
    const scan_request& request_;
    std::map<std::uint64_t, bool> by_device_;
    std::map<std::string, bool> probed_;
    std::optional<std::pair<std::string, usual_accounts>> usual_;  ///< of the last directory, with its path
};

}  // namespace lockstep::sync::detail
