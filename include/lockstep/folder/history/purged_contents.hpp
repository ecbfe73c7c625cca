// Finds the contents that purges name: all versions of each file that was ever at or below a purged path, and of
// its conflict copies, up to the purge. Pure.
#pragma once

#include <lockstep/folder/history/stored_record.hpp>
#include <lockstep/folder/tree/conflict_mark.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::history {

/// Needs three passes over the records, each oldest first.
class purged_contents {
public:
    explicit purged_contents(const std::vector<folder::purge>& purges) {
        for (const folder::purge& p : purges) names_.push_back({p.path, {}, p.index, p.index});
        if (purges.empty()) pass_ = pass::done;
    }

    bool is_done() const noexcept { return pass_ == pass::done; }
    void add(const stored_record& r) {
        for (const edit& e : r.edits) {
            if (pass_ == pass::moves) add_move(e, first_index_of(r));
            else if (pass_ == pass::files) add_file(e, first_index_of(r));
            else add_content(e, r);
        }
    }
    void end_pass() {
        if (pass_ == pass::moves) follow_moves();
        if (pass_ == pass::files) follow_conflicts();
        pass_ = pass_ == pass::moves ? pass::files : pass_ == pass::files ? pass::contents : pass::done;
    }

    /// Whether a purge takes a content whose last use ended at this index.
    bool covers(const content_hash& hash, log_index ended = {}) const {
        const auto found = contents_.find(hash);
        return found != contents_.end() && ended <= found->second;
    }

    /// Whether strip_xattrs() changes any record.
    bool covers_xattrs() const noexcept { return covers_xattrs_; }
    /// Makes the extended attributes of purged versions unknown. Returns whether the record has changed.
    bool strip_xattrs(stored_record& r) const {
        bool has_changed = false;
        for (edit& e : r.edits) {
            for (auto* side : {&e.before, &e.after}) {
                if (!has_xattrs(*side) || purge_of(e, r) < first_index_of(r)) continue;
                (*side)->entry.metadata = (*side)->entry.metadata->only(~xattrs_part);
                has_changed = true;
            }
        }
        return has_changed;
    }

    /// Whether the sorted `needed` chunks include the manifest of a purged content that no file of `tree` has.
    bool has_former_among(const std::vector<content_hash>& needed, const folder::tree& tree) const {
        std::set<content_hash> former = manifests_;
        std::erase_if(former, [&](const content_hash& one) { return !std::ranges::binary_search(needed, one); });
        if (!former.empty()) tree.for_each([&](const folder::entry& e) { former.erase(e.manifest); });
        return !former.empty();
    }

private:
    enum class pass : std::uint8_t { moves, files, contents, done };

    /// A path that purged files had between two indexes.
    struct name {
        std::string path;
        log_index from;
        log_index to;
        log_index purge;
    };
    struct directory_move {
        std::string from;
        std::string to;
        log_index index;
    };
    /// A file, and the index at which it became a conflict copy.
    using conflict_copy = std::pair<entry_id, log_index>;

    void add_move(const edit& e, log_index index) {
        if (e.before && e.after && e.after->entry.type == folder::entry_type::directory &&
            e.before->entry.where != e.after->entry.where)
            moves_.push_back({e.before->path, e.after->path, index});
    }

    /// The records of the files in a directory do not show its moves.
    void follow_moves() {
        std::vector<name> earlier = names_;
        const std::size_t given = names_.size();
        for (const directory_move& m : moves_) add_other_names(names_, m.from, m.to, m.index, /*is_later=*/true);
        for (auto m = moves_.rbegin(); m != moves_.rend(); ++m)
            add_other_names(earlier, m->to, m->from, m->index, /*is_later=*/false);
        names_.insert(names_.end(), earlier.begin() + static_cast<std::ptrdiff_t>(given), earlier.end());
        moves_ = {};
    }

