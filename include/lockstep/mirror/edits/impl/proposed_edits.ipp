#pragma once

#include <lockstep/mirror/edits/proposed_edits.hpp>

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/folder/apply.hpp>
#include <lockstep/folder/path.hpp>
#include <lockstep/mirror/local/impl/journal_records.ipp>

#include <algorithm>
#include <utility>

namespace lockstep::sync {

using folder::operation;

namespace detail {

inline constexpr std::uint8_t proposals_version = 1;
enum class proposal_tag : std::uint8_t { edit = 1, recorded = 2 };

inline void write_head(byte_buffer& to, proposal_tag tag) {
    append_le(to, proposals_version);
    append_le(to, static_cast<std::uint8_t>(tag));
}

inline proposed_edit read_proposed_edit(byte_reader& from) {
    proposed_edit edit;
    edit.session.node = node_id(from.number<std::uint64_t>());
    edit.session.number = from.number<std::uint64_t>();
    edit.sequence = from.number<std::uint64_t>();
    const auto what = from.number<std::uint8_t>();
    if (what > static_cast<std::uint8_t>(operation::replace)) from.fail();
    edit.what = static_cast<operation>(what);
    edit.entry = read_entry_id(from);
    edit.content_base = log_index(from.number<std::uint64_t>());
    edit.placement_base = log_index(from.number<std::uint64_t>());
    const std::string record = from.text();
    if (record.empty()) return edit;
    auto decoded = decode_record(as_bytes(record));
    if (decoded && std::holds_alternative<local_record>(*decoded))
        edit.record = std::get<local_record>(std::move(*decoded));
    else from.fail();
    return edit;
}

/// At a start, finds out which proposals of earlier runs were committed, and applies them to the journal's local tree.
class decided_edits {
public:
    decided_edits(const local_tree& synced, const std::vector<proposed_edit>& edits, const ended_sessions& ended,
                  const folder::tree& committed)
        : synced_(synced), edits_(edits), ended_(ended), committed_(committed) {
        // An entry's id is the id of the command that created it, and a session's commands are applied in order. So a
        // committed entry proves that its command and all earlier ones of the session were applied.
        for (const proposed_edit& edit : edits_)
            if (committed_.find({edit.session, edit.sequence})) {
                std::uint64_t& last = proven_[edit.session.number];
                last = std::max(last, edit.sequence);
            }
    }

    known_disk run() {
        known_disk known{synced_, {}};
        for (const proposed_edit& edit : edits_)
            if (is_decided(edit)) newest_[edit.entry] = &edit;
        std::vector<local_record> found;
        for (const proposed_edit& edit : edits_) {
            const auto newest = newest_.find(edit.entry);
            if (newest == newest_.end() || newest->second != &edit || is_recorded(edit)) continue;
            if (known.local.find(edit.entry)) known.unsynced.insert(edit.entry);
            known.local.erase(edit.entry);
            if (auto record = record_after(edit)) found.push_back(std::move(*record));
        }
        // Erase all old local records before adding the new ones, since two entries may have swapped paths.
        for (const local_record& record : found) known.local.erase(record.id);
        for (const local_record& record : found) {
            const auto other = known.local.child(record.where.parent, record.where.name);
            if (other && belongs_at(*other, record.where) && !belongs_at(record.id, record.where)) continue;
            if (other) known.local.erase(*other);
            known.local.put(record);
            known.unsynced.insert(record.id);
            const known_record before = synced_.find(record.id);
            if (!before || before->where != record.where) known.local.doubt_listing(record.where.parent);
        }
        sometimes(probe::edits_decided_unrecorded, !found.empty());
        return known;
    }

private:
    bool is_decided(const proposed_edit& edit) const {
        if (edit.sequence == 0) return true;
        const auto ended = ended_.find(edit.session.number);
        if (ended != ended_.end()) return edit.sequence <= ended->second;
        const auto proven = proven_.find(edit.session.number);
        return (proven != proven_.end() && edit.sequence <= proven->second) || shows(edit);
    }

    /// Whether the committed tree has the result of the edit. It does not matter if an equal edit by another node
    /// caused that result.
    bool shows(const proposed_edit& edit) const {
        const folder::entry* const now = committed_.find(edit.entry);
        if (!now || !edit.record) return !now && !edit.record;
        switch (edit.what) {
            case operation::write: return now->content_version > edit.content_base && has_content(*now, *edit.record);
            case operation::move:
                return now->placement_version > edit.placement_base && now->where == edit.record->where;
            case operation::set_attributes:
                return now->mode == edit.record->mode && now->mtime_ns == edit.record->mtime_ns;
            default: return false;  // the constructor has already checked commands that create an entry
        }
    }

