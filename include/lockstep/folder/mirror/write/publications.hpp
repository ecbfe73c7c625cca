// Delays the switch to a new release until the release is complete on this disk. Does no I/O.
//
// Changing a link (`ln -sfn v2 current`) or renaming a directory (`mv new site`) publishes many files at once. Such a
// change is a "publication", and the files are its "release". A publication waits until all files of the release that
// were committed before it are on this disk. Until then, the planner gets a copy of the committed tree without it.
//
// A deployment may carry entries over (`mv site/uploads new/`). They stay in the old release until only they are missing.
#pragma once

#include <lockstep/folder/mirror/local/link_targets.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>
#include <lockstep/folder/mirror/local/volumes.hpp>
#include <lockstep/folder/mirror/write/backlog.hpp>
#include <lockstep/folder/tree/move_order.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// Whether a committed file or directory that is missing on this disk is going to be written.
enum class arrival : std::uint8_t {
    expected,
    after_repair,  ///< writing it failed, and the node status lists it as unwritable
    not_awaited,
};

class publications {
public:
    /// `is_part`: entries can be moved into `committed` from outside. Lifetime: all arguments must outlive this object.
    publications(const folder::tree& committed, const local_tree& local, const backlog& behind,
                 const link_targets& targets, bool is_part = false)
        : committed_(committed), local_(local), behind_(behind), targets_(targets), is_part_(is_part) {}

    /// Call when the command at `index` has changed an entry.
    void add(entry_id id, log_index index) {
        const folder::entry* const e = committed_.find(id);
        // A link that comes in with its directory belongs to that release, and is no switch of its own.
        if (e && is_part_ && std::max(e->content_version, e->placement_version) < index) return;
        if (e && (is_link(*e) || (is_renamed_directory(*e) && e->placement_version == index))) wait(id, index);
    }
    /// Like add(), after a start or an installed snapshot, when the order of the changes is unknown.
    void add_unordered(entry_id id, log_index index) {
        const folder::entry* const e = committed_.find(id);
        if (!e || !(is_link(*e) || is_renamed_directory(*e))) return;
        // A link that has switched away and back is no change, but shown_releases.hpp needs to know of it.
        if (!is_change(*e) && !(is_link(*e) && local_.find(id)->content_version != e->content_version)) return;
        const bool replaces = local_.child(e->where.parent, e->where.name).has_value();
        if (replaces || waiting_.size() < new_names_max) wait(id, index);
    }
    /// Lets a new directory take its name only once it has all that was committed up to `index`.
    void add_directory(entry_id id, log_index index) { wait(id, index); }
    /// Lets the waiting switches count from an earlier index, so that the removals since then wait for them too.
    void date_back(log_index index) noexcept { first_switch_ = std::min(first_switch_, index); }
    /// Calls f(link, index) for each committed link that waits. Leaves out those that wait for unwritable files, as
    /// keep_whole() does.
    template <class F>
    void for_each_link(F f) const {
        for (const auto& [id, p] : waiting_) {
            const folder::entry* const e = committed_.find(id);
            if (e && is_link(*e) && p.awaits != arrival::after_repair) f(*e, p.index);
        }
    }
    /// The index of the oldest switch that this disk lacks. Precondition: !empty().
    log_index first_switch() const noexcept { return first_switch_; }
    bool empty() const noexcept { return waiting_.empty(); }
    bool contains(entry_id id) const { return waiting_.contains(id); }
    /// Stops waiting, so that links and directories switch to their incomplete releases. Publications that wait for
    /// unwritable files keep waiting: the node status lists those files, so an administrator can repair them.
    void give_up() {
        std::erase_if(waiting_, [](const auto& p) { return p.second.awaits != arrival::after_repair; });
        delayed_.clear();
        held_.clear();
    }

    /// The committed tree without the changes that must still wait. `arrival_of(entry_id)` returns an `arrival`.
    /// The tree of a part is valid only for planning the entries `planned`.
    template <class F>
    folder::tree next_tree(F arrival_of, const std::vector<entry_id>& planned = {}) {
        delayed_before_ = std::exchange(delayed_, {});
        held_.clear();
        folder::tree next = committed_;
        for (auto at = waiting_.begin(); at != waiting_.end();)
            at = delay(next, at->first, at->second, arrival_of) ? std::next(at) : waiting_.erase(at);
        delay_removals(next, planned);
        std::erase_if(held_, [&](entry_id id) { return !delay_carrying(next, id); });
        return next;
    }
    /// Whether the last next_tree() differs from the committed tree in this entry.
    bool is_delayed(entry_id id) const { return delayed_.contains(id) || held_.contains(id); }

private:
    using placement = folder::placement;

