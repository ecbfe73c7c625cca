// Finds writes through a memory mapping that change no timestamp. Their only trace is the close of the file. So where
// timestamps can miss a write, a close ends the trust in them, and the file is read. Does no I/O.
#pragma once

#include <lockstep/concepts/watcher.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/local/volumes.hpp>
#include <lockstep/folder/mirror/scan/scan_queue.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync::detail {

/// Each `generation` is that of the barriers which must wait for the read.
class unstamped_writes {
public:
    unstamped_writes(edit_tracker& tracker, scan_queue& scans) : tracker_(tracker), scans_(scans) {}

    /// Takes scan_result::volumes. Nobody has watched a volume before its first listing.
    void listed(const std::map<std::string, mapped_writes>& volumes, std::uint64_t generation) {
        if (volumes.empty()) return;
        std::erase_if(volumes_, [this](const auto& volume) { return volume_of(local_, volume.first) != volume.first; });
        for (const auto& [top, writes] : volumes) {
            const mapped_writes before = std::exchange(volumes_[top], writes);
            if (writes == mapped_writes::unstamped && writes != before) closes_missed(generation);
        }
    }

    /// Call when a program has closed a file that it had open for writing.
    void closed(const std::string& path, std::uint64_t generation) {
        const known_record known = local_.find_path(path);
        // Even on a disk, only the first write to a page is stamped. The last read may have come after that write.
        if (writes_at(path) == mapped_writes::stamped && !(known && known->maybe_open)) return;
        if (closes_.size() == closes_max) return closes_missed(generation);
        closes_.try_emplace(path, close{known ? known->id : root_entry, generation});
    }
    /// Call with each batch of hints. If this node moves a file just after its close, the hint names a path that the
    /// local tree no longer has. So such a close follows the renames. A reported write needs no help: it has a stamp.
    void follow_renames(const std::vector<hint>& hints, std::uint64_t generation) {
        std::vector<std::pair<std::string, std::string>> renames;
        for (const hint& h : hints)
            for (const std::string& from : h.came_from) renames.emplace_back(from, h.path);
        if (renames.empty()) return;
        for (const hint& h : hints) {
            if (!h.closed_write || h.written || writes_at(h.path) == mapped_writes::stamped) continue;
            std::string path = h.path;
            for (const auto& [from, to] : renames) {
                if (!lies_in(path, from) || local_.find_path(path)) continue;
                path.replace(0, from.size(), to);
                if (local_.find_path(path)) closed(path, generation);
            }
        }
    }
    /// Call if events were lost. All files in memory are read again.
    void closes_missed(std::uint64_t generation) { missed_in_ = std::min(missed_in_.value_or(generation), generation); }

    /// Whether a mapping, and not damage, is the likely cause if the file differs despite equal timestamps.
    bool explains(const std::string& path, bool has_writer = false) const {
        const mapped_writes writes = writes_at(path);
        return writes == mapped_writes::unstamped || (has_writer && writes == mapped_writes::unknown) ||
               closes_.contains(path);
    }

    /// Queues the reads. Call between two pieces of disk work. A close waits while `is_read(path)`, since that read may
    /// have passed the written bytes.
    template <class F>
    void turn(F is_read) {
        if (const auto generation = std::exchange(missed_in_, {})) read_all_in_memory(*generation);
        for (auto& [path, last] : std::exchange(closes_, {})) {
            if (is_read(path) || tracker_.is_arriving(path)) {
                closes_.emplace(path, last);
                continue;
            }
            read_all_names(local_.find(last.entry), last.generation);
            read_all_names(local_.find_path(path), last.generation);
        }
    }

private:
    static constexpr std::size_t closes_max = 65'536;

    struct close {
        entry_id entry;  ///< the node itself may move the file before the next turn
        std::uint64_t generation = 0;
    };

    mapped_writes writes_at(const std::string& path) const {
        const auto at = volumes_.find(volume_of(local_, path));
        return at == volumes_.end() ? mapped_writes::unknown : at->second;
    }

    void read_all_names(const known_record& file, std::uint64_t generation) {
        if (!file) return;
        read(file->id, generation);
        for (const std::string& path : local_.other_paths_of(*file))
            if (const auto other = local_.resolve(path)) read(*other, generation);
    }

    /// The kernel reports a close just before it stops counting the writer, so the scan must not wait for another one.
    void read(entry_id file, std::uint64_t generation) {
        if (!tracker_.may_be_written(file)) return;
        if (auto path = local_.path_of(file))
            scans_.add({.path = std::move(*path), .written = open_file::between_writes}, generation);
    }

    void read_all_in_memory(std::uint64_t generation) {
        for (const auto& [top, writes] : volumes_) {
            const auto directory = writes == mapped_writes::unstamped ? local_.resolve(top) : std::nullopt;
            if (!directory) continue;
            distrust_below(*directory);
            scans_.add({.path = top, .inside = true, .deep = true}, generation);
        }
    }

    /// Stays on one volume. The recursion is limited by folder::depth_max.
    void distrust_below(entry_id directory) {
        for (const entry_id child : local_.children(directory)) {
            if (local_.find(child)->disk.mount == mount_point::yes) continue;
            tracker_.may_be_written(child);
            distrust_below(child);
        }
    }

    edit_tracker& tracker_;
    const local_tree& local_ = tracker_.local();
    scan_queue& scans_;
    std::map<std::string, mapped_writes> volumes_;  ///< by the path of the top directory
    std::map<std::string, close> closes_;           ///< by path
    std::optional<std::uint64_t> missed_in_;
};

}  // namespace lockstep::sync::detail
