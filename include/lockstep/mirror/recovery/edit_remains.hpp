// Tells what a power failure has left of one inode's committed edits from what a user has done to it since. Blocking.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/mirror/local/torn_bytes.hpp>
#include <lockstep/mirror/recovery/entry_finder.hpp>
#include <lockstep/mirror/recovery/metadata_remains.hpp>
#include <lockstep/mirror/recovery/own_edits.hpp>

#include <algorithm>
#include <vector>

namespace lockstep::sync::detail {

template <class F>
bool any_state(const entry_states& states, F holds) {
    return std::ranges::any_of(states, [&](const known_record& state) { return state && holds(*state); });
}

template <file_system FileSystem>
class edit_remains {
public:
    edit_remains(recovering_disk<FileSystem>& disk, const entry_finder<FileSystem>& finder)
        : disk_(disk), finder_(finder) {}

    /// Gives `record` the attributes and bytes that the power failure has left. A user's later edit stays a difference.
    local_record as_found(local_record record, const sighting& found, const entry_states& states) {
        const file_status& now = found.disk;
        if (record.seen) take_lost_metadata(record, found, states);
        if (record.type == folder::entry_type::symlink) return record;
        // Within one tick of the clock, a loss is the likelier cause only if the node had not stopped cleanly.
        const boot_times& boot = disk_.out.state.boot;
        const bool was_cut = boot.cut_ns >= record.disk.ctime_ns;
        const bool is_untouched =
            now.ctime_ns < record.disk.ctime_ns || (now.ctime_ns == record.disk.ctime_ns && was_cut);
        const bool is_new = is_new_inode(now, states);
        const bool had_mode = any_state(states, [&](const local_record& s) { return s.disk.mode == now.mode; });
        const bool has_lost_bytes = now.ctime_ns == record.disk.ctime_ns && now.size < record.size;
        const bool looks_older = is_untouched || has_lost_bytes || (is_new && is_wider(now, record));
        const bool may_be_old_mode =
            is_superseded(now, states) || had_mode || (looks_older && !has_mode_of_rewrite(now, record, states));
        if (now.mode != record.disk.mode && may_be_old_mode && !was_narrowed(now, record) &&
            !has_newer_inode(now, record, states)) {
            record.mode = recorded_mode(record, now.mode);
            record.disk.mode = now.mode;
            // The ACLs are as old as the mode. A ctime that a write or a new name has set is no sign of a setfacl.
            if (record.seen && now.ctime_ns == now.mtime_ns) record.seen = record.seen->only(~acls_part);
        }
        record.listed_ns = 0;
        if (record.type != folder::entry_type::file) return record;
        const bool had_mtime =
            any_state(states, [&](const local_record& s) { return s.disk.mtime_ns == now.mtime_ns; });
        const bool has_mtime_of_save =
            is_new && now.birth_ns != 0 && now.birth_ns <= now.mtime_ns && now.mtime_ns <= record.disk.mtime_ns;
        const bool is_unwritten = is_untouched || had_mtime || has_mtime_of_save;
        if (is_unwritten && now.mtime_ns != record.disk.mtime_ns) record.mtime_ns = record.disk.mtime_ns = now.mtime_ns;
        record.disk.ctime_ns = std::min(record.disk.ctime_ns, now.ctime_ns);
        if (is_new || any_state(states, [&](const local_record& s) { return s.hash != record.hash; }))
            take_torn_bytes(record, found, states, is_unwritten);
        return record;
    }

private:
    static bool is_new_inode(const file_status& now, const entry_states& states) {
        return !states.front() || !same_inode(states.front()->disk, now);
    }

    /// An inode from before the boot may show any moment of the edits, also one between two scans.
    void take_lost_metadata(local_record& record, const sighting& found, const entry_states& states) {
        const file_status& now = found.disk;
        if (has_newer_inode(now, record, states)) return;
        const bool is_unknown = is_new_inode(now, states) || is_superseded(now, states);
        if (now.ctime_ns <= record.disk.ctime_ns || (is_unknown && now.ctime_ns <= disk_.out.state.boot.boot_ns)) {
            record.seen = {};
            return;
        }
        std::vector<file_metadata> versions;
        for (const known_record& state : states)
            if (state) versions.push_back(*state->seen);
        forget_remains(disk_, found.path, record, versions);
        // A write or a new name since the boot hides the age of the parts that the edits have changed.
        if (now.ctime_ns != now.mtime_ns) return;
        for (const file_metadata& version : versions)
            record.seen = record.seen->only(~version.differences(*record.seen));
    }

    /// Whether the power failure has brought a replaced inode back. After `mv a b; chmod 666 b; echo new > a`, its
    /// attributes are not meant for this entry.
    bool is_superseded(const file_status& now, const entry_states& states) const {
        return !same_inode(states.back()->disk, now) && now.ctime_ns <= disk_.out.state.boot.boot_ns;
    }

    /// Whether the disk has kept a later change than `record`. A file's mode reaches the disk with its ctime and size.
    bool has_newer_inode(const file_status& now, const local_record& record, const entry_states& states) const {
        if (record.type != folder::entry_type::file || now.ctime_ns > disk_.out.state.boot.boot_ns) return false;
        if (is_superseded(now, states) || has_undated_rights(record, states)) return false;
        if (now.ctime_ns != record.disk.ctime_ns) return now.ctime_ns > record.disk.ctime_ns;
        return !any_state(
            states, [&](const local_record& state) { return same_inode(state.disk, now) && state.size >= now.size; });
    }

