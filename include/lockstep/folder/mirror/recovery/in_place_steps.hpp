// Finds out which moves, changes of attributes and removals of directories the last batch of a run has made. Otherwise
// a scan would take them for users' edits. Only the intents and the disk count, since the cluster may have moved on.
// Blocking.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/folder/mirror/local/local_attributes.hpp>
#include <lockstep/folder/mirror/recovery/covered_directories.hpp>
#include <lockstep/folder/mirror/recovery/entry_finder.hpp>
#include <lockstep/folder/mirror/recovery/metadata_remains.hpp>

#include <string>
#include <vector>

namespace lockstep::sync::detail {

template <file_system FileSystem>
class in_place_steps {
public:
    in_place_steps(recovering_disk<FileSystem>& disk, entry_finder<FileSystem>& finder)
        : disk_(disk), finder_(finder) {}

    /// `steps` are in the order of their batch.
    void find_moves(const std::vector<intent_record>& steps) {
        // A move may take the name of an entry whose own move comes later, and erases that record for a while.
        const local_tree before = records_;
        for (const intent_record& step : steps) {
            const entry_id id = step.record.id;
            const known_record from = records_.contains(id) ? records_.find(id) : before.find(id);
            if (from && is_move(step)) find_move(step, *from);
        }
    }

    /// Call once new directories have their records.
    void find_others(const std::vector<intent_record>& steps) {
        covered_directories covered(disk_);
        for (const intent_record& step : steps) {
            const known_record record = records_.find(step.record.id);
            if (!record || is_move(step)) continue;
            if (!step.removal) {
                find_attributes(step.record, *record);
            } else if (!covered.contains(records_, record->id) && finder_.has_left(*record)) {
                finder_.sync_parent(record->where);
                records_.erase(record->id);
            }
        }
    }

private:
    static bool is_move(const intent_record& step) {
        return !step.removal && step.expected &&
               (step.record.where != step.expected->where || step.record.parked != step.expected->parked);
    }

    void find_move(const intent_record& step, const local_record& from) {
        local_record to = from;
        to.where = step.record.where;
        to.parked = step.record.parked;
        to.placement_version = step.record.placement_version;
        const auto source = finder_.in_place(from), target = finder_.in_place(to);
        const bool was_taken = is_taken(disk_.out.state, step) && (!disk_.out.state.rebooted || !source);
        if (!was_taken && (!target || is_other_link(to))) return;
        if (!was_taken && source && source->path != target->path && target->disk.links > from.disk.links)
            return remove_second_name(target->path);
        sometimes(probe::move_done_unrecorded);
        finder_.sync_parent(from.where);
        finder_.sync_parent(to.where);
        disk_.put(to);
    }

    /// Whether the name belongs to another hard link of the same file.
    bool is_other_link(const local_record& to) const {
        const auto other = to.parked ? std::nullopt : records_.child(to.where.parent, to.where.name);
        return other && *other != to.id && same_inode(records_.find(*other)->disk, to.disk);
    }

    /// Undoes the first half of a rename, on file systems where that takes a link and an unlink.
    void remove_second_name(const std::string& path) {
        const split_path at(path);
        if (auto parent = disk_.open(at.parent)) (void)disk_.fs.remove_file(*parent, at.name);
        disk_.unsynced.insert(at.parent);
    }

    /// Mode and mtime are set by two calls, so either may be missing.
    void find_attributes(const local_record& intended, local_record record) {
        const auto found = finder_.find(record);
        if (!found) return;
        local_record wanted = intended;
        wanted.mode = mode_on_disk(intended);
        take_half_change(disk_, found->path, found->disk, wanted, record);
        const std::uint32_t bits = folder::mode_bits_of(record.type) | 0777;
        const bool has_mode = (found->disk.mode & bits) == (directory_mode(wanted.mode, record) & bits);
        const bool has_mtime = record.type == folder::entry_type::file && keeps_mtime(found->disk, wanted.mtime_ns);
        sometimes(probe::attributes_set_unrecorded, has_mode && record.mode != wanted.mode);
        if (has_mode) {
            record.mode = wanted.mode & ~wanted.local_bits;
            record.users_mode = wanted.users_mode;
            record.local_bits = wanted.local_bits;
            record.disk.mode = found->disk.mode;
        }
        if (has_mtime) {
            record.mtime_ns = wanted.mtime_ns;
            record.disk.mtime_ns = found->disk.mtime_ns;
        }
        if (intended.fit) take_fit(disk_, found->path, found->disk, intended, record);
        disk_.sync_later(found->path, found->disk.type);
        disk_.put(record);
    }

    recovering_disk<FileSystem>& disk_;
    entry_finder<FileSystem>& finder_;
    local_tree& records_ = disk_.out.state.synced;
};

}  // namespace lockstep::sync::detail
