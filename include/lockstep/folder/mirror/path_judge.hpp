// Says how one path stands, by comparing the disk, the local tree and the committed tree. See docs/operating/troubleshooting.md.
#pragma once

#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/local/path_state.hpp>
#include <lockstep/folder/mirror/scan/ignored_names.hpp>
#include <lockstep/folder/mirror/write/write_obstacles.hpp>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::sync {

struct path_on_disk {
    error_code root_error{};
    std::optional<file_status> status{};  ///< empty if the path is missing or out of reach
    ignore_view ignore{};
};

/// Reads the rules too, since no scan may have seen their last change yet. Blocking.
template <file_system FileSystem>
path_on_disk look_at_path(FileSystem& fs, const root_location& where, const std::string& path, ignore_view ignore) {
    auto opened = open_root(fs, where);
    if (!opened) return {.root_error = opened.error()};
    path_on_disk found{.ignore = std::move(ignore)};
    found.ignore.update(read_rule_file(fs, opened->root, found.ignore.file));
    const split_path at(path);
    if (auto parent = fs.open_directory_at(opened->root, at.parent))
        if (const auto status = fs.status_at(*parent, at.name)) found.status = *status;
    return found;
}

/// Does no I/O. Lifetime: all arguments must outlive this object.
class path_judge {
public:
    path_judge(const folder::tree& committed, const edit_tracker& tracker, const write_obstacles& obstacles,
               const std::string& path, const path_on_disk& disk)
        : committed_(committed), tracker_(tracker), obstacles_(obstacles), path_(path), disk_(disk),
          here_(tracker.local().find_path(path)), there_(committed.find(committed.resolve(path).value_or(root_entry))) {
    }

    path_standing standing(bool is_reader = false) const {
        path_standing out = judge();
        if (is_reader && out.state == path_state::sending)
            out = {path_state::arriving, "it was edited on this reader, and is not set back yet"};
        if (there_) out.version = std::max(there_->content_version, there_->placement_version);
        return out;
    }

private:
    path_standing judge() const {
        if (disk_.root_error)
            return {path_state::unknown, "the replicated directory cannot be read: " + disk_.root_error.message()};
        if (path_.empty()) return {path_state::in_sync, "it is the replicated directory"};
        if (folder::is_reserved(path_)) return {path_state::skipped, "it belongs to the node"};
        for (const auto& [id, held] : tracker_.held())
            if (lies_in(path_, held.path)) return {path_state::held, about(held.path) + explain(held)};
        for (std::string above = path_; !above.empty(); above = split_path(above).parent)
            if (const auto skipped = tracker_.skipped().find(above); skipped != tracker_.skipped().end())
                return {path_state::skipped, about(above) + explain(skipped->second)};
        return here_ || there_ ? of_known() : of_new();
    }

    path_standing of_new() const {
        path_standing out{path_state::unknown, "neither this node nor the cluster has it"};
        if (const folder::ignore_rule* const rule = matching_rule()) {
            out = {path_state::ignored, "it matches " + describe(*rule), *rule};
            if (!disk_.ignore.file.error.empty()) out.reason += ", as it was before it became unusable";
            if (!disk_.status) out.reason += "; this node does not have it";
        } else if (disk_.status && disk_.status->type == file_type::other) {
            out = {path_state::skipped, explain(skip_reason::special)};
        } else if (disk_.status &&
                   disk_.ignore.withholds(path_, disk_.status->type == file_type::directory, tracker_.local())) {
            out = {path_state::skipped, explain(skip_reason::withheld)};
        } else if (disk_.status) {
            out = {path_state::sending, "it is new, and this node has not proposed it yet"};
        }
        out.is_nowhere = !disk_.status;
        return out;
    }

    path_standing of_known() const {
        if (has_undecided_edit()) return {path_state::sending, "an edit on this node is not committed yet"};
        if (here_ && differs_on_disk())
            return {path_state::sending, "it has changed on this node, which has not proposed the edit yet"};
        if (is_written() && here_->fit) return {path_state::skipped, explain(*here_->fit)};
        if (is_written() && has_unequal_xattrs(*here_))
            return {path_state::skipped, explain(why_unequal_xattrs(*here_))};
        if (is_written()) return {path_state::in_sync, in_sync_reason()};
        for (const entry_id id : {here_ ? here_->id : root_entry, there_ ? there_->id : root_entry})
            if (const auto why = obstacles_.obstacle_of(id))
                return {path_state::unwritable, about(why->path) + why->why};
        if (there_) return {path_state::arriving, "a committed edit is not written to this node yet"};
        if (obstacles_.is_left_over(here_->id))
            return {path_state::removed, "the cluster has removed it. It stays here while it holds unreplicated files"};
        return {path_state::arriving, "its removal or move is not written to this node yet"};
    }

    bool has_undecided_edit() const {
        if (here_ && there_ && here_->id == there_->id) return tracker_.is_busy(here_->id);
        // A directory above may be moving.
        const auto is_busy_from = [this](const auto& tree, auto at) {
            while (at && !tracker_.is_busy(at->id)) at = tree.find(at->where.parent);
            return static_cast<bool>(at);
        };
        return is_busy_from(tracker_.local(), here_) || is_busy_from(committed_, there_);
    }
    bool differs_on_disk() const { return !disk_.status || !same_thing_but_ctime(*disk_.status, here_->disk); }
    bool is_written() const {
        if (!here_ || !there_ || here_->id != there_->id || here_->hash != there_->hash) return false;
        return here_->mode == there_->mode && here_->metadata == there_->metadata &&
               (here_->type != folder::entry_type::file || here_->mtime_ns == there_->mtime_ns);
    }

    std::string in_sync_reason() const {
        const folder::ignore_rule* const rule = matching_rule();
        const std::string text = "this node has the committed version";
        return rule ? text + ". It matches " + describe(*rule) + ", but replicated paths stay replicated" : text;
    }

    const folder::ignore_rule* matching_rule() const {
        return disk_.ignore.find(path_, disk_.status && disk_.status->type == file_type::directory);
    }
    static std::string describe(const folder::ignore_rule& rule) {
        return "`" + rule.pattern + "` in line " + std::to_string(rule.line) + " of " +
               std::string(folder::ignore_file_name);
    }
    /// The beginning of a reason that concerns `path`, which may be a directory above.
    std::string about(const std::string& path) const { return path == path_ ? std::string() : path + ": "; }

    const folder::tree& committed_;
    const edit_tracker& tracker_;
    const write_obstacles& obstacles_;
    const std::string& path_;
    const path_on_disk& disk_;
    known_record here_;           ///< empty if the local tree lacks the path
    const folder::entry* there_;  ///< null if the committed tree lacks the path
};

}  // namespace lockstep::sync