    /// Adds what the `names` that involve the directory `known` are called on the other side of its move at `index`.
    static void add_other_names(std::vector<name>& names, const std::string& known, const std::string& other,
                                log_index index, bool is_later) {
        for (std::size_t i = 0, count = names.size(); i < count; ++i) {
            const name n = names[i];
            const bool is_above = folder::is_within(n.path, known);
            if (index < n.from || index > n.to || !(is_above || folder::is_within(known, n.path))) continue;
            const name added{is_above ? other + n.path.substr(known.size()) : other, is_later ? index : n.from,
                             is_later ? n.to : index, n.purge};
            const auto includes = [&](const name& has) {
                return has.purge == added.purge && has.from <= added.from && has.to >= added.to &&
                       folder::is_within(added.path, has.path);
            };
            if (std::ranges::none_of(names, includes)) names.push_back(added);
        }
    }

    /// The record of a conflict may have expired, or lie in a gap. The name of the copy then tells its original.
    void add_file(const edit& e, log_index index) {
        for (const auto* side : {&e.before, &e.after}) {
            if (!*side) continue;
            const std::string& path = (*side)->path;
            const std::string original = e.conflict_of.empty() ? folder::without_conflict_marks(path) : e.conflict_of;
            const std::string unhidden =
                e.conflict_of.empty() ? folder::without_conflict_marks(path, /*was_hidden=*/true) : original;
            for (const name& n : names_)
                if (n.from <= index && index <= n.to &&
                    (folder::is_within(path, n.path) || folder::is_within(original, n.path) ||
                     folder::is_within(unhidden, n.path)))
                    raise(files_[(*side)->entry.id], n.purge);
        }
        add_conflict(e, index);
    }

    /// A record names the winner of a conflict only by its path. The next edit at that place reveals its id.
    void add_conflict(const edit& e, log_index index) {
        if (e.before)
            if (const auto copies = copies_beside_.extract(e.before->entry.where))
                for (const conflict_copy& copy : copies.mapped()) winners_.emplace(copy, e.before->entry.id);
        if (!e.after || e.conflict_of.empty()) return;
        const folder::entry& copy = e.after->entry;
        const folder::placement contested{copy.where.parent, std::string(folder::split_last(e.conflict_of).second)};
        copies_beside_[contested].emplace_back(copy.id, index);
    }

    /// A node may purge late. A file that a move made a conflict copy after the purge keeps its former versions.
    void follow_conflicts() {
        for (const auto& [copy, winner] : winners_) {
            const auto& [id, since] = copy;
            const auto named = files_.find(winner);
            if (named != files_.end() && since <= named->second) raise(files_[id], named->second);
        }
    }

    /// A file that was removed in a gap may have had any name before.
    log_index purge_of(const edit& e, const stored_record& r) const {
        const auto file = files_.find((e.before ? e.before : e.after)->entry.id);
        log_index purge = file == files_.end() ? log_index{} : file->second;
        if (r.gap_from && !e.after)
            for (const name& n : names_) raise(purge, n.purge);
        return purge;
    }

    static bool has_xattrs(const std::optional<placed_entry>& side) {
        return side && side->entry.metadata->xattrs && !side->entry.metadata->xattrs->empty();
    }

    void add_content(const edit& e, const stored_record& r) {
        const log_index purge = purge_of(e, r);
        if (purge < first_index_of(r)) return;
        covers_xattrs_ = covers_xattrs_ || has_xattrs(e.before) || has_xattrs(e.after);
        for (const auto* side : {&e.before, &e.after}) {
            if (!*side || (*side)->entry.size == 0) continue;
            const folder::entry& version = (*side)->entry;
            raise(contents_[version.hash], purge);
            if (!version.manifest.empty()) manifests_.insert(version.manifest);
        }
    }

    static void raise(log_index& value, log_index at_least) noexcept { value = std::max(value, at_least); }

    pass pass_ = pass::moves;
    bool covers_xattrs_ = false;
    std::vector<name> names_;
    std::vector<directory_move> moves_;
    std::map<folder::placement, std::vector<conflict_copy>> copies_beside_;
    std::map<conflict_copy, entry_id> winners_;
    std::map<entry_id, log_index> files_;         ///< with the index of the newest purge that names each
    std::map<content_hash, log_index> contents_;  ///< likewise
    std::set<content_hash> manifests_;            ///< of the large ones among them
};

}  // namespace lockstep::history
