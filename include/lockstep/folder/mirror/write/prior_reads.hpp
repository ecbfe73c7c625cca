// Has a file read before a step of this node would hide what its bytes mean. Does no I/O. There are two such steps:
// - A new mtime is a sign of a write, so earlier damage would count as an edit afterwards.
// - A file that nobody has read since the boot may hold the only copy of a write, so it is not replaced unread.
#pragma once

#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/large/large_file_reader.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// `Context` is a mirror_context. `wanted` is always the tree for which steps are planned.
template <class Context>
class prior_reads {
public:
    /// The other names of a file with more hard links are not read, since that work grows with their square.
    static constexpr std::uint64_t links_max = 64;

    prior_reads(Context& context, const large_file_reader<Context>& large) : context_(context), large_(large) {}

    /// Whether the entry's steps must wait for a call of request(), or for a read.
    bool holds_back(entry_id id, const folder::tree& wanted) const {
        return std::ranges::any_of(exposed_by(id, wanted), [this](const sync::local_record& file) {
            return !is_requested(file) || is_pending(file);
        });
    }

    /// Requests the reads that the entry's steps need. Returns true if take_waiting() will return the entry.
    bool request(entry_id id, const folder::tree& wanted) {
        bool waits = false;
        for (const sync::local_record& file : exposed_by(id, wanted)) {
            if (!is_requested(file)) begin_read(file);
            if (!is_pending(*local_.find(file.id))) continue;
            waiting_[*local_.path_of(file.id)].insert(id);
            waits = true;
        }
        return waits;
    }

    /// Call when a scan or a read of the path has ended. Returns the entries to plan again.
    std::set<entry_id> take_waiting(const std::string& path) {
        auto waiting = waiting_.extract(path);
        return waiting ? std::move(waiting.mapped()) : std::set<entry_id>();
    }

    /// Call when the entry needs no more steps.
    void forget(entry_id id) { requested_.erase(id); }
    /// Call when no entry needs a step.
    void forget_all() { requested_.clear(); }

private:
    struct requested_read {
        std::int64_t ctime_ns = 0;
        std::optional<std::string> path;  ///< a file in staging has none, and cannot be scanned
    };

    std::vector<sync::local_record> exposed_by(entry_id id, const folder::tree& wanted) const {
        const sync::known_record here = local_.find(id);
        if (!here || here->type != folder::entry_type::file || here->size == 0) return {};
        const folder::entry* const e = wanted.find(id);
        const bool keeps_content = e && e->hash == here->hash;
        const bool gets_mtime = keeps_content && e->mtime_ns != here->mtime_ns && !context_.options.is_reader;
        std::vector<sync::local_record> files;
        if (gets_mtime || (here->unverified && !keeps_content)) files.push_back(*here);
        if (gets_mtime && here->disk.links <= links_max)
            for (const std::string& path : local_.other_paths_of(*here))
                if (const sync::known_record other = local_.find_path(path)) files.push_back(*other);
        std::erase_if(files, [this](const sync::local_record& file) {
            return !sync::writes_leave_trace(file) || context_.tracker.is_busy(file.id);
        });
        return files;
    }

    /// A file that has moved before its read must be requested again.
    bool is_requested(const sync::local_record& file) const {
        const auto at = requested_.find(file.id);
        if (at == requested_.end() || at->second.ctime_ns != file.disk.ctime_ns) return false;
        return !file.suspect || at->second.path == local_.path_of(file.id);
    }

    /// Steps wait for one attempt only. A scan cannot reach a file in a directory that is closed to its owner.
    bool is_pending(const sync::local_record& file) const {
        const auto path = file.suspect ? local_.path_of(file.id) : std::nullopt;
        return path && (context_.scans.is_ready(*path) || large_.is_read(*path) || context_.unjudged.contains(file.id));
    }

    void begin_read(const sync::local_record& file) {
        requested_[file.id] = {file.disk.ctime_ns, local_.path_of(file.id)};
        context_.tracker.suspect(file.id, context_.generation);
        context_.collect_scans();
    }

    Context& context_;
    const sync::local_tree& local_ = context_.tracker.local();
    const large_file_reader<Context>& large_;
    std::map<entry_id, requested_read> requested_;
    std::map<std::string, std::set<entry_id>> waiting_;  ///< by the path that is read
};

}  // namespace lockstep
