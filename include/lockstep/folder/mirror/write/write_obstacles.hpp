// Explains why committed files and directories are not on this disk yet, and which of them need a user to act. A path
// may be unwritable, collide with another name, or be occupied by an unreplicated file such as a socket. It may also be
// "held": missing on this disk without evidence of a removal. Does no I/O.
#pragma once

#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/local/status.hpp>
#include <lockstep/folder/mirror/write/backlog.hpp>
#include <lockstep/folder/mirror/write/publications.hpp>
#include <lockstep/folder/mirror/write/taken_names.hpp>
#include <lockstep/folder/mirror/write/unwritable.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace lockstep {

class write_obstacles {
public:
    /// Lifetime: all arguments must outlive this object.
    write_obstacles(const folder::tree& committed, const sync::edit_tracker& tracker, const sync::backlog& backlog,
                    const unwritable_paths& unwritable, const taken_names& names)
        : committed_(committed), tracker_(tracker), backlog_(backlog), unwritable_(unwritable), names_(names) {}

    /// Whether a user must act before the entry, or a directory above it, can be written.
    bool needs_person(entry_id id) const {
        const auto& skipped = tracker_.skipped();
        std::string path = skipped.empty() ? std::string{} : committed_.path_of(id).value_or("");
        while (id != root_entry) {
            if (unwritable_.items().contains(id) || names_.contains(id) || tracker_.blocked().contains(id) ||
                tracker_.held().contains(id) || tracker_.held_opening_of(id) || skipped.contains(path) ||
                (!skipped.empty() && is_taken_by_left_over(id, path)))
                return true;
            const folder::entry* const wanted = committed_.find(id);
            if (!wanted) return false;
            id = wanted->where.parent;
            path = sync::split_path(path).parent;
        }
        return false;
    }

    /// Whether this node may lack the content of a file that it cannot write.
    bool may_lack_content() const {
        return std::ranges::any_of(unwritable_.items(), [](const auto& item) {
            return item.second.why == errc::no_content || item.second.why == errc::no_space;
        });
    }

    /// Whether a path is not written because the directory service does not answer.
    bool waits_for_lookups() const {
        return std::ranges::any_of(unwritable_.items(), [](const auto& item) { return !item.second.account.empty(); });
    }

    /// Whether this is a directory that the cluster removed, but that stays on this disk because it contains something
    /// that is not replicated, such as a socket or an ignored file. The directory of a mounted disk does not count: a
    /// user can unmount the disk. Complexity: linear in the directories below it.
    bool is_left_over(entry_id id) const {
        if (tracker_.with_ignored().empty() && tracker_.skipped().empty()) return false;
        const sync::known_record here = tracker_.local().find(id);
        if (!here || here->type != folder::entry_type::directory || committed_.find(id)) return false;
        if (is_mounted_disk(*here)) return false;
        const auto path = tracker_.local().path_of(id);
        const auto children = tracker_.local().children(id);
        if (!path || !std::ranges::all_of(children, [this](entry_id child) { return is_left_over(child); }))
            return false;
        const auto inside = tracker_.skipped().lower_bound(*path + "/");
        return !children.empty() || tracker_.with_ignored().contains(id) ||
               (inside != tracker_.skipped().end() && sync::lies_in(inside->first, *path));
    }

    /// Whether the directory is left over, and has ignored names at some depth. Scans report when the last one is gone,
    /// so its removal needs no retry until then.
    bool stays_for_ignored(entry_id id) const {
        return !tracker_.with_ignored().empty() && is_left_over(id) && has_ignored_below(id);
    }

    /// Whether the entry was removed under a temporary name, as after `rm -r app; mv new app`, in a directory that stays.
    bool has_lasting_temporary_name(entry_id id) const {
        const sync::known_record here = tracker_.local().find(id);
        return here && committed_.is_directory(here->where.parent) && sync::name_before_temporary(here->where.name);
    }

