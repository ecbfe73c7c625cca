// The real rights of paths that `lockstep restore` is about to write with stand-ins (missing_accounts.hpp). The disk
// cannot tell which accounts those stand for, so the program says it first. Does no I/O.
#pragma once

#include <lockstep/folder/mirror/local/scan_types.hpp>

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::sync::detail {

class announced_rights {
public:
    /// Returns false for a directory that has the rights for the disk already, since no scan would report it. Beyond the
    /// limit, another path loses its announcement, and is sent as it is on the disk.
    bool add(const std::string& path, rights_announcement rights, const local_tree& local) {
        const known_record old = local.find_path(path);
        if (old && old->disk.type == file_type::directory && is_as_announced(old->disk, *old->seen, rights))
            return false;
        if (by_path_.size() == rights_announcement::waiting_max) by_path_.erase(by_path_.begin());
        by_path_.insert_or_assign(path, std::move(rights));
        return true;
    }
    void forget(const std::string& path) { by_path_.erase(path); }

    /// `found` as the cluster must see it, if it has exactly the rights that were announced for the disk.
    std::optional<finding> applied_to(const finding& found, const local_tree& local) const {
        using enum finding::kind;
        const auto at = by_path_.find(found.path);
        const bool is_edit = found.what == appeared || found.what == changed || found.what == refreshed;
        if (at == by_path_.end() || !is_edit || found.metadata.fit) return std::nullopt;
        const rights_announcement& rights = at->second;
        if (!is_as_announced(found.disk, *found.metadata.seen, rights)) return std::nullopt;
        // A restore makes each file anew. The one that it has not replaced yet may have a secret.
        const known_record old = local.find_path(found.path);
        if (old && found.disk.type != file_type::directory && same_inode(old->disk, found.disk)) return std::nullopt;

        finding real = found;
        const std::uint32_t closed_bits = rights.mode & ~found.disk.mode & 077;
        real.metadata.fit = shared_fit({lacking_in(*found.metadata.named, rights.real), closed_bits});
        if (!real.metadata.fit) return std::nullopt;
        real.metadata.restores = rights.real.known() & found.metadata.seen->known();
        real.metadata.named = found.metadata.named->with(real.metadata.restores, rights.real);
        real.metadata.mode = found.mode() | closed_bits;
        real.metadata.needs_fit = true;
        return real;
    }

private:
    static bool is_as_announced(const file_status& disk, const file_metadata& seen, const rights_announcement& rights) {
        const bool has_mode = disk.type == file_type::symlink || (disk.mode & 0777) == rights.disk_mode;
        return has_mode && seen.owner && seen.differences(rights.on_disk) == 0;
    }

    static missing_accounts lacking_in(const file_metadata& named, const file_metadata& real) {
        missing_accounts missing;
        for_each_account(real, [&](account_kind kind, const system_account& who) { missing.insert({kind, who}); });
        for_each_account(named, [&](account_kind kind, const system_account& who) {
            std::erase_if(missing, [&](const missing_account& m) {
                return m.kind == kind && folder::is_same_account(m.who, who);
            });
        });
        return missing;
    }

    std::map<std::string, rights_announcement> by_path_;
};

}  // namespace lockstep::sync::detail