    /// Once this many publications wait, add_unordered() accepts only those that replace an existing name. Each waiting
    /// publication slows down every batch, and a new node may receive many thousands of links.
    static constexpr std::size_t new_names_max = 256;

    struct publication {
        log_index index;
        entry_id lacks{};  ///< a file of the release that was missing last time; it is checked first
        arrival awaits = arrival::expected;
        std::optional<std::vector<entry_id>> carried{};  ///< the entries from the old release, once needed
    };

    void wait(entry_id id, log_index index) {
        first_switch_ = waiting_.empty() ? index : std::min(first_switch_, index);
        waiting_[id] = {index};
    }

    static bool is_link(const folder::entry& e) { return e.type == folder::entry_type::symlink; }
    static bool is_renamed_directory(const folder::entry& e) {
        return e.type == folder::entry_type::directory && e.placement_version > e.content_version;
    }
    bool is_change(const folder::entry& wanted) const {
        const known_record here = local_.find(wanted.id);
        return !here || here->where != wanted.where || here->hash != wanted.hash;
    }

    /// After `rm current; ln -s v2 current`, the new link is another entry than the one on this disk.
    bool is_removed_link(entry_id on_disk) const {
        return !committed_.find(on_disk) && local_.find(on_disk)->type == folder::entry_type::symlink;
    }

    /// Whether the entry is at its committed path already, but in a directory that another one is going to replace.
    bool is_carried(entry_id id) const {
        const known_record here = local_.find(id);
        const folder::entry* const wanted = here ? committed_.find(id) : nullptr;
        return wanted && here->where.parent != wanted->where.parent && local_.path_of(id) == committed_.path_of(id);
    }

    /// The entries that readers reach through `entry`: a directory itself, or the entries that a link resolves to.
    template <class Tree, class Entry>
    std::vector<entry_id> shown_by(const Tree& tree, const Entry& entry) const {
        if (entry.type == folder::entry_type::directory) return {entry.id};
        std::vector<entry_id> ids;
        for (const std::string& path : targets_.way(tree, tree.path_of(entry.id).value_or(""), entry.hash))
            if (const auto id = tree.resolve(path)) ids.push_back(*id);
        return ids;
    }

    /// If the release of the link or directory `id` is incomplete, undoes the change of `id` in `next`. Returns whether
    /// `id` must stay in `waiting_`.
    template <class F>
    bool delay(folder::tree& next, entry_id id, publication& p, F arrival_of) {
        const folder::entry* const wanted = committed_.find(id);
        if (!wanted || !is_change(*wanted)) return false;
        const std::vector<entry_id> goals = shown_by(committed_, *wanted);
        bool lacks_carried = false;
        const auto lacks = [&](arrival kind) {
            return lacks_something(p, goals, [&](entry_id other) {
                if (arrival_of(other) != kind) return false;
                if (kind != arrival::expected || !is_carried(other)) return true;
                lacks_carried = true;
                return false;
            });
        };
        // An unwritable file may stay so for long. Wait for it only if readers can use the old release meanwhile.
        const auto there = local_.child(wanted->where.parent, wanted->where.name);
        const bool replaces = there && is_still_committed(*there) && !std::ranges::contains(goals, root_entry);
        p.awaits = arrival::not_awaited;
        if (lacks(arrival::expected)) p.awaits = arrival::expected;
        else if (replaces && lacks(arrival::after_repair)) p.awaits = arrival::after_repair;
        const bool lacks_others = p.awaits != arrival::not_awaited;
        if (!lacks_others && lacks_carried) p.awaits = arrival::expected;

        const bool waits = p.awaits != arrival::not_awaited;
        if (!is_link(*wanted)) {
            if (waits) delay_directory(next, *wanted, p);
            if (lacks_others && there && delayed_.contains(*there)) hold_carried(id, p);
            return waits || rename_aside(next, wanted->where, p);
        }
        if (waits) delay_link(next, *wanted);
        if (!there || (*there != id && !is_removed_link(*there)) || arrival_of(id) != arrival::expected) return waits;
        for (entry_id shown : shown_by(local_, *local_.find(*there))) keep_whole(shown, p);
        return true;
    }

    /// Whether the old release, to which the link or directory `old` leads on this disk, is still in the committed
    /// tree.
    bool is_still_committed(entry_id old) const {
        const std::vector<entry_id> shown = shown_by(local_, *local_.find(old));
        return !shown.empty() &&
               std::ranges::all_of(shown, [this](entry_id id) { return committed_.find(id) != nullptr; });
    }