    /// Returns `next`, the tree to be written, with a left_over_name() for each directory that stays for its ignored
    /// files, and is one of `entries` or has the place of one. So ignored files keep no committed entry from this disk.
    folder::tree with_left_overs_aside(folder::tree next, const std::vector<entry_id>& entries) const {
        if (tracker_.with_ignored().empty()) return next;
        for (const entry_id id : entries) {
            const folder::entry* const wanted = next.find(id);
            const auto there = wanted ? tracker_.local().child(wanted->where.parent, wanted->where.name) : id;
            if (!there || next.find(*there) || !stays_for_ignored(*there)) continue;
            const sync::local_record record = *tracker_.local().find(*there);
            const std::string name = sync::name_before_temporary(record.where.name).value_or(record.where.name);
            folder::entry aside = folder::entry_of(record);
            aside.where.name = sync::left_over_name(name, record.id);
            // Another node may have given its own left-over directory to the cluster, under the same name.
            for (int number = 2; next.child(aside.where.parent, aside.where.name); ++number)
                aside.where.name = sync::left_over_name(name, record.id) + "-" + std::to_string(number);
            next.put(aside);
        }
        return next;
    }

    sync::arrival arrival_of(entry_id id) const {
        if (unwritable_.items().contains(id)) return sync::arrival::after_repair;
        return needs_person(id) || is_left_over(id) ? sync::arrival::not_awaited : sync::arrival::expected;
    }

    /// Whether the existing directory at the entry's committed path must stay. A mount point or an unreplicated file in
    /// it prevents its removal.
    bool must_reuse_directory(entry_id id) const {
        const std::string path = committed_path(id);
        const auto inside = tracker_.skipped().lower_bound(path + "/");
        const bool has_skipped = inside != tracker_.skipped().end() && sync::lies_in(inside->first, path);
        return has_skipped || tracker_.local().has_mount_or_held_in(path);
    }

    /// The first committed log index whose changes are not all on this disk yet, if any. Ignores removed directories
    /// that remain only because they contain unreplicated files.
    std::optional<log_index> first_behind() const {
        if (tracker_.skipped().empty()) return backlog_.first();
        return backlog_.first_of([this](entry_id id) { return !is_left_over(id); });
    }

    /// Whether the entry may be at, above or below `path`, on this disk or in the tree of log index `index`.
    bool concerns(entry_id id, log_index index, const std::string& path) const {
        if (path.empty()) return true;
        // After a later move, the committed tree no longer tells where the entry was.
        for (const folder::entry* at = committed_.find(id); at; at = committed_.find(at->where.parent))
            if (at->placement_version > index) return true;
        if (const auto wanted = committed_.path_of(id); wanted && folder::overlaps(*wanted, path)) return true;
        return tracker_.local().contains(id) && folder::overlaps(tracker_.local().last_path_of(id).value_or(""), path);
    }

    /// Whether this disk lacks one of `edits` up to `index` that concerns `path`. Ignores what first_behind() ignores.
    /// Complexity: linear in the backlog, except while the entry that the last call has found is still missing.
    bool lacks(log_index index, const std::string& path, const sync::awaited_edits& edits = {}) const {
        const auto is_lacking = [&](entry_id id) {
            if (!backlog_.may_lack(id, edits) || !concerns(id, index, path)) return false;
            if (!tracker_.skipped().empty() && is_left_over(id)) return false;
            last_lacking_ = id;
            return true;
        };
        const auto since = backlog_.since(last_lacking_);
        return (since && *since <= index && is_lacking(last_lacking_)) || backlog_.any_up_to(index, is_lacking);
    }

    /// Lists the paths that a user must fix before this disk has all changes of `path` up to log index `index`, each
    /// with its reason. Empty if there are none.
    std::string paths_at(log_index index, const std::string& path = {}) const {
        named_paths named;
        if (!may_need_person()) return {};
        (void)backlog_.any_up_to(index, [&](entry_id id) {
            if (concerns(id, index, path)) name(id, named);
            return false;
        });
        return named.text();
    }

    /// What a user must fix before the entry can be written: the entry or a directory above it, and the reason.
    std::optional<skipped_path> obstacle_of(entry_id id) const {
        named_paths named;
        while (id != root_entry && named.first.empty()) {
            name(id, named);
            const folder::entry* const wanted = committed_.find(id);
            id = wanted ? wanted->where.parent : root_entry;
        }
        return named.first.empty() ? std::nullopt : std::optional(named.first.front());
    }

