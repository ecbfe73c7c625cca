// Takes the findings of a reader, which proposes nothing. It makes the local tree describe the disk, path by path. The
// planner then finds the steps back to the committed tree, as it does for a committed change. Does no I/O.
//
//   a missing entry               loses its record, and is written again
//   other rights or mtime         go into the record, and are set again
//   other content                 is recorded as a local version. It is replaced, and then goes aside
//   a name that the cluster lacks is recorded under an id that no command has, and is removed
#pragma once

#include <lockstep/folder/mirror/edits/edit_tracker.hpp>

#include <algorithm>
#include <chrono>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

class set_back {
public:
    /// Edits are set back once none was found for this long. Otherwise `rm -r d` or `mkdir d; cp f d` could fail.
    static constexpr duration quiet = std::chrono::milliseconds(500);
    /// No edit waits longer, even if others keep coming.
    static constexpr duration wait_max = std::chrono::seconds(2);

    /// `proposes_later`: the node only takes its first copy this way. Lifetime: the references must outlive this object.
    set_back(edit_tracker& tracker, const folder::tree& committed, bool proposes_later = false)
        : tracker_(tracker), committed_(committed), last_id_(proposes_later ? beyond_commands : 0) {}

    /// Whether only its hash can tell that a large file is a local version.
    bool needs_hash(const finding& found) const {
        const known_record known = local_.find_path(found.path);
        const auto where = tracker_.placement_of(found.path);
        const folder::entry* const wanted = where ? committed_.find_at(*where) : nullptr;
        return (known && known->size == found.disk.size) || (wanted && wanted->size == found.disk.size);
    }

    /// Takes the place of edit_tracker::find(), and returns the paths to scan next. A finding of the kind `large` counts
    /// as a local version.
    std::vector<scan_target> find(const finding& found, std::uint64_t generation, time_point now) {
        if (!is_edit(found)) {
            tracker_.find(found, generation);
            return {};
        }
        const std::size_t waited = waiting_.size();
        if (found.what == kind::vanished) find_vanished(found);
        else if (const auto where = tracker_.placement_of(found.path); !where) scan(split_path(found.path).parent);
        else if (found.what == kind::moved) find_moved(found, *where);
        else find_present(found, *where, generation);
        waiting_.merge(tracker_.take_stale());
        if (waited == 0) first_at_ = now;
        if (waiting_.size() != waited) last_at_ = now;
        return std::exchange(scans_, {});
    }

    time_point next_due() const { return waiting_.empty() ? never : std::min(last_at_ + quiet, first_at_ + wait_max); }
    /// The entries whose steps must be planned. Call at next_due(), or earlier for a barrier.
    std::set<entry_id> take() { return std::exchange(waiting_, {}); }
    std::size_t size() const noexcept { return waiting_.size(); }

private:
    using kind = finding::kind;

    /// The id of a new entry has the sequence number of its command. No session reaches this one.
    static constexpr std::uint64_t beyond_commands = 1'000'000'000'000'000;

    /// The edit tracker proposes nothing for the other findings.
    bool is_edit(const finding& found) const {
        switch (found.what) {
            case kind::appeared:
            case kind::changed:
            case kind::moved:
            case kind::large: return true;
            case kind::vanished: return !is_hold_of_mount(found.missing);
            case kind::special: return found.disk.inode != 0 && committed_.resolve(found.path);
            case kind::unreadable: {
                const known_record known = local_.find_path(found.path);
                const bool is_as_written =
                    known && !is_local_version(*known) && same_state_but_ctime(known->disk, found.disk);
                return found.disk.inode != 0 && !is_as_written;
            }
            default: return false;
        }
    }

    void find_vanished(const finding& found) {
        if (local_.path_of(found.entry) == found.path) forget(found.entry);
    }

    /// A rename counts as a removal and a new name. But a mounted disk can only move back with its directory.
    void find_moved(const finding& found, const folder::placement& where) {
        scan(found.path);
        known_record record = local_.find(found.entry);
        if (!record) return;
        const auto from = local_.path_of(record->id);
        if (!from || lies_in(found.path, *from) || lies_in(*from, found.path) || !local_.has_mount_or_held_in(*from))
            return forget(record->id);
        scan(*from);
        record->where = where;
        put(*record);
    }