    template <class F>
    bool lacks_something(publication& p, const std::vector<entry_id>& goals, F counts) const {
        if (goals.empty()) return false;
        const auto is_missing = [&](entry_id other) {
            const auto holds_it = [&](entry_id goal) {
                return other == goal || goal == root_entry || committed_.is_ancestor(goal, other);
            };
            return !waiting_.contains(other) && !delayed_before_.contains(other) && committed_.find(other) &&
                   std::ranges::any_of(goals, holds_it) && counts(other);
        };
        if (const auto since = behind_.since(p.lacks); since && *since <= p.index && is_missing(p.lacks)) return true;
        return behind_.any_up_to(p.index, [&](entry_id other) {
            if (!is_missing(other)) return false;
            p.lacks = other;
            return true;
        });
    }

    /// Resets the link in `next` to its state on this disk. A link that is not on this disk yet is erased from `next`.
    void delay_link(folder::tree& next, const folder::entry& wanted) {
        const known_record here = local_.find(wanted.id);
        if (here && here->parked) return;
        const bool has_moved = here && here->where != wanted.where;
        if (has_moved && !next.is_directory(here->where.parent)) return;
        if (has_moved && next.child(here->where.parent, here->where.name)) return;
        const auto there = local_.child(wanted.where.parent, wanted.where.name);
        const bool follows_link = there && is_removed_link(*there);
        if (!here && there && !follows_link) return;  // the link replaces another kind of entry
        delayed_.insert(wanted.id);
        next.erase(wanted.id);
        if (here) next.put(as_it_is(wanted, *here));
        if (follows_link) put_back(next, *there);
    }

    /// Changes `next` so that the incomplete directory `wanted` stays at its old path, or gets a temporary name if it
    /// cannot be renamed from there or must not stay there. The old release stays at the final path, including files that the cluster has removed
    /// since.
    void delay_directory(folder::tree& next, const folder::entry& wanted, const publication& p) {
        const known_record here = local_.find(wanted.id);
        if (here && here->parked) return;
        const placement before =
            here && is_one_volume(here->where.parent, wanted.where.parent) && !shuts_out(*here, wanted)
                ? here->where
                : folder::placement{wanted.where.parent, temporary_name(wanted.where.name, wanted.id)};
        const bool is_possible = next.is_directory(before.parent) && before.parent != wanted.id &&
                                 !next.is_ancestor(wanted.id, before.parent) && !next.child(before.parent, before.name);
        const auto there = local_.child(wanted.where.parent, wanted.where.name);
        if (!is_possible) return;
        const folder::entry* const replaced = there ? next.find(*there) : nullptr;
        if (there && !replaced && local_.find(*there)->type != folder::entry_type::directory) return;
        folder::entry delayed = here && !shuts_out(*here, wanted) ? as_it_is(wanted, *here) : wanted;
        if (here) delayed.placement_version = here->placement_version;
        delayed.where = before;
        const folder::placement place = wanted.where;
        next.put(delayed);
        delayed_.insert(wanted.id);
        if (!there || *there == wanted.id) return;
        if (replaced && (replaced->where == place || next.is_ancestor(replaced->id, place.parent))) return;
        if (replaced && shuts_out(*local_.find(*there), *replaced)) return;
        next.put(replaced ? as_it_is(*replaced, *local_.find(*there)) : folder::entry_of(*local_.find(*there)));
        delayed_.insert(*there);
        keep_whole(*there, p);
    }

    /// Whether a directory goes to another parent and is closed to somebody on the way. That must not wait, since a secret
    /// may have been written into it afterwards.
    bool shuts_out(const local_record& here, const folder::entry& wanted) const {
        if (here.where.parent == wanted.where.parent) return false;
        const bool has_other_accounts = (here.metadata->differences(*wanted.metadata) & ~xattrs_part) != 0;
        return folder::detail::access_by_rights(here.mode, wanted.mode, has_other_accounts).shuts_out ||
               folder::detail::access_by_move(local_, here.where.parent, committed_, wanted.where.parent).shuts_out;
    }

    /// True also if one of the directories has no path on this disk.
    bool is_one_volume(entry_id a, entry_id b) const {
        if (a == b || !local_.has_mount_or_held()) return true;
        const auto in_a = local_.path_of(placement{a, "."}), in_b = local_.path_of(placement{b, "."});
        return !in_a || !in_b || volume_of(local_, *in_a) == volume_of(local_, *in_b);
    }

