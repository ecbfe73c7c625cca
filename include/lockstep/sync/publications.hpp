// Delays a change of a link or a renamed directory until its content is complete. Such a change can publish a whole
// tree at once, for example a new release of a web site. It takes effect on this disk once everything below its target
// that was committed before it has arrived. Until then, the planner works with a tree without this change. Decides
// only.
#pragma once

#include <lockstep/folder/tree.hpp>
#include <lockstep/sync/backlog.hpp>
#include <lockstep/sync/staging.hpp>

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

class publications {
public:
    /// A link was created or changed at `index`. It points to the path `goal`.
    void add_link(entry_id link, log_index index, std::string goal) { waiting_[link] = {index, std::move(goal), {}}; }
    /// A directory was moved at `index`.
    void add_directory(entry_id directory, log_index index) { waiting_[directory] = {index, std::nullopt, {}}; }
    bool empty() const noexcept { return waiting_.empty(); }
    /// Lets all changes take effect at once, even if content is missing.
    void give_up() {
        waiting_.clear();
        held_.clear();
    }

    /// The tree that the disk should hold next. `may_wait_for(entry_id)` returns whether the entry will arrive at some
    /// time.
    template <class F>
    folder::tree next_tree(const folder::tree& committed, const local_tree& local, const backlog& behind,
                           F may_wait_for) {
        held_.clear();
        folder::tree next = committed;
        for (auto at = waiting_.begin(); at != waiting_.end();) {
            const folder::entry* const wanted = committed.find(at->first);
            const bool is_directory = wanted && wanted->type == folder::entry_type::directory;
            const log_index since = at->second.index;
            bool stays = wanted && is_change(*wanted, local.find(wanted->id));
            if (stays && lacks_something(at->first, at->second, committed, behind, may_wait_for))
                is_directory ? hold_directory(next, *wanted, local, behind, since) : hold_link(next, *wanted, local);
            else stays = stays && is_directory && add_displaced(next, wanted->where, local, behind, since);
            at = stays ? std::next(at) : waiting_.erase(at);
        }
        return next;
    }
    /// Whether the last next_tree() differs from the committed tree in this entry.
    bool is_held(entry_id id) const { return held_.contains(id); }

private:
    using placement = folder::placement;

    struct publication {
        log_index index;
        std::optional<std::string> goal;  ///< set for a link
        entry_id lacks;                   ///< an entry that is still missing, if known
    };

    static bool is_change(const folder::entry& wanted, const local_record* here) {
        return !here || here->where != wanted.where || here->hash != wanted.hash;
    }

    template <class F>
    bool lacks_something(entry_id id, publication& p, const folder::tree& committed, const backlog& behind,
                         F may_wait_for) const {
        const auto goal = p.goal ? committed.resolve(*p.goal) : std::optional(id);
        if (!goal) return false;
        const auto is_missing = [&](entry_id other) {
            const bool inside = other == *goal || *goal == root_entry || committed.is_ancestor(*goal, other);
            return inside && committed.find(other) && !waiting_.contains(other) && may_wait_for(other);
        };
        if (const auto since = behind.since(p.lacks); since && *since <= p.index && is_missing(p.lacks)) return true;
        return behind.any_up_to(p.index, [&](entry_id other) {
            if (!is_missing(other)) return false;
            p.lacks = other;
            return true;
        });
    }

    /// Keeps the link as it is on this disk, or absent.
    void hold_link(folder::tree& next, const folder::entry& wanted, const local_tree& local) {
        const local_record* const here = local.find(wanted.id);
        if (here && here->parked) return;
        const bool has_moved = here && here->where != wanted.where;
        if (has_moved && !next.is_directory(here->where.parent)) return;
        if (has_moved && next.child(here->where.parent, here->where.name)) return;
        const auto there = local.child(wanted.where.parent, wanted.where.name);
        if (!here && there) return;  // the link replaces another entry
        held_.insert(wanted.id);
        next.erase(wanted.id);
        if (here) next.put(as_it_is(wanted, *here));
    }

