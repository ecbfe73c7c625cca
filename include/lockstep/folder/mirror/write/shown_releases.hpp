// Keeps a link on this disk, and the release that it leads to, usable while the node catches up. publications.hpp delays
// the switch. This part handles names that the cluster has used again, as `blue` and `green` are. Does no I/O.
//
//   the link leads elsewhere by now     changes in the shown release wait until the link has switched
//   it is back, at a new directory      that one is filled under a temporary name, and then takes the name
//   it is back, at the same directory   the files must change in place, so they wait until all contents are here
#pragma once

#include <lockstep/folder/mirror/large/large_file_builder.hpp>
#include <lockstep/folder/mirror/local/volumes.hpp>
#include <lockstep/folder/mirror/write/backlog.hpp>
#include <lockstep/folder/mirror/write/publications.hpp>
#include <lockstep/folder/mirror/write/write_obstacles.hpp>

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// `Context` is a mirror_context. Lifetime: all arguments must outlive this object.
template <class Context>
class shown_releases {
public:
    shown_releases(Context& context, sync::backlog& backlog, sync::publications& publications,
                   const write_obstacles& obstacles, large_file_builder<Context>& builder)
        : context_(context), backlog_(backlog), publications_(publications), obstacles_(obstacles), builder_(builder) {}

    /// Has scans read the links that are going to be replaced, unless their targets are known: records have only a
    /// hash. Returns whether such a scan is still to come. Call between scans.
    bool read_links() {
        if (publications_.empty()) asked_.clear();
        publications_.for_each_link([&](const folder::entry& link, log_index) {
            const sync::known_record old = link_at(link.where);
            if (!old || context_.link_targets.knows(old->hash) || !asked_.insert(old->id).second) return;
            context_.tracker.suspect(old->id, context_.generation);
            unread_.insert(*local_.path_of(old->id));
        });
        context_.collect_scans();
        std::erase_if(unread_, [this](const std::string& path) { return !context_.scans.is_ready(path); });
        return !unread_.empty();
    }
    /// Call when a scan of the path has ended.
    void was_read(const std::string& path) { unread_.erase(path); }

    /// Call for each plan. Takes the entries out of `entries` that must not change a shown release yet, and defers them.
    void defer_changes(std::vector<entry_id>& entries) {
        find_releases();
        std::erase_if(unbuilt_, [this](entry_id id) { return has_content(id); });
        if (unbuilt_.empty() && !refilled_.empty()) {
            refilled_.clear();
            backlog_.ready_all();
        }
        for (const entry_id id : std::exchange(entries, {})) {
            if (waits_for_link(id) || waits_for_contents(id)) backlog_.defer(id);
            else entries.push_back(id);
        }
    }

    /// Whether the entry's steps wait for the switch of a link, so that no link may wait for the entry. What a link is
    /// known to need never waits for another one.
    bool waits_for_link(entry_id id) const {
        if (shown_.empty() || backlog_.since(id) < publications_.first_switch()) return false;
        return touches(id, shown_) && !sync::lies_in_any(committed_.path_of(id).value_or(""), goals_);
    }

    /// After `rm current; ln -s v2 current`, the new link is another entry. Lets it replace the old one all the same,
    /// so that the name is never missing. `entries` may have either of the two, and `wanted` is the tree for which they
    /// are planned. Returns whether the local tree has changed.
    bool adopt_links(const std::vector<entry_id>& entries, const folder::tree& wanted) {
        bool has_adopted = false;
        for (const entry_id id : entries) {
            const folder::entry* link = wanted.find(id);
            if (const sync::known_record gone = link ? std::nullopt : local_.find(id))
                link = wanted.find(wanted.child(gone->where.parent, gone->where.name).value_or(id));
            if (!link || link->type != folder::entry_type::symlink) continue;
            const sync::known_record old = link_at(link->where);
            // A scan may be about to find that a user has moved the old link.
            if (!old || committed_.find(old->id) || context_.scans.awaits(*local_.path_of(old->id))) continue;
            if (context_.tracker.adopt_link(*link)) has_adopted = true;
        }
        return has_adopted;
    }

private:
    void find_releases() {
        shown_.clear();
        goals_.clear();
        if (publications_.empty()) returned_.clear();
        std::map<std::string, std::string> leaving;  // the old release, by the path of its link
        publications_.for_each_link([&](const folder::entry& link, log_index index) {
            const sync::known_record old = link_at(link.where);
            const std::string shown = old && old->content_version != link.content_version ? end_of(local_, *old) : "";
            if (shown.empty()) return;
            if (shown != end_of(committed_, link)) leaving[*committed_.path_of(link.id)] = shown;
            else if (returned_.emplace(link.id, index).second) refill(shown, index);
        });
        if (leaving.empty()) return;
        publications_.for_each_link(
            [&](const folder::entry& link, log_index) { goals_.insert(end_of(committed_, link)); });
        // A link inside a release that is held back could never switch.
        std::set<std::string> all;
        for (const auto& [link, shown] : leaving) all.insert(shown);
        for (const auto& [link, shown] : leaving)
            if (!sync::lies_in_any(link, all)) shown_.insert(shown);
    }