    void hold_carried(entry_id release, publication& p) {
        if (!p.carried) {
            p.carried.emplace();
            behind_.for_each_from({}, [&](entry_id id) {
                if (is_carried(id) && committed_.is_ancestor(release, id)) p.carried->push_back(id);
            });
        }
        held_.insert(p.carried->begin(), p.carried->end());
    }

    /// Leaves a carried entry at its place in the old release. Returns false if `next` does not allow that.
    bool delay_carrying(folder::tree& next, entry_id id) {
        if (!is_carried(id) || !next.find(id)) return false;
        const local_record here = *local_.find(id);
        const entry_id parent = here.where.parent;
        if (!put_back(next, parent) || next.is_ancestor(id, parent) || next.child(parent, here.where.name))
            return false;
        next.put(as_it_is(*next.find(id), here));
        return true;
    }

    /// If the cluster has removed the directory that this disk has at `place`, gives it a temporary name in `next`. The
    /// new release can then take the path without waiting for each old file to be deleted. Returns whether it did so.
    bool rename_aside(folder::tree& next, const placement& place, const publication& p) {
        const auto there = local_.child(place.parent, place.name);
        if (!there || next.find(*there) || local_.find(*there)->type != folder::entry_type::directory) return false;
        folder::entry aside = folder::entry_of(*local_.find(*there));
        aside.where.name = temporary_name(place.name, *there);
        if (!next.is_directory(place.parent) || next.child(place.parent, aside.where.name)) return false;
        next.put(aside);
        delayed_.insert(*there);
        keep_whole(*there, p);
        return true;
    }

    /// Delays removals below `top`, the old release, since readers use it until `p` takes effect. Exception: if `p`
    /// waits for unwritable files, the disk may be full, and the removals may free the space that is needed.
    void keep_whole(entry_id top, const publication& p) {
        if (p.awaits != arrival::after_repair) whole_.insert(top);
    }

    void delay_removals(folder::tree& next, const std::vector<entry_id>& planned) {
        if (whole_.empty()) return;
        const auto delay_removal = [&](entry_id id) {
            if (!next.find(id) && !delayed_.contains(id) && is_in_old_release(id)) put_back(next, id);
        };
        if (is_part_) {
            // Here each deployment may remove a whole release, which is too much to put back for each batch.
            std::set<entry_id> asked = whole_;
            asked.insert(planned.begin(), planned.end());
            for (const entry_id id : asked)
                if (behind_.since(id) >= first_switch_) delay_removal(id);
        } else {
            behind_.for_each_from(first_switch_, delay_removal);
        }
        whole_.clear();
    }

    bool is_in_old_release(entry_id id) const {
        for (known_record here = local_.find(id); here && !here->parked; here = local_.find(here->where.parent))
            if (whole_.contains(here->id) || whole_.contains(here->where.parent)) return true;
        return false;
    }

    /// Adds a removed entry and its removed ancestors to `next` again. Returns false if one of their names is taken.
    bool put_back(folder::tree& next, entry_id id) {
        if (next.is_directory(id)) return true;
        const known_record here = local_.find(id);
        if (!here || here->parked || next.find(id)) return false;
        if (!put_back(next, here->where.parent) || next.child(here->where.parent, here->where.name)) return false;
        next.put(folder::entry_of(*here));
        delayed_.insert(id);
        return true;
    }

    static folder::entry as_it_is(folder::entry e, const local_record& here) {
        if (e.where.parent != here.where.parent) {  // the planner will order the new rights and the move
            e.mode = here.mode;
            e.metadata = here.metadata;
        }
        e.where = here.where;
        e.placement_version = here.placement_version;
        if (e.type == folder::entry_type::directory) return e;
        e.hash = here.hash;
        e.size = here.size;
        if (e.type == folder::entry_type::symlink) e.metadata = here.metadata;
        e.content_version = here.content_version;
        return e;
    }

    const folder::tree& committed_;
    const local_tree& local_;
    const backlog& behind_;
    const link_targets& targets_;
    const bool is_part_;
    std::set<entry_id> whole_;  ///< the top of each old release
    /// Removals from an old release wait from this index on. A node that has missed several switches still shows the
    /// release that the first of them has replaced, so later publications do not advance it.
    log_index first_switch_;
    std::map<entry_id, publication> waiting_;
    std::set<entry_id> delayed_;
    std::set<entry_id> held_;  ///< carried entries that stay in their old release; their publication waits for them
    /// Entries that the previous next_tree() delayed. No publication waits for these, or two could wait for each other.
    std::set<entry_id> delayed_before_;
};

}  // namespace lockstep::sync