    /// Keeps the directory at its old place, or creates it under a temporary name, until it is complete. The directory
    /// that it replaces stays in place, with the entries that were removed from it since.
    void hold_directory(folder::tree& next, const folder::entry& wanted, const local_tree& local, const backlog& behind,
                        log_index index) {
        const local_record* const here = local.find(wanted.id);
        if (here && here->parked) return;
        const placement before =
            here ? here->where : folder::placement{wanted.where.parent, temporary_name(wanted.where.name, wanted.id)};
        const bool is_possible = next.is_directory(before.parent) && before.parent != wanted.id &&
                                 !next.is_ancestor(wanted.id, before.parent) && !next.child(before.parent, before.name);
        const auto there = local.child(wanted.where.parent, wanted.where.name);
        if (!is_possible) return;
        const folder::entry* const replaced = there ? next.find(*there) : nullptr;
        if (there && !replaced && local.find(*there)->type != folder::entry_type::directory) return;
        folder::entry held = here ? as_it_is(wanted, *here) : wanted;
        held.where = before;
        const folder::placement place = wanted.where;
        next.put(held);
        held_.insert(wanted.id);
        if (!there || *there == wanted.id) return;
        if (replaced && (replaced->where == place || next.is_ancestor(replaced->id, place.parent))) return;
        next.put(replaced ? as_it_is(*replaced, *local.find(*there)) : entry_of(*local.find(*there)));
        held_.insert(*there);
        behind.for_each_after(index, [&](entry_id id) { hold_removed(next, id, *there, local); });
    }

    /// Renames the directory at a place to a temporary name if the cluster has removed it. Another one can then take
    /// the place at once, and not after the removal of each file. Returns false if there is no such directory.
    bool add_displaced(folder::tree& next, const placement& place, const local_tree& local, const backlog& behind,
                       log_index index) {
        const auto there = local.child(place.parent, place.name);
        if (!there || next.find(*there) || local.find(*there)->type != folder::entry_type::directory) return false;
        folder::entry aside = entry_of(*local.find(*there));
        aside.where.name = temporary_name(place.name, *there);
        if (!next.is_directory(place.parent) || next.child(place.parent, aside.where.name)) return false;
        next.put(aside);
        held_.insert(*there);
        behind.for_each_after(index, [&](entry_id id) { hold_removed(next, id, *there, local); });
        return true;
    }

    /// Keeps an entry that the cluster has removed, if it is below a directory that stays.
    void hold_removed(folder::tree& next, entry_id id, entry_id top, const local_tree& local) {
        std::vector<const local_record*> way;
        for (const local_record* here = local.find(id); here && here->id != top; here = local.find(here->where.parent))
            way.push_back(here);
        if (way.empty() || way.back()->where.parent != top) return;
        for (auto here = way.rbegin(); here != way.rend() && !next.child((*here)->where.parent, (*here)->where.name);
             ++here) {
            if (next.find((*here)->id)) return;  // it was moved elsewhere
            next.put(entry_of(**here));
            held_.insert((*here)->id);
        }
    }

    static folder::entry entry_of(const local_record& here) {
        folder::entry e;
        e.id = here.id;
        e.type = here.type;
        e.mode = here.mode;
        e.mtime_ns = here.mtime_ns;
        e.content_version = here.content_version;
        return as_it_is(std::move(e), here);
    }

    static folder::entry as_it_is(folder::entry e, const local_record& here) {
        e.where = here.where;
        e.placement_version = here.placement_version;
        if (e.type == folder::entry_type::directory) return e;
        e.hash = here.hash;
        e.size = here.size;
        e.content_version = here.content_version;
        return e;
    }

    std::map<entry_id, publication> waiting_;
    std::set<entry_id> held_;
};

}  // namespace lockstep::sync