    void fill(mirror_status& status) const {
        for (const auto& [id, trouble] : unwritable_.items()) {
            const auto [path, why] = describe(id, trouble);
            if (!status.unwritable.add(path, why)) break;
        }
        status.unwritable.count = unwritable_.items().size();
        names_.for_each([&](entry_id id) {
            if (!unwritable_.items().contains(id)) (void)status.unwritable.add(committed_path(id), name_is_taken());
        });
        for (const std::string& path : left_for_ignored()) {
            const bool is_local = tracker_.local().find_path(path)->placement_version == folder::version{};
            (void)status.left_over.add(path, std::string(is_local ? "not" : "removed") +
                                                 " in the cluster, but it holds ignored files here");
        }
        if (tracker_.skipped().empty()) return;
        backlog_.for_each([&](entry_id id, log_index) {
            const bool is_named = unwritable_.items().contains(id) || names_.contains(id);
            const auto path = is_named ? std::nullopt : committed_.path_of(id);
            if (path && is_taken_by_left_over(id, *path)) (void)status.unwritable.add(*path, in_the_way(*path));
        });
    }

    /// Describes what the writer waits for, as text for debugging.
    std::string explain() const {
        std::string text = ", unwritable " + std::to_string(unwritable_.items().size());
        backlog_.for_each([&](entry_id id, log_index index) {
            const auto* wanted = committed_.find(id);
            const auto local = tracker_.local().find(id);
            text += "; behind since " + std::to_string(index.value) + ": ";
            text += wanted ? "committed at " + committed_.path_of(id).value_or("?") : "removed in the cluster";
            if (!local) text += ", not here";
            else if (local->parked) text += ", parked in staging";
            else text += ", here at " + tracker_.local().path_of(id).value_or("? below " + local->where.name);
            if (tracker_.held().contains(id)) text += ", held";
            else if (tracker_.blocked().contains(id)) text += ", unreadable";
            else if (tracker_.is_contested(id)) text += ", recorded at two places";
            else if (tracker_.is_busy(id)) text += ", undecided";
        });
        return text;
    }

private:
    bool has_ignored_below(entry_id id) const {
        if (tracker_.with_ignored().contains(id)) return true;
        return std::ranges::any_of(tracker_.local().children(id),
                                   [this](entry_id child) { return has_ignored_below(child); });
    }

    /// The paths of the directories that stay for their ignored files, without those below another.
    std::set<std::string> left_for_ignored() const {
        const sync::local_tree& local = tracker_.local();
        std::map<entry_id, bool> known;  // thousands of directories may share a parent
        const auto stays = [&](entry_id id) {
            const auto [at, is_new] = known.try_emplace(id);
            if (is_new) at->second = is_left_over(id);
            return at->second;
        };
        std::set<std::string> paths;
        for (entry_id id : tracker_.with_ignored()) {
            if (!stays(id)) continue;
            while (stays(local.find(id)->where.parent)) id = local.find(id)->where.parent;
            paths.insert(*local.path_of(id));
        }
        return paths;
    }

    bool may_need_person() const {
        return !unwritable_.items().empty() || !names_.empty() || !tracker_.blocked().empty() ||
               !tracker_.held().empty() || !tracker_.skipped().empty();
    }

    /// A barrier may ask before the first attempt to remove the directory, so the record decides. The error of an
    /// attempt reveals a mount that no scan has reported.
    bool is_mounted_disk(const sync::local_record& directory) const {
        if (directory.disk.mount == mount_point::yes && !sync::is_subvolume(directory)) return true;
        const auto failed = unwritable_.items().find(directory.id);
        return failed != unwritable_.items().end() && failed->second.why == errc::mounted;
    }