    /// Whether the local record in the journal is newer than the proposed edit, which is then obsolete.
    bool is_recorded(const proposed_edit& edit) const {
        const known_record record = synced_.find(edit.entry);
        if (!record) return false;
        if (record->content_version > edit.content_base || record->placement_version > edit.placement_base) return true;
        // Mode and mtime have no version number, so compare ctimes for set_attributes. Other edits rely on versions
        // alone, since ctimes mislead after the clock was set back.
        if (edit.what != operation::set_attributes || !edit.record || !same_inode(record->disk, edit.record->disk))
            return false;
        const std::int64_t recorded_ns = record->disk.ctime_ns, edited_ns = edit.record->disk.ctime_ns;
        // When this node applies a chmod to a directory, the local record keeps its old ctime. So the same ctime with a
        // different mode also means that the journal is newer.
        return recorded_ns > edited_ns || (recorded_ns == edited_ns && record->mode != edit.record->mode);
    }

    static bool has_content(const folder::entry& e, const local_record& r) noexcept {
        return e.type == r.type && e.hash == r.hash && e.size == r.size;
    }
    bool belongs_at(entry_id id, const folder::placement& where) const {
        const folder::entry* const now = committed_.find(id);
        return now && now->where == where;
    }

    /// The local record that edit_tracker::decided() would have made. Returns nothing if the entry is gone, or if a
    /// scan must report it as new.
    std::optional<local_record> record_after(const proposed_edit& edit) {
        if (!edit.record) return std::nullopt;
        local_record record = *edit.record;
        if (const auto other = merged_.find(record.where.parent); other != merged_.end())
            record.where.parent = other->second;
        const folder::entry* const now = committed_.find(edit.entry);
        const bool makes_new = edit.what == operation::create || edit.what == operation::replace;
        if (!now) return without_entry(edit, std::move(record), makes_new);
        if (makes_new || (edit.what == operation::move && now->where == record.where))
            record.placement_version = now->placement_version;
        if ((makes_new || edit.what == operation::write) && has_content(*now, record))
            record.content_version = now->content_version;
        return record;
    }

    /// Like record_after(), for an entry that the committed tree lacks. The entry was merged with another one of the
    /// same content, or removed since.
    std::optional<local_record> without_entry(const proposed_edit& edit, local_record record, bool makes_new) {
        const auto there = committed_.child(record.where.parent, record.where.name);
        const folder::entry* const other = there ? committed_.find(*there) : nullptr;
        if (other && (makes_new || edit.what == operation::write) && has_content(*other, record)) {
            merged_[edit.entry] = other->id;
            const known_record known = synced_.find(other->id);
            if (newest_.contains(other->id) || (known && !same_inode(known->disk, record.disk))) return std::nullopt;
            record.id = other->id;
            record.placement_version = other->placement_version;
            record.content_version = other->content_version;
            return record;
        }
        // The user moved the file while another node removed it. The file stays, as a new one.
        if (edit.what == operation::move && record.type != folder::entry_type::directory) return std::nullopt;
        // The cluster may have refused the new file, for example because its path is too long. With a local record, the
        // file would look removed by another node, and this node would delete it.
        if (makes_new && !had_room(record.where)) return std::nullopt;
        if (edit.what == operation::write && folder::exceeds_path_limits(committed_, record.where)) return std::nullopt;
        return record;
    }

    bool had_room(const folder::placement& where) const {
        const auto parent = committed_.path_of(where.parent);
        return parent && committed_.is_directory(where.parent) && folder::valid_path(folder::join(*parent, where.name));
    }

