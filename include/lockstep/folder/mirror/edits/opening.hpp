// An "opening" is an edit that lets more people in: a move out of a closed directory, or a directory's wider mode, new
// owner or new ACL. It is proposed only after all earlier edits at and below its path, however long those take to read
// and send. After `redact private/report; mv private/report public/`, other nodes would otherwise publish the secret.
//
// The node scans everything below the path, and visits the known entries from the top down. It passes an entry once no
// scan or read of it is pending. New files need no visit, since no other node has an older version of them. A directory
// also waits for the decisions of those edits, because a redaction may lose against another node's save.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace lockstep::sync {

struct opening {
    std::int64_t ctime_ns = 0;  ///< of the entry when it was found. Every earlier edit has an older or equal one
    std::uint32_t mode = 0;     ///< as it was found
    folder::shared_metadata seen{};
    std::uint64_t generation = 0;
    bool is_made_anew = false;  ///< the rights are those of a new directory, as after `rm -r d; mkdir d`
    /// The edit also takes rights away, as `chown` does. So it must still precede the contents that were written later.
    bool shuts_out = false;
    std::map<std::string, std::uint64_t> later_scans{};  ///< of those contents, with their barrier generations

    std::vector<entry_id> unvisited{};  ///< the last one is next
    std::set<entry_id> moved_out{};     ///< entries that are visited because the cluster still has them below this one
    time_point stalled_since = never;   ///< since when the next entry has waited for another move
    entry_id stalled_at{};              ///< the latest entry that has done so
    std::uint64_t next_sequence = 0;    ///< when the last entry was visited; 0 before that
    bool is_clear = false;              ///< all earlier edits are proposed, and a last scan looks at the entry itself
    /// The entry whose read is awaited, and its record's ctime when that wait began.
    entry_id awaited{};
    std::int64_t awaited_ctime_ns = 0;

    bool has_rights_of(const finding& found) const { return mode == found.mode() && seen == found.metadata.seen; }
};

/// An opening that waits for a file which the node cannot send. Barriers leave it out, and fail for its paths.
struct held_opening {
    std::string path;
    std::string former_path;  ///< where other nodes still have the entry
    std::string file;
    skip_reason why{};

    std::string reason() const { return "its move or its new rights wait until this node can send " + file; }
    bool covers(const std::string& other) const { return lies_in(other, path) || lies_in(other, former_path); }
};

/// What the node has still to look at, apart from the scans that the edit tracker keeps itself.
struct pending_reads {
    std::function<bool(const std::string&)> of_name;     ///< a scan of this path is queued, or its file is being read
    std::function<bool(const std::string&)> of_listing;  ///< a scan of the names in this directory is queued
    bool is_searching = false;                           ///< missing entries wait for a search of the whole tree
};

/// The work of one call of edit_tracker::advance_openings().
struct opening_progress {
    static constexpr std::size_t visits_max = 4096;
    std::size_t listed = 0;  ///< the openings, delayed moves and postponed scans that each call goes through
    std::size_t visits = 0;
    bool has_more() const noexcept { return visits >= visits_max; }
};

}  // namespace lockstep::sync
