// Finds files that changed without an event, for example through a new hard link outside the root. This takes one stat
// for each file, so a search runs in steps, between which other scans get their turn. Blocking: runs on a lane.
#pragma once

#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// One search at and below a path. Complexity: linear in the entries there, however many the rest of the tree has.
class unseen_changes {
public:
    /// A step takes a few milliseconds.
    static constexpr std::size_t step_names_max = 2048;

    unseen_changes(local_tree known, std::string path, std::int64_t grain_ns)
        : known_(std::move(known)), path_(std::move(path)), grain_ns_(grain_ns) {}

    bool is_done() const noexcept { return has_begun_ && left_.empty(); }

    /// Returns scans of the files whose stat result differs from their local record, or whose timestamps are too recent
    /// to be trusted. Omits missing files and directories, since events report those. Includes all that a failed call
    /// hides.
    template <file_system FileSystem>
    std::vector<scan_target> step(FileSystem& fs, const root_location& where, std::size_t names_max = step_names_max) {
        using lockstep::detail::is_transient;
        if (!std::exchange(has_begun_, true)) begin();
        std::vector<scan_target> changed;
        auto root = open_root(fs, where);
        if (is_transient(root.error())) changed.push_back(whole_directory());
        if (!root) left_.clear();
        for (std::size_t room = names_max; room > 0 && !left_.empty();) {
            directory_part part = std::move(left_.back());
            left_.pop_back();
            auto opened = fs.open_directory_at(root->root, part.path);
            if (is_transient(opened.error())) changed.push_back({.path = part.path, .inside = true, .deep = true});
            if (!opened) continue;
            for (; room > 0 && part.next < part.entries.size(); --room) {
                const local_record record = *known_.find(part.entries[part.next++]);
                if (record.type == folder::entry_type::directory)
                    add(folder::join(part.path, record.where.name), known_.children(record.id));
                else if (record.type == folder::entry_type::file && may_differ(fs, *opened, record))
                    changed.push_back({.path = folder::join(part.path, record.where.name)});
            }
            if (part.next < part.entries.size()) left_.push_back(std::move(part));
        }
        return changed;
    }

private:
    struct directory_part {
        std::string path;
        std::vector<entry_id> entries;
        std::size_t next = 0;  ///< the first that is not checked yet
    };

    void begin() {
        if (path_.empty()) add({}, known_.children(root_entry));
        else if (const auto top = known_.resolve(path_)) add(std::string(folder::split_last(path_).first), {*top});
    }
    void add(std::string path, std::vector<entry_id> entries) {
        if (!entries.empty()) left_.push_back({std::move(path), std::move(entries)});
    }

    template <file_system FileSystem>
    bool may_differ(FileSystem& fs, typename FileSystem::directory& parent, const local_record& file) const {
        const bool tells = file.stamps_trusted || stamps_reveal_writes(file.disk, fs.clock_ns(), grain_ns_);
        const auto now = with_defaults(fs).status_at(parent, file.where.name, tells ? &file.disk : nullptr);
        return now ? !(tells && same_state(*now, file.disk)) : lockstep::detail::is_transient(now.error());
    }

    local_tree known_;
    std::string path_;
    std::int64_t grain_ns_;
    bool has_begun_ = false;
    std::vector<directory_part> left_;
};

}  // namespace lockstep::sync