    const local_tree& synced_;
    const std::vector<proposed_edit>& edits_;
    const ended_sessions& ended_;
    const folder::tree& committed_;
    /// For sessions that are not in `ended_`: the highest sequence number that is known to be applied.
    ended_sessions proven_;
    std::map<entry_id, const proposed_edit*> newest_;  ///< the latest committed edit of each entry
    std::map<entry_id, entry_id> merged_;
};

}  // namespace detail

LOCKSTEP_DECL byte_buffer encode_proposal(const proposal_record& record) {
    byte_buffer bytes;
    bytes.reserve(256);  // enough for most records
    if (const auto* recorded = std::get_if<edit_recorded>(&record)) {
        detail::write_head(bytes, detail::proposal_tag::recorded);
        detail::write(bytes, recorded->entry);
        return bytes;
    }
    const auto& edit = std::get<proposed_edit>(record);
    detail::write_head(bytes, detail::proposal_tag::edit);
    for (std::uint64_t value : {edit.session.node.value, edit.session.number, edit.sequence}) append_le(bytes, value);
    append_le(bytes, static_cast<std::uint8_t>(edit.what));
    detail::write(bytes, edit.entry);
    append_le(bytes, edit.content_base.value);
    append_le(bytes, edit.placement_base.value);
    append_text(bytes, edit.record ? as_text(byte_view(encode_record(*edit.record))) : std::string_view{});
    return bytes;
}

LOCKSTEP_DECL result<proposal_record> decode_proposal(byte_view bytes) {
    byte_reader from(bytes);
    if (from.number<std::uint8_t>() > detail::proposals_version) return make_error_code(errc::newer_format);
    proposal_record record;
    switch (static_cast<detail::proposal_tag>(from.number<std::uint8_t>())) {
        case detail::proposal_tag::edit: record = detail::read_proposed_edit(from); break;
        case detail::proposal_tag::recorded: record = edit_recorded{detail::read_entry_id(from)}; break;
        default: from.fail();
    }
    if (from.failed() || !from.finished()) return make_error_code(errc::corrupt);
    return record;
}

LOCKSTEP_DECL std::vector<proposed_edit> edits_of(const folder::command& command, const local_tree& local) {
    std::vector<proposed_edit> edits;
    const auto add = [&](entry_id id) {
        proposed_edit edit{
            command.session, command.sequence, command.what, id, command.content_base, command.placement_base, {}};
        if (const known_record record = local.find(id)) {
            edit.record = *record;
            edit.content_base = record->content_version;
            edit.placement_base = record->placement_version;
        }
        edits.push_back(std::move(edit));
    };
    add(command.entry);
    if (command.what == operation::replace) add({command.session, command.sequence});
    return edits;
}

LOCKSTEP_DECL result<std::vector<bool>> needed_proposals(const record_list& records) {
    std::map<entry_id, std::vector<std::size_t>> last;
    std::size_t count = 0;
    LOCKSTEP_TRY(records.for_each([&](byte_view bytes) -> result<> {
        const std::size_t at = count++;
        const auto record = decode_proposal(bytes);
        if (!record) return record.error();
        if (const auto* recorded = std::get_if<edit_recorded>(&*record)) {
            last.erase(recorded->entry);
            return {};
        }
        auto& places = last[std::get<proposed_edit>(*record).entry];
        if (places.size() == 2) places.erase(places.begin());
        places.push_back(at);
        return {};
    }));
    std::vector<bool> needed(count);
    for (const auto& [entry, places] : last)
        for (const std::size_t at : places) needed[at] = true;
    return needed;
}

LOCKSTEP_DECL std::vector<proposed_edit> read_proposals(const std::vector<byte_buffer>& records) {
    std::vector<proposed_edit> edits;
    std::set<entry_id> recorded;  // entries whose edit_recorded comes after the current record
    for (auto bytes = records.rbegin(); bytes != records.rend(); ++bytes) {
        auto record = decode_proposal(byte_view(*bytes));
        if (!record) continue;
        if (const auto* done = std::get_if<edit_recorded>(&*record)) recorded.insert(done->entry);
        else if (auto& edit = std::get<proposed_edit>(*record); !recorded.contains(edit.entry))
            edits.push_back(std::move(edit));
    }
    std::ranges::reverse(edits);
    return edits;
}

LOCKSTEP_DECL known_disk with_decided_edits(const local_tree& synced, const std::vector<proposed_edit>& edits,
                                            const ended_sessions& ended, const folder::tree& committed) {
    return detail::decided_edits(synced, edits, ended, committed).run();
}

LOCKSTEP_DECL local_tree durable_part(const local_tree& now, const local_tree& synced, known_disk& known) {
    local_tree durable = now;
    std::vector<local_record> old;
    std::erase_if(known.unsynced, [&](entry_id id) {
        const known_record is = now.find(id);
        const known_record was = known.local.find(id);
        const bool still = is && was ? same_inode(is->disk, was->disk) && is->hash == was->hash &&
                                           is->content_version == was->content_version
                                     : !is && !was;
        if (!still) return true;
        durable.erase(id);
        if (const known_record record = synced.find(id)) old.push_back(*record);
        return false;
    });
    for (const local_record& record : old)
        if (record.parked || !durable.child(record.where.parent, record.where.name)) durable.put(record);
    return durable;
}

LOCKSTEP_DECL std::vector<byte_buffer> encode_unsynced(const local_tree& now, const local_tree& synced,
                                                       const std::set<entry_id>& unsynced) {
    std::vector<byte_buffer> records;
    for (const entry_id id : unsynced) {
        proposed_edit edit;
        edit.entry = id;
        const known_record record = now.find(id);
        // The local record already has the committed versions. With set_attributes, the next start leaves them alone.
        edit.what = record ? operation::set_attributes : operation::remove;
        if (record) edit.record = *record;
        if (const known_record known = record ? record : synced.find(id)) {
            edit.content_base = known->content_version;
            edit.placement_base = known->placement_version;
        }
        records.push_back(encode_proposal(edit));
    }
    return records;
}

}  // namespace lockstep::sync