    /// If a user must act before the entry can be written, adds its path and the reason to `named`. An unwritable
    /// directory is listed without the files below it.
    void name(entry_id id, named_paths& named) const {
        const auto path = committed_.path_of(id);
        if (const auto at = unwritable_.items().find(id); at != unwritable_.items().end()) {
            const skipped_path trouble = describe(id, at->second);
            named.add(trouble.path, trouble.why);
        } else if (names_.contains(id)) {
            named.add(committed_path(id), name_is_taken());
        } else if (const auto blocked = tracker_.blocked().find(id); blocked != tracker_.blocked().end()) {
            named.add(blocked->second, in_the_way(blocked->second));
        } else if (const sync::held_entry* const held = held_above(id)) {
            named.add(path.value_or(tracker_.local().path_of(id).value_or(held->path)), sync::explain(*held));
        } else if (const std::string* const above = blocked_above(id); above && path) {
            named.add(*path, "the node cannot scan the directory " + *above);
        } else if (const auto opening = held_opening_above(id)) {
            named.add(opening->path, opening->reason());
        } else if (path && !tracker_.skipped().empty()) {
            // An unreplicated file such as a socket, or a directory that contains one, may occupy the path.
            if (tracker_.skipped().contains(*path) || is_taken_by_left_over(id, *path))
                named.add(*path, in_the_way(*path));
        }
    }

    /// The path and its error. Once the user has unmounted a volume that another node renamed, gives the next step.
    skipped_path describe(entry_id id, const unwritable_paths::item& trouble) const {
        const auto held = tracker_.held().find(id);
        const bool is_unmounted = held != tracker_.held().end() && held->second.why == sync::hold::disk_absent;
        if (trouble.why != errc::mounted || !is_unmounted || !committed_.find(id))
            return {trouble.path, trouble.reason()};
        return {committed_path(id),
                "the disk of " + held->second.path + " was renamed on another node: mount it at its new path"};
    }

    std::string committed_path(entry_id id) const { return committed_.path_of(id).value_or(""); }
    static std::string name_is_taken() { return make_error_code(errc::name_taken).message(); }

    /// Returns the entry or its nearest ancestor that is missing without evidence of a removal, or nullptr. Searches
    /// both the local and the committed tree, since another node may have moved the entry.
    const sync::held_entry* held_above(entry_id id) const {
        const auto& held = tracker_.held();
        const auto in = [&](const auto& tree) -> const sync::held_entry* {
            auto at = tree.find(id);
            for (std::size_t steps = 0; at && steps <= folder::depth_max; ++steps, at = tree.find(at->where.parent))
                if (const auto found = held.find(at->id); found != held.end()) return &found->second;
            return nullptr;
        };
        const sync::held_entry* const here = in(tracker_.local());
        return here ? here : in(committed_);
    }

    /// The path of a directory above the entry that scans cannot enter, or nullptr. Also nullptr if that directory is
    /// in the backlog, since name() then reports the directory itself.
    const std::string* blocked_above(entry_id id) const {
        for (const folder::entry* at = committed_.find(id); at; at = committed_.find(at->where.parent))
            if (const auto found = tracker_.blocked().find(at->id); found != tracker_.blocked().end())
                return backlog_.since(at->id) ? nullptr : &found->second;
        return nullptr;
    }

    std::optional<sync::held_opening> held_opening_above(entry_id id) const {
        for (const folder::entry* at = committed_.find(id); at; at = committed_.find(at->where.parent))
            if (auto opening = tracker_.held_opening_of(at->id)) return opening;
        return std::nullopt;
    }

    /// Whether `path`, which entry `id` needs, is occupied by a removed directory that still contains unreplicated
    /// files.
    bool is_taken_by_left_over(entry_id id, const std::string& path) const {
        const auto there = tracker_.local().resolve(path);
        return there && *there != id && is_left_over(*there) && !has_ignored_below(*there);
    }

    std::string in_the_way(const std::string& path) const {
        const auto& skipped = tracker_.skipped();
        const auto why = skipped.find(path), inside = skipped.lower_bound(path + "/");
        std::string text = "a local file or directory is in the way and cannot be replicated";
        if (why != skipped.end()) return text + ": " + sync::explain(why->second);
        if (inside == skipped.end() || !sync::lies_in(inside->first, path)) return text;
        return text + ": it contains " + inside->first + " (" + sync::explain(inside->second) + ")";
    }

    const folder::tree& committed_;
    const sync::edit_tracker& tracker_;
    const sync::backlog& backlog_;
    const unwritable_paths& unwritable_;
    const taken_names& names_;
    mutable entry_id last_lacking_;  ///< only speeds up lacks()
};

}  // namespace lockstep
