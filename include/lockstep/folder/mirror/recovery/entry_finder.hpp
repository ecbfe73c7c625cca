// Finds entries on the disk by their inodes. A recorded path proves nothing during recovery: the last run, a user or a
// power failure may have renamed any directory on it. Blocking.
#pragma once

#include <lockstep/folder/mirror/recovery/disk.hpp>

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync::detail {

struct sighting {
    std::string path;
    file_status disk;
};

template <file_system FileSystem>
class entry_finder {
public:
    explicit entry_finder(recovering_disk<FileSystem>& disk) : disk_(disk) {}

    /// Announces a state that an entry may have. Call before the first lookup.
    void expect(const local_record& state) {
        if (state.type == folder::entry_type::directory) directories_[state.id].push_back(state);
        else wanted_.insert(state.disk.inode);
    }

    /// The present path of a name in a directory. Empty if that directory is gone.
    std::optional<std::string> path_of(const folder::placement& where) {
        const auto parent = path_of_directory(where.parent);
        return parent ? std::optional(folder::join(*parent, where.name)) : std::nullopt;
    }

    /// Has the directory of a name fsynced. If a user has removed that directory, its removal must become durable instead.
    void sync_parent(const folder::placement& where) {
        const auto parent = path_of_directory(where.parent);
        disk_.unsynced.insert(parent ? *parent : recorded_.last_path_of(where.parent).value_or(""));
    }

    /// The file or directory that has the record's name, whatever its inode.
    std::optional<sighting> occupant(const local_record& record) {
        if (!record.parked) return look_at(path_of(record.where));
        for (const auto& [volume, staging] : disk_.volumes)
            if (auto found = look_at(folder::join(staging_of(volume), parked_name(record.id)))) return found;
        return std::nullopt;
    }
    /// The record's inode, if it has the record's name.
    std::optional<sighting> in_place(const local_record& record) {
        auto found = occupant(record);
        return found && same_inode(found->disk, record.disk) ? found : std::nullopt;
    }
    /// Whether the record's inode has lost the record's name. False if the node lacks the right to look.
    bool has_left(const local_record& record) {
        if (in_place(record)) return false;
        const auto path = disk_.out.state.synced.path_of(record.id);
        if (!path) return true;
        auto parent = disk_.open(split_path(*path).parent);
        const error_code why =
            parent ? conclusive(disk_.fs.status_at(*parent, record.where.name)).error() : parent.error();
        return why != errc::permission_denied;
    }
    /// The record's inode under any name.
    std::optional<sighting> find(const local_record& record) {
        auto found = in_place(record);
        return found ? found : search(record);
    }

    /// Finds a directory or an expected file that was last known at `former`, or in that directory. Complexity: the first
    /// call lists all directories.
    std::optional<sighting> search(const file_status& inode, const std::optional<std::string>& former) {
        if (!std::exchange(has_walked_, true)) walk();
        for (auto [at, end] = paths_.equal_range(inode.inode); at != end; ++at) {
            auto found = look_at(at->second);
            if (!found || !same_inode(found->disk, inode)) continue;
            if (former && is_on_other_volume(found->path, *former)) continue;
            // Without a birth time, a new file may have reused the inode number.
            if (inode.birth_ns != 0 || same_thing_but_ctime(found->disk, inode)) return found;
        }
        return std::nullopt;
    }
    std::optional<sighting> search(const local_record& record) {
        return search(record.disk, recorded_.last_path_of(record.where.parent));
    }

    static bool is_in_staging(const std::string& path) {
        return ("/" + path).find("/" + staging_of({}) + "/") != std::string::npos;
    }

private:
    static std::string staging_of(const std::string& volume) {
        return folder::join(folder::join(volume, control_directory), staging_name);
    }

    /// No inode leaves its volume, but two volumes may have inodes with the same number and birth time. A volume that is
    /// not at its recorded path may be anywhere.
    bool is_on_other_volume(const std::string& path, const std::string& former) const {
        return !disk_.is_away(former) && open_volume_of(path) != open_volume_of(former);
    }
    std::string open_volume_of(const std::string& path) const {
        std::string innermost;
        for (const auto& [top, staging] : disk_.volumes)
            if (top.size() > innermost.size() && lies_in(path, top)) innermost = top;
        return innermost;
    }

    std::optional<sighting> look_at(const std::optional<std::string>& path) {
        const auto now = path ? disk_.status_of(*path) : std::nullopt;
        return now ? std::optional(sighting{*path, *now}) : std::nullopt;
    }

    std::optional<std::string> path_of_directory(entry_id id) {
        if (id == root_entry) return std::string();
        // The empty value also ends a cycle among the states of several directories.
        const auto [known, is_new] = located_.try_emplace(id);
        if (is_new)
            if (auto found = find_directory(id)) known->second = std::move(found->path);
        return known->second;
    }

    std::optional<sighting> find_directory(entry_id id) {
        std::vector<local_record> states = directories_[id];
        if (const known_record record = recorded_.find(id)) states.push_back(*record);
        for (const local_record& state : states)
            if (auto found = in_place(state)) return found;
        for (const local_record& state : states)
            if (auto found = search(state)) return found;
        // After `rm -r d; mkdir d`, the directory keeps its id.
        for (const local_record& state : states)
            if (auto found = occupant(state); found && !recorded_.find_inode(found->disk, state.where.parent))
                return found;
        return std::nullopt;
    }

    void walk() {
        std::vector<std::string> todo{""};
        for (const auto& [volume, staging] : disk_.volumes) todo.push_back(staging_of(volume));
        while (!todo.empty()) {
            const std::string path = std::move(todo.back());
            todo.pop_back();
            list(path, todo);
        }
    }

    /// Notes the inodes in one directory, and adds its subdirectories to `todo`. Leaves unknown mounts alone.
    void list(const std::string& path, std::vector<std::string>& todo) {
        auto here = disk_.open(path);
        if (!here) return;
        const auto items = conclusive(disk_.fs.list(*here));
        if (!items) return;
        for (const directory_item& item : *items) {
            if (item.type != file_type::directory && !wanted_.contains(item.inode)) continue;
            const auto now = conclusive(disk_.fs.status_at(*here, item.name));
            std::string below = folder::join(path, item.name);
            if (!now || item.name == control_directory || !folder::is_within_limits(below)) continue;
            paths_.emplace(now->inode, below);
            const bool is_foreign = now->mount == mount_point::yes && !is_known_mount(*now);
            if (now->type == file_type::directory && !is_foreign) todo.push_back(std::move(below));
        }
    }

    bool is_known_mount(const file_status& top) const {
        for (const auto& [id, states] : directories_)
            for (const local_record& state : states)
                if (state.disk.mount == mount_point::yes && same_inode(state.disk, top)) return true;
        return recorded_.find_inode(top).has_value();
    }

    recovering_disk<FileSystem>& disk_;
    const local_tree recorded_ = disk_.out.state.synced;
    std::map<entry_id, std::vector<local_record>> directories_;  ///< their expected states
    std::set<std::uint64_t> wanted_;                             ///< inode numbers of the expected files
    std::map<entry_id, std::optional<std::string>> located_;
    std::multimap<std::uint64_t, std::string> paths_;  ///< by inode number
    bool has_walked_ = false;
};

}  // namespace lockstep::sync::detail
