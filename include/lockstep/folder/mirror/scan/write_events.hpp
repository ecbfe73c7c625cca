// Remembers the files for which the watcher has reported a write, until a scan has read them. For an edit that keeps
// size and mtime, this is the only sign that tells it from damage. Does no I/O.
//
// Events name paths, and a file may be renamed before or after the write. So a mark follows each rename, and passes to
// the file's local record as soon as that is known.
#pragma once

#include <lockstep/concepts/watcher.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/scan/rename_evidence.hpp>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync::detail {

class write_events {
public:
    /// Lifetime: `local` must outlive this object.
    explicit write_events(const local_tree& local) : local_(local) {}

    /// The number of calls of hinted(). A scan that begins now sees the writes that these have reported.
    std::uint64_t count() const noexcept { return count_; }

    /// Returns further paths to scan: those at which the written files may be by now.
    std::vector<std::string> hinted(const std::vector<hint>& hints) {
        ++count_;
        std::vector<std::string> elsewhere;
        for (const hint& h : hints) note_directory_moves(h);
        for (const hint& h : hints) {
            if (!h.written && !h.closed_write) continue;
            const mark fresh{count_, h.written};
            add(h.path, fresh);
            for (std::string& path : present_paths_of(h.path)) {
                add(path, fresh);
                elsewhere.push_back(std::move(path));
            }
        }
        // Hints are merged by path, which can change the order of two renames.
        for (int round = 0; round < 2; ++round)
            for (const hint& h : hints)
                for (const std::string& from : h.came_from) follow(from, h.path);
        return elsewhere;
    }

    /// Call for each finding of a scan, before any is passed on. Its mark goes to all records of its inode.
    void found(const finding& found) {
        const auto at = by_path_.find(found.path);
        if (at == by_path_.end()) return;
        if (found.what == finding::kind::vanished) return forget(by_path_, found.path, found.events_before);
        if (found.disk.type != file_type::regular) return;
        const known_record file = local_.find_inode(found.disk, parent_entry(local_, found.path));
        if (!file) return;
        add(file->id, at->second);
        for (const std::string& other : local_.other_paths_of(*file))
            if (const auto id = local_.resolve(other)) add(*id, at->second);
    }

    /// Whether an event shows a write since `known` was read. `known` is a record of the inode of `found`.
    bool shows_write(const finding& found, const local_record& known) const {
        // Programs also close files that they have not written. A write through a mapping has no event, but a ctime.
        const auto shows = [&](const auto& marks, const auto& key) {
            const auto at = marks.find(key);
            return at != marks.end() && (at->second.is_write || found.disk.ctime_ns != known.disk.ctime_ns);
        };
        const auto shows_at = [&](const std::string& path) { return shows(by_path_, path); };
        if (shows(by_entry_, known.id) || shows_at(found.path)) return true;
        return may_have_more_names(found.disk) && std::ranges::any_of(local_.other_paths_of(known), shows_at);
    }

    /// Call when the record of `path` has the bytes that a scan has seen. `events_before` was count() when it began.
    void was_read(const std::string& path, std::uint64_t events_before) {
        forget(by_path_, path, events_before);
        if (const auto id = by_entry_.empty() ? std::nullopt : local_.resolve(path))
            forget(by_entry_, *id, events_before);
    }

    /// Call when a scan has reached `target`. It has found the files there as they are known, except those in `told`.
    void scanned(const scan_target& target, const std::set<std::string>& told, std::uint64_t events_before) {
        if (told.contains(target.path)) return;
        if (!target.inside) return was_read(target.path, events_before);
        for (const auto& [path, last] : marks_below(target.path))
            if (split_path(path).parent == target.path && !told.contains(path)) was_read(path, events_before);
    }

    /// Call when no scan is due. The paths that are left were in directories that are gone.
    void scans_ended() {
        by_path_.clear();
        directory_moves_.clear();
    }

private:
    /// A write to a further path counts only if the local tree has that path.
    static constexpr std::size_t paths_max = 65'536;
    static constexpr std::size_t directory_moves_max = 64;
    static constexpr std::size_t purged_from = 1024;

    struct mark {
        std::uint64_t number = 0;  ///< count() after the last event
        bool is_write = false;     ///< and not only the close of a file that was open for writing

        void merge(const mark& other) noexcept {
            number = std::max(number, other.number);
            is_write = is_write || other.is_write;
        }
    };
    using path_marks = std::vector<std::pair<std::string, mark>>;

    void add(const std::string& path, mark fresh) {
        if (by_path_.size() < paths_max || by_path_.contains(path)) by_path_[path].merge(fresh);
        if (const auto id = local_.resolve(path)) add(*id, fresh);
    }
    void add(entry_id file, mark fresh) {
        if (by_entry_.size() >= purge_at_) {
            std::erase_if(by_entry_, [this](const auto& marked) { return !local_.contains(marked.first); });
            purge_at_ = purged_from + 2 * by_entry_.size();
        }
        by_entry_[file].merge(fresh);
    }

    template <class Key>
    static void forget(std::map<Key, mark>& marks, const Key& key, std::uint64_t events_before) {
        const auto at = marks.find(key);
        if (at != marks.end() && at->second.number <= events_before) marks.erase(at);
    }

    path_marks marks_at(const std::string& path) const {
        const auto at = by_path_.find(path);
        return at == by_path_.end() ? path_marks() : path_marks(at, std::next(at));
    }
    path_marks marks_below(const std::string& directory) const {
        if (directory.empty()) return {by_path_.begin(), by_path_.end()};
        return {by_path_.lower_bound(directory + '/'), by_path_.lower_bound(directory + static_cast<char>('/' + 1))};
    }

    void follow(const std::string& from, const std::string& to) {
        for (const path_marks& marks : {marks_at(from), marks_below(from)})
            for (const auto& [path, last] : marks) add(to + path.substr(from.size()), {count_, last.is_write});
    }

    void note_directory_moves(const hint& h) {
        const auto is_directory = [this](const std::string& path) {
            const known_record known = local_.find_path(path);
            return known && known->type == folder::entry_type::directory;
        };
        for (const std::string& from : h.came_from) {
            if (!is_directory(from) && !is_directory(h.path)) continue;
            if (directory_moves_.size() == directory_moves_max) directory_moves_.pop_front();
            directory_moves_.emplace_back(from, h.path);
        }
    }

    /// The watcher reports the files of a moved directory under their old paths, until a scan has listed it again.
    std::vector<std::string> present_paths_of(std::string path) const {
        std::vector<std::string> paths;
        for (const auto& [from, to] : directory_moves_) {
            if (path == from || !lies_in(path, from)) continue;
            path.replace(0, from.size(), to);
            paths.push_back(path);
        }
        return paths;
    }

    const local_tree& local_;
    std::uint64_t count_ = 0;
    std::map<std::string, mark> by_path_;
    std::map<entry_id, mark> by_entry_;
    std::size_t purge_at_ = purged_from;  ///< `by_entry_` loses the files that are gone when it has this size
    std::deque<std::pair<std::string, std::string>> directory_moves_;  ///< old and new path, in order
};

}  // namespace lockstep::sync::detail