    /// Rights that are proposed before a move keep the ctime of the former record. A later ctime may then be the move's.
    static bool has_undated_rights(const local_record& record, const entry_states& states) {
        return any_state(states, [&](const local_record& former) {
            return same_inode(former.disk, record.disk) && former.disk.ctime_ns == record.disk.ctime_ns &&
                   (folder::wider_bits(former.disk.mode, record.disk.mode) != 0 ||
                    former.seen->differences(*record.seen) != 0);
        });
    }

    /// Whether a chmod may have come with a later write in the record's tick. In doubt, nobody may read or write more.
    bool has_mode_of_rewrite(const file_status& now, const local_record& record, const entry_states& states) const {
        constexpr std::uint32_t execute_bits = 0111;
        return record.type == folder::entry_type::file && now.ctime_ns == record.disk.ctime_ns &&
               (folder::wider_bits(now.mode, record.disk.mode) & ~execute_bits) == 0 &&
               may_be_rewritten(now, record, states);
    }

    /// Whether a chmod after the boot may have taken rights away. In doubt, the narrower mode wins.
    bool was_narrowed(const file_status& now, const local_record& record) const {
        const std::int64_t boot_ns = disk_.out.state.boot.boot_ns;
        return folder::wider_bits(now.mode, record.disk.mode) == 0 && now.ctime_ns > boot_ns && now.mtime_ns <= boot_ns;
    }

    /// The mode with which a file was created is unknown. So a wider one from before the boot counts as that mode.
    bool is_wider(const file_status& now, const local_record& record) const {
        return (folder::wider_bits(now.mode, record.disk.mode) & 01077) != 0 &&
               now.ctime_ns <= disk_.out.state.boot.boot_ns;
    }

    /// Lets the writer replace bytes that are an old version, or a part of the committed one. Other bytes may be a later
    /// write whose timestamps were lost, and become a conflict copy.
    void take_torn_bytes(local_record& record, const sighting& found, const entry_states& states, bool is_unwritten) {
        FileSystem& fs = disk_.fs;
        const file_status& now = found.disk;
        const split_path at(found.path);
        auto parent = disk_.open(at.parent);
        if (!parent) return;
        auto file = conclusive(fs.open_file(*parent, at.name, open_mode::read, 0));
        const auto hash = conclusive(hash_of(fs, *parent, at.name, now));
        if (!file || !hash) return;
        if (*hash == record.hash) {
            if (is_superseded(now, states)) record.mtime_ns = record.disk.mtime_ns = now.mtime_ns;
            return;
        }
        const bool is_old = any_state(states, [&](const local_record& s) { return s.hash == *hash; });
        // No record tells what the inode held between two scans, but such an mtime suggests that those bytes are back.
        const bool has_mtime_between = now.mtime_ns < record.disk.mtime_ns &&
                                       (is_new_inode(now, states) || now.mtime_ns >= states.front()->disk.ctime_ns);
        const bool may_be_old =
            has_mtime_between && !is_unwritten && !was_read(record.id, *hash) && !has_newer_inode(now, record, states);
        if (is_old ? now.ctime_ns > disk_.out.state.boot.boot_ns : may_be_old) {
            // A user has saved an old version again, or has only touched or moved it. A conflict copy is safe for both.
            record.content_version = {};
            return;
        }
        if (!is_old && !is_unwritten) return;
        const bool had_size = any_state(states, [&](const local_record& s) { return s.size == now.size; });
        const std::uint64_t durable_size = states.front() ? states.front()->size : 0;
        const bool has_torn_end = looks_torn(fs, *file, now.size, durable_size);
        const bool has_torn_size =
            (now.size < record.size || had_size) && (has_torn_end || !may_be_rewritten(now, record, states));
        const bool is_part = now.size == record.size ? has_torn_end : has_torn_size;
        // Timestamps in whole seconds can hide a later save.
        if (!is_old && now.size != 0 && (!is_part || may_be_coarse(now.ctime_ns))) {
            // A move of these bytes over another file must not remove the committed ones.
            if (!was_read(record.id, *hash)) record.content_version = {};
            return;
        }
        sometimes(probe::committed_bytes_torn);
        record.hash = *hash;
        record.size = record.disk.size = now.size;
        record.content_version = {};
    }

    /// Whether a file of another size may be a later write, which got the record's ctime within one tick of the clock.
    /// A power failure leaves a former size, or cuts a write at the end of a sector.
    bool may_be_rewritten(const file_status& now, const local_record& record, const entry_states& states) const {
        constexpr std::uint64_t sector_bytes = 512;
        if (now.ctime_ns < record.disk.ctime_ns) return false;
        // `states` lacks the former sizes and mtimes of a file that was moved over this entry.
        if (is_new_inode(now, states) && finder_.was_recorded(record)) return false;
        const auto had = [&](auto field) {
            return any_state(
                states, [&](const local_record& s) { return same_inode(s.disk, now) && s.disk.*field == now.*field; });
        };
        const bool was_set_back = now.mtime_ns < now.birth_ns && !had(&file_status::mtime_ns);  // as by `cp -p`
        return was_set_back || (now.size % sector_bytes != 0 && !had(&file_status::size));
    }

    bool was_read(entry_id id, const content_hash& hash) const {
        const auto read = disk_.out.state.read.find(id);
        return read != disk_.out.state.read.end() && read->second.hash == hash;
    }

    recovering_disk<FileSystem>& disk_;
    const entry_finder<FileSystem>& finder_;
};

}  // namespace lockstep::sync::detail