    void find_present(const finding& found, const folder::placement& where, std::uint64_t generation) {
        const known_record known = local_.find_path(found.path);
        const bool may_stay = !shares_attributes(found, where);
        if (may_stay && known && has_content_of(found, *known)) return take_attributes(found, known->id, generation);
        if (known) {
            // inotify reports a write only for the hard link that it was made through.
            if (!is_local_version(*known))
                for (std::string& other : local_.other_paths_of(*known)) scan(std::move(other));
            tracker_.removed(known->id);
        }
        const folder::entry* wanted = committed_.find_at(where);
        if (wanted && local_.contains(wanted->id)) wanted = nullptr;
        if (may_stay && wanted && has_content_of(found, *wanted)) {
            finding equal = found;
            equal.what = kind::appeared;
            if (tracker_.recognise(equal, generation, committed_)) return;
        }
        local_record record = local_record_of(found, where, wanted);
        // A file that cannot be removed is found again and again. With a new id, it would be a new problem each time.
        if (known && is_local_version(*known) && known->type == record.type && !wanted && !committed_.find(known->id))
            record.id = known->id;
        put(record);
    }

    void take_attributes(finding found, entry_id id, std::uint64_t generation) {
        found.what = kind::refreshed;
        found.entry = id;
        const bool has_new_mode = has_other_mode(found, *local_.find(id));
        tracker_.find(found, generation);
        local_record record = *local_.find(id);
        if (record.disk != found.disk) return;  // the tracker has asked for another scan
        if (record.type != folder::entry_type::symlink && has_new_mode) record.mode = found.mode();
        if (record.fit && has_new_mode) record.has_outdated_rights = true;
        if (record.type == folder::entry_type::file) record.mtime_ns = found.disk.mtime_ns;
        put(record);
    }

    /// With the id and the type of `wanted`, one exchange of names replaces the file. So its path is never missing.
    local_record local_record_of(const finding& found, const folder::placement& where, const folder::entry* wanted) {
        const bool is_directory = found.disk.type == file_type::directory;
        const bool is_exchanged = wanted && !is_directory && wanted->type != folder::entry_type::directory;
        local_record record;
        record.id = is_exchanged ? wanted->id : entry_id{tracker_.session(), ++last_id_};
        record.type = is_exchanged ? wanted->type : entry_type_of(found.disk.type);
        record.where = where;
        record.mode = found.mode();
        record.disk = found.disk;
        record.metadata = found.metadata.named;
        if (!is_directory) make_local_version(record);
        return record;
    }

    template <class Entry>
    static bool has_content_of(const finding& found, const Entry& e) {
        const bool was_read = found.what == kind::appeared || found.what == kind::changed;
        return was_read && entry_type_of(found.disk.type) == e.type && found.hash == e.hash && found.size == e.size;
    }

    /// Whether the file has wrong attributes, and a hard link at another committed path. Setting them for one name
    /// would make them wrong for the other, without end.
    bool shares_attributes(const finding& found, const folder::placement& where) const {
        const folder::entry* const wanted = committed_.find_at(where);
        if (found.disk.type != file_type::regular || found.disk.links <= 1 || !wanted) return false;
        if (found.mode() == wanted->mode && found.disk.mtime_ns == wanted->mtime_ns) return false;
        const known_record known = local_.find_path(found.path);
        const auto is_committed = [this](const std::string& path) { return committed_.resolve(path).has_value(); };
        return known && std::ranges::any_of(local_.other_paths_of(*known), is_committed);
    }

    /// Something else may have taken the path, so it is scanned again.
    void forget(entry_id id) {
        if (auto path = local_.path_of(id)) {
            tracker_.forget_skipped({.path = *path, .inside = true, .deep = true});
            scan(std::move(*path));
        }
        tracker_.removed(id);
    }

    void put(const local_record& record) {
        tracker_.placed(record);
        waiting_.insert(record.id);
    }

    void scan(std::string path) { scans_.push_back({.path = std::move(path), .deep = true}); }

    edit_tracker& tracker_;
    const local_tree& local_ = tracker_.local();
    const folder::tree& committed_;
    std::uint64_t last_id_;  ///< each run has a session number of its own, so no id repeats
    std::set<entry_id> waiting_;
    time_point first_at_{};  ///< when the first and the last of `waiting_` were found
    time_point last_at_{};
    std::vector<scan_target> scans_;
};

}  // namespace lockstep::sync