    bool waits_for_contents(entry_id id) const { return !refilled_.empty() && touches(id, refilled_); }

    /// Whether the entry is going to be written in one of the releases, or to leave one.
    bool touches(entry_id id, const std::set<std::string>& releases) const {
        return obstacles_.arrival_of(id) == sync::arrival::expected &&
               (sync::lies_in_any(local_.path_of(id).value_or(""), releases) ||
                sync::lies_in_any(committed_.path_of(id).value_or(""), releases));
    }

    sync::known_record link_at(const folder::placement& where) const {
        const sync::known_record there = local_.find_at(where);
        return there && there->type == folder::entry_type::symlink && local_.path_of(there->id) ? there : std::nullopt;
    }

    /// The path that a link leads to. Empty if that is unknown, the root, or outside of it.
    template <class Tree, class Link>
    std::string end_of(const Tree& tree, const Link& link) const {
        const sync::link_way way = context_.link_targets.way(tree, *tree.path_of(link.id), link.hash);
        return way.empty() ? "" : way.back();
    }

    /// Call for a link that is back at `release`, since the command at `index`.
    void refill(const std::string& release, log_index index) {
        const auto top = committed_.resolve(release), old = local_.resolve(release);
        if (!top || !old || !committed_.is_directory(*top)) return;
        const bool is_replaced = !local_.find(*top) && !committed_.find(*old);
        if (is_replaced && !obstacles_.must_reuse_directory(*top)) return publications_.add_directory(*top, index);
        if (!refilled_.insert(release).second) return;
        std::vector<entry_id> removed;
        backlog_.for_each_from(publications_.first_switch(), [&](entry_id id) {
            const folder::entry* const e = committed_.find(id);
            if (!e && sync::lies_in(local_.path_of(id).value_or(""), release)) removed.push_back(id);
            if (e && !e->manifest.empty() && committed_.is_ancestor(*top, id)) unbuilt_.insert(id);
        });
        // A file that was removed and made anew then stays until its successor is written.
        for (const entry_id id : removed) backlog_.move_back(id, index + 1);
    }

    /// Starts to build a large file if necessary. Returns true also if the file need not or cannot be written.
    bool has_content(entry_id id) {
        const folder::entry* const e = committed_.find(id);
        if (!e || e->manifest.empty() || obstacles_.arrival_of(id) != sync::arrival::expected) return true;
        if (const sync::known_record here = local_.find(id); here && here->hash == e->hash) return true;
        const std::string path = *committed_.path_of(id);
        return builder_.prepare(
            {id, e->content_version, e->manifest, e->hash, e->size, path, sync::volume_of(local_, path)});
    }

    Context& context_;
    const folder::tree& committed_ = context_.committed;
    const sync::local_tree& local_ = context_.tracker.local();
    sync::backlog& backlog_;
    sync::publications& publications_;
    const write_obstacles& obstacles_;
    large_file_builder<Context>& builder_;

    std::set<entry_id> asked_;                           ///< links whose scan was requested
    std::set<std::string> unread_;                       ///< the paths of those whose scan is still to come
    std::set<std::pair<entry_id, log_index>> returned_;  ///< the switches for which refill() was called
    std::set<std::string> shown_;                        ///< releases that links on this disk are going to leave
    std::set<std::string> goals_;                        ///< releases that they are going to lead to
    std::set<std::string> refilled_;                     ///< releases that change in place, once `unbuilt_` is empty
    std::set<entry_id> unbuilt_;                         ///< their large files that are not complete in staging yet
};

}  // namespace lockstep::detail
