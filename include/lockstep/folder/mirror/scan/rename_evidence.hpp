// Decides whether a known file or directory that the scanner finds at another path was renamed. A new hard link is not
// a rename. Another spelling that the file system treats as the same name, such as `A` for `a`, is not one either.
// Blocking: a part of the scanner.
#pragma once

#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/scan/scan_handles.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

namespace lockstep::sync {

/// The id of the parent directory of `path`, or root_entry if the local tree lacks that directory.
inline entry_id parent_entry(const local_tree& local, const std::string& path) {
    return local.resolve(split_path(path).parent).value_or(root_entry);
}

template <file_system FileSystem>
class rename_evidence {
public:
    /// Lifetime: all arguments must outlive this object.
    rename_evidence(FileSystem& fs, scan_handles<FileSystem>& handles, const local_tree& local)
        : fs_(fs), handles_(handles), local_(local) {}

    /// Whether `known`, whose inode was found at a new path, is no longer at its old path.
    bool has_left(const local_record& known, const finding& found) {
        return !is_at_old_path(known) || spelling_of(found, known) == spelling::old_is_gone;
    }

    /// Whether the entry `known` stays at its old path, although its inode was found at a new one. If the inode is at
    /// both paths, the new name is a hard link. If a different file is at the old path, that file is an edit of
    /// `known`: many editors save with `mv f f~` and then write a new `f`. Directories and links are matched by inode
    /// only.
    bool is_at_old_path(const local_record& known) {
        const auto path = local_.path_of(known.id);
        if (!path) return false;
        auto parent = handles_.open_parent(*path);
        if (!parent) return false;
        auto status = handles_.checked(fs_.status_at(*parent, known.where.name));
        if (!status) return false;
        const bool is_file = known.type == folder::entry_type::file && status->type == file_type::regular;
        return is_file || same_inode(*status, known.disk);
    }

    /// Whether `found.path` reaches `known` only through another spelling, such as `A` when the directory lists `a`.
    bool is_other_spelling(const finding& found, const local_record& known) {
        return spelling_of(found, known) == spelling::new_is_unlisted;
    }

    /// The name under which the directory lists the file that was found as `name`. The two may differ if the file
    /// system ignores case.
    std::string listed_name(typename FileSystem::directory& parent, const std::string& parent_path,
                            const std::string& name, const file_status& found) {
        if (!with_defaults(fs_).ignores_case(parent, name)) return name;
        // The listing is cached. Otherwise a directory with many new files would be listed once for each.
        if (listed_path_ != parent_path || !listed_.contains(name)) {
            const auto items = fs_.list(parent);
            if (!items) return name;
            listed_.clear();
            for (const directory_item& item : *items) listed_.emplace(item.name, item.inode);
            listed_path_ = parent_path;
        }
        if (listed_.contains(name)) return name;
        const auto is_same = [&](const auto& item) {
            return item.second == found.inode && may_be_one_name(item.first, name);
        };
        if (const auto at = std::ranges::find_if(listed_, is_same); at != listed_.end()) return at->first;
        return name;
    }

private:
    enum class spelling : std::uint8_t {
        different,        ///< two different names
        new_is_unlisted,  ///< the same name, and the directory lists the old spelling
        old_is_gone,      ///< the same name, and the directory lists the new spelling
    };
    spelling spelling_of(const finding& found, const local_record& known) {
        const split_path at(found.path);
        const bool is_hard_link = found.disk.links > 1 && found.disk.type != file_type::directory;
        if (is_hard_link || known.where.parent != parent_entry(local_, found.path) ||
            !may_be_one_name(known.where.name, at.name))
            return spelling::different;
        auto parent = handles_.open_parent(found.path);
        const auto by_old_name =
            parent ? fs_.status_at(*parent, known.where.name) : result<file_status>(parent.error());
        if (!by_old_name || !same_inode(*by_old_name, found.disk)) return spelling::different;
        if (!lists_name(fs_, *parent, at.name)) return spelling::new_is_unlisted;
        return lists_name(fs_, *parent, known.where.name) ? spelling::different : spelling::old_is_gone;
    }

    FileSystem& fs_;
    scan_handles<FileSystem>& handles_;
    const local_tree& local_;
    std::string listed_path_;
    std::map<std::string, std::uint64_t> listed_;  ///< the inode of each name in the directory at listed_path_
};

}  // namespace lockstep::sync
