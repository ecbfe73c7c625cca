// Orders the steps of a plan with a depth-first walk: each entry comes after the ones that it depends on.
// Entries that depend on each other in a cycle are parked: moved temporarily to the staging directory. The
// interface is in folder/tree/planner.hpp.
#pragma once

#include <lockstep/folder/tree/apply.hpp>
#include <lockstep/folder/tree/impl/disk_overlay.hpp>
#include <lockstep/folder/tree/move_order.hpp>
#include <lockstep/folder/tree/path.hpp>
#include <lockstep/folder/tree/plan.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::folder::detail {

template <disk_view View, class Busy>
class planner {
public:
    planner(const tree& committed, const View& local, Busy is_busy, plan_limits limits, metadata_scope scope,
            std::function<bool(entry_id)> stays, std::function<bool(entry_id)> shields)
        : committed_(committed), disk_(local), is_busy_(std::move(is_busy)), limits_(limits), scope_(scope),
          stays_(std::move(stays)), shields_(std::move(shields)) {}

    plan run(const std::vector<entry_id>& entries) {
        std::vector<entry_id> todo = entries;
        // An entry that had to wait for another entry's steps may succeed in the next round. Stop after a round without
        // new steps.
        for (bool progress = true; !todo.empty() && progress;) {
            const std::size_t before = plan_.actions.size();
            std::vector<entry_id> again;
            states_.clear();
            for (const entry_id id : todo) {
                if (id != root_entry && plan_entry(id) == verdict::waits) again.push_back(id);
            }
            again.append_range(std::exchange(unfinished_, {}));
            tidy(again);
            todo = std::move(again);
            progress = !full() && plan_.actions.size() != before;
        }
        for (const entry_id id : todo) (full() ? plan_.rest : plan_.deferred).push_back(id);
        set_final_modes();
        tidy(plan_.deferred);
        tidy(plan_.rest);
        return std::move(plan_);
    }

private:
    enum class verdict : std::uint8_t {
        done,
        waits,    ///< try again later: another entry's steps must come first, or the plan is full
        blocked,  ///< by a local edit that is not committed yet, by a directory that stays, or by leave_to_next_plan()
    };
    struct state {
        bool working = false;
        verdict is = verdict::waits;
    };
    using kind = action::kind;

    /// Limits the recursion in a chain of renames: a needs the name of b, b needs the name of c, and so on. At this
    /// depth, the entry in the way is moved to staging instead of to its final name.
    static constexpr int chain_max = 32;

    static void tidy(std::vector<entry_id>& ids) {
        std::sort(ids.begin(), ids.end());
        ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
    }

    void deepest_first(std::vector<entry_id>& ids) const {
        std::sort(ids.begin(), ids.end(),
                  [&](entry_id a, entry_id b) { return std::pair(disk_.depth(b), a) < std::pair(disk_.depth(a), b); });
    }

    bool full() const noexcept { return plan_.actions.size() >= limits_.actions_max || bytes_ >= limits_.bytes_max; }

    verdict plan_entry(entry_id id) {
        if (const auto known = states_.find(id); known != states_.end())
            return known->second.working ? verdict::waits : known->second.is;
        if (full()) return verdict::waits;
        if (has_uncommitted_edit(id)) {
            plan_.deferred.push_back(id);
            states_[id] = {false, verdict::blocked};
            return verdict::blocked;
        }
        states_[id].working = true;
        working_.push_back(id);
        const entry* wanted = committed_.find(id);
        const verdict is = wanted ? place_entry(*wanted) : remove_entry(id);
        working_.pop_back();
        states_[id] = {false, is};
        if (is == verdict::blocked) plan_.deferred.push_back(id);
        if (is == verdict::waits && full()) plan_.interrupted.push_back(id);
        return is;
    }

    /// Asks once for each entry, since the files of a plan share few ancestors.
    bool is_busy(entry_id id) {
        const auto [at, is_new] = busy_.try_emplace(id);
        if (is_new) at->second = is_busy_(id);
        return at->second;
    }

    /// Whether the entry or one of its ancestors has an uncommitted edit. Checks the ancestors both in the committed
    /// tree and on the disk, which differ after a move.
    bool has_uncommitted_edit(entry_id id) {
        if (is_busy(id)) return true;
        const entry* wanted = committed_.find(id);
        for (; wanted; wanted = committed_.find(wanted->where.parent)) {
            if (is_busy(wanted->id)) return true;
        }
        const local_entry* there = disk_.find(id);
        for (; there; there = disk_.find(there->where.parent)) {
            if (is_busy(there->id)) return true;
        }
        return false;
    }

    // ---- entries that must exist

    verdict place_entry(const entry& wanted) {
        const access_change move = access_by_move_to(wanted);
        if (move.lets_in && shields(wanted)) return postpone_move(wanted, move);
        if (change_before_move(wanted, move)) return leave_to_next_plan(wanted.id);
        const entry_id parent = wanted.where.parent;
        if (parent != root_entry) {
            // Move the future ancestors to their final places first. One of them may still be inside this directory
            // (a/b becomes b/a), and a directory cannot be moved into itself.
            if (const verdict v = plan_entry(parent); v != verdict::done) return v;
        }
        const local_entry* there = disk_.find(wanted.id);
        if (there && (there->type != wanted.type || has_no_common_place(*there, wanted, move))) {
            if (const verdict v = remove_entry(wanted.id); v != verdict::done) return v;
            there = nullptr;
        }
        if (there && !there->parked && there->where == wanted.where) return update_entry(wanted);
        if (!postponed_.empty() && there && disk_.is_below(wanted.id, parent)) return postpone_move(wanted, move);
        if (!there && wanted.type == entry_type::file && lies_in_any(not_closed_, parent)) return verdict::blocked;
        if (there && !make_reachable(*there)) return verdict::waits;
        if (const verdict v = free_place(wanted.where, wanted.id); v != verdict::done) return v;
        there = disk_.find(wanted.id);
        if (!there) return create_entry(wanted);
        const bool shuts_files_in = move.shuts_out && wanted.type == entry_type::directory;
        const bool changes_later =
            shuts_files_in || (rights_change(*there, wanted).lets_in && there->where.parent != parent);
        move_to(*there, wanted.where, wanted.placement_version);
        return changes_later ? leave_to_next_plan(wanted.id) : update_entry(wanted);
    }

    /// A power failure can keep a later step of one plan, and lose an earlier one.
    verdict leave_to_next_plan(entry_id id) {
        busy_[id] = true;
        opened_.erase(id);
        return verdict::blocked;
    }

    /// Gives an entry its new rights and content at its old place, if they must precede its move. Returns whether it
    /// needed a step.
    bool change_before_move(const entry& wanted, access_change move) {
        const local_entry* const there = disk_.find(wanted.id);
        if (!there || there->where.parent == wanted.where.parent || there->type != wanted.type) return false;
        if (there->type == entry_type::symlink || !disk_.path_of(wanted.id)) return false;
        if (has_no_common_place(*there, wanted, move)) return false;
        if (!changes_before_move(move, rights_change(*there, wanted), there->hash != wanted.hash)) return false;

        const std::size_t steps = plan_.actions.size();
        update_entry(unmoved(wanted));
        return plan_.actions.size() != steps;
    }

    /// Whether the old content must not show at the new place, and the new one cannot be written at the old place. Such a
    /// file is removed and created anew.
    bool has_no_common_place(const local_entry& there, const entry& wanted, access_change move) const {
        if (there.type != entry_type::file || there.hash == wanted.hash) return false;
        return (move.lets_in && (move.shuts_out || !disk_.path_of(there.id))) ||
               lies_in_any(changing_hands_, there.where.parent);
    }

    entry unmoved(entry wanted) const {
        const local_entry& there = *disk_.find(wanted.id);
        wanted.where = there.where;
        wanted.placement_version = there.placement_version;
        return wanted;
    }

    // ---- directories that must not let more people in yet

    access_change access_by_move_to(const entry& wanted) const {
        const local_entry* const there = disk_.find(wanted.id);
        return there ? access_by_move(disk_, there->where.parent, committed_, wanted.where.parent) : access_change();
    }
    access_change rights_change(const local_entry& there, const entry& wanted) const {
        return access_by_rights(there.mode, wanted.mode, has_other_accounts(there, wanted));
    }

    /// Asks once for each directory, so that the steps of this plan do not count: a power failure could lose them.
    bool shields(const entry& wanted) {
        const local_entry* const there = disk_.find(wanted.id);
        if (!shields_ || !there || there->type != entry_type::directory || wanted.type != there->type) return false;
        const auto [at, is_new] = shielding_.try_emplace(wanted.id);
        if (is_new) at->second = shields_(wanted.id);
        return at->second;
    }

    /// Leaves a directory at its old place. It counts as done, so that the entries in it get their steps there.
    verdict postpone_move(const entry& wanted, access_change move) {
        if (disk_.find(wanted.id)->parked) unpark(wanted.id);
        if (!make_reachable(*disk_.find(wanted.id))) return verdict::waits;
        postponed_.insert(wanted.id);
        if (move.shuts_out) {
            not_closed_.insert(wanted.id);
            changing_hands_.insert(wanted.id);
        }
        plan_.deferred.push_back(wanted.id);
        return update_entry(unmoved(wanted));
    }

    /// Returns `wanted` without the rights that the directory cannot give yet.
    entry with_safe_rights(entry wanted) {
        const local_entry there = *disk_.find(wanted.id);
        if (!rights_change(there, wanted).lets_in || !shields(wanted)) return wanted;
        plan_.deferred.push_back(wanted.id);
        if (has_other_accounts(there, wanted)) {
            not_closed_.insert(wanted.id);
            wanted.metadata = there.metadata;
        }
        wanted.mode = common_mode(there, wanted);
        wanted.metadata = edited(wanted.metadata, wanted.mode);
        return wanted;
    }

    bool lies_in_any(const std::set<entry_id>& directories, entry_id id) const {
        if (directories.empty()) return false;
        for (const local_entry* above = disk_.find(id); above; above = disk_.find(above->where.parent))
            if (directories.contains(above->id)) return true;
        return false;
    }
    /// Such a directory must not be parked, since no step could reach the entries that the postponed move waits for.
    bool has_postponed_move(entry_id top) const {
        return std::ranges::any_of(postponed_, [&](entry_id id) { return id == top || disk_.is_below(top, id); });
    }

    /// Frees the name of an entry without changing who can reach it.
    verdict rename_aside(entry_id id) {
        const local_entry there = *disk_.find(id);
        if (has_uncommitted_edit(id) || !disk_.path_of(id)) return verdict::blocked;
        move_to(there, free_place_in(there.where.parent, there), there.placement_version);
        plan_.deferred.push_back(id);
        return verdict::done;
    }

    // ---- contents and rights

    verdict create_entry(const entry& wanted) {
        local_entry result = as_wanted(wanted);
        grant_access(wanted.where.parent, /*write=*/true);
        const std::string path = *disk_.path_of(wanted.where);
        if (wanted.type == entry_type::directory) {
            if (!scope_.has_owners()) result.mode |= 0300u;  // u+wx, to create the children; see set_final_modes()
            if (result.mode != wanted.mode) {
                result.users_mode = wanted.mode;
                opened_.insert(wanted.id);
            }
            emit(kind::make_directory, path, {}, result);
        } else {
            bytes_ += wanted.size;
            emit(kind::write_content, path, {}, result);
        }
        return verdict::done;
    }

    /// Updates the content, attributes and versions of an entry that already has the right name and parent.
    verdict update_entry(const entry& wanted) {
        if (wanted.type == entry_type::directory) return update_directory(with_safe_rights(wanted));
        const local_entry there = *disk_.find(wanted.id);
        const local_entry result = as_wanted(wanted);
        if (there == result) return verdict::done;
        if (there.hash != wanted.hash || there.size != wanted.size) {
            grant_access(wanted.where.parent, /*write=*/true);
            bytes_ += wanted.size;
            emit(kind::write_content, *disk_.path_of(wanted.id), {}, result);
        } else if (has_rights_of(there, result) && there.mtime_ns == result.mtime_ns) {
            emit(kind::adopt, *disk_.path_of(wanted.id), {}, result);
        } else {
            grant_access(wanted.where.parent, /*write=*/false);
            emit(kind::set_attributes, *disk_.path_of(wanted.id), {}, result);
        }
        return verdict::done;
    }

    verdict update_directory(const entry& wanted) {
        const local_entry there = *disk_.find(wanted.id);
        const local_entry result = as_wanted(wanted);
        if (there == result) return verdict::done;
        if (has_rights_of(there, result)) {
            emit(kind::adopt, *disk_.path_of(wanted.id), {}, result);
            return verdict::done;
        }
        const std::uint32_t lost_bits = wider_for_others(there.mode, wanted.mode);
        if (scope_.has_owners() || lost_bits != 0) restrict_directory(there, wanted);
        opened_.insert(wanted.id);
        // A new file must not outlast a power failure that opens its directory again.
        const bool is_closed = (lost_bits & 0011) != 0 && committed_.has_children(wanted.id);
        return is_closed ? leave_to_next_plan(wanted.id) : verdict::done;
    }

    /// Sets a directory's new owner and ACLs, and takes permissions away, before the steps below it. If that fails, no
    /// new file arrives under the old rights. set_final_modes() adds the new permissions.
    void restrict_directory(const local_entry& there, const entry& wanted) {
        local_entry result = there;
        result.has_outdated_rights = false;
        result.mode = common_mode(there, wanted);
        if (!scope_.has_owners()) result.mode |= 0700u;  // the writer sets any other mode only at the end of its batch
        grant_access(there.where.parent, /*write=*/false);
        result.metadata = edited(wanted.metadata, result.mode);
        if (has_rights_of(there, result)) return;
        // Until the directory is opened, a save in it is made in a closed place, and must say so (late_edits.hpp).
        const std::uint32_t mode = committed_.find(wanted.id)->mode;
        result.users_mode = (wider_for_others(mode, result.mode) & 0011) != 0 ? users_mode_of(there) : mode;
        emit(kind::set_attributes, *disk_.path_of(wanted.id), {}, result);
    }

    /// The wanted mode without the permissions that others do not have yet.
    std::uint32_t common_mode(const local_entry& there, const entry& wanted) const {
        const std::uint32_t mode = wanted.mode ^ wider_for_others(wanted.mode, there.mode);
        // Linux ignores an ACL whose mask is empty, so an account that it shuts out would get the others' rights.
        const bool is_masked = scope_.has_owners() && has_acl(wanted.metadata);
        return is_masked && (mode & 070) == 0 && ((wanted.mode | there.mode) & 070) != 0 ? mode & ~007u : mode;
    }

    bool has_other_accounts(const local_entry& there, const entry& wanted) const {
        return (scope_.outdated(there.metadata, wanted.metadata) & ~xattrs_part) != 0;
    }
    bool has_rights_of(const local_entry& there, const local_entry& wanted) const {
        return there.mode == wanted.mode && !there.has_outdated_rights &&
               scope_.outdated(there.metadata, wanted.metadata) == 0;
    }

    /// Returns the target state of an entry on disk. A directory keeps its current mtime and a symlink its current
    /// mode, because those are not replicated.
    local_entry as_wanted(const entry& wanted) const {
        local_entry result;
        if (const local_entry* there = disk_.find(wanted.id)) result = *there;
        result.id = wanted.id;
        result.where = wanted.where;
        result.type = wanted.type;
        if (wanted.type != entry_type::symlink) take_users_mode(result, wanted.mode);
        if (wanted.type != entry_type::directory) result.mtime_ns = wanted.mtime_ns;
        result.hash = wanted.hash;
        result.size = wanted.size;
        result.metadata = wanted.metadata;
        result.has_outdated_rights = false;
        result.content_version = wanted.content_version;
        result.placement_version = wanted.placement_version;
        result.parked = false;
        return result;
    }

    // ---- occupied names

    /// Frees the name `where` for `id`. The entry that has this name is moved or removed as the committed tree
    /// requires. If that is not possible yet, it is moved to staging.
    verdict free_place(const placement& where, entry_id id) {
        auto holder = disk_.child(where);
        if (!holder || *holder == id) return verdict::done;
        if (chain_ < chain_max) {
            ++chain_;
            const verdict v = plan_entry(*holder);
            --chain_;
            holder = disk_.child(where);
            if (!holder || *holder == id) return verdict::done;
            if (full() || (v == verdict::blocked && !has_postponed_move(*holder))) return v;
        }
        return has_postponed_move(*holder) ? rename_aside(*holder) : park(*holder);
    }

    /// Moves `id` to the staging directory. No step can address the contents of a directory there. So descendants that
    /// must move before `id` can return go to staging separately, and first. These are the entries whose plan_entry()
    /// call is still running, and the future ancestors of `id`.
    verdict park(entry_id id) {
        if (!disk_.path_of(id)) return verdict::waits;
        if (has_postponed_move(id)) return verdict::blocked;
        std::vector<entry_id> out;
        for (const entry_id other : working_) {
            if (disk_.is_below(id, other)) out.push_back(other);
        }
        for (const entry* e = committed_.find(id); e; e = committed_.find(e->where.parent)) {
            if (disk_.is_below(id, e->id)) out.push_back(e->id);
        }
        tidy(out);
        deepest_first(out);
        out.push_back(id);
        for (const entry_id other : out) {
            if (is_busy(other)) return verdict::blocked;
        }
        for (const entry_id other : out) park_one(*disk_.find(other));
        return verdict::done;
    }

    void park_one(local_entry there) {
        grant_access(there.where.parent, /*write=*/true);
        if (there.type == entry_type::directory) grant_access(there.id, /*write=*/true);
        const std::string path = *disk_.path_of(there.id);
        there = *disk_.find(there.id);
        there.parked = true;
        unfinished_.insert(there.id);
        emit(kind::park, path, {}, there);
    }

    // ---- entries that must be removed

    verdict remove_entry(entry_id id) {
        const local_entry* found = disk_.find(id);
        if (!found) return verdict::done;
        if (!make_reachable(*found)) return verdict::waits;
        if (disk_.find(id)->type == entry_type::directory) {
            if (const verdict v = empty_directory(id); v != verdict::done) return v;
        }
        const local_entry there = *disk_.find(id);
        if (!there.parked) grant_access(there.where.parent, /*write=*/true);
        const auto path = there.parked ? std::string{} : *disk_.path_of(id);
        emit(there.type == entry_type::directory ? kind::remove_directory : kind::remove_file, path, {}, there);
        return verdict::done;
    }

    /// Moves everything out of a directory that will be removed. If a subdirectory stays, the others still leave: one of
    /// them may be about to take the directory's name.
    verdict empty_directory(entry_id directory) {
        std::vector<entry_id> inside = disk_.children(directory);
        if (inside.empty()) return verdict::done;
        if (disk_.find(directory)->parked) unpark(directory);
        bool must_stay = false;
        for (const entry_id id : inside) {
            if (stays_ && !committed_.find(id) && stays_(id)) {
                must_stay = true;
                continue;
            }
            const verdict v = plan_entry(id);
            const local_entry* there = disk_.find(id);
            if (!there || there->parked || there->where.parent != directory) continue;
            if (v == verdict::blocked || full()) return v;
            if (const verdict p = park(id); p != verdict::done) return p;
        }
        if (must_stay) return verdict::blocked;
        return disk_.children(directory).empty() ? verdict::done : verdict::waits;
    }

    /// Ensures that steps can address `e`: if an ancestor is parked in staging, moves that ancestor back. Returns false
    /// if an ancestor is unknown.
    bool make_reachable(const local_entry& e) {
        const local_entry* above = &e;
        if (e.parked) return true;
        while (above && !above->parked) {
            if (above->where.parent == root_entry) return true;
            above = disk_.find(above->where.parent);
        }
        if (!above) return false;
        unpark(above->id);
        return true;
    }

    /// Moves an entry out of staging, to its old directory if possible, else to the top level.
    void unpark(entry_id id) {
        const local_entry there = *disk_.find(id);
        const entry_id parent = there.where.parent;
        const bool returns = committed_.is_directory(parent) && is_directory(parent) && disk_.path_of(there.where);
        move_to(there, free_place_in(returns ? parent : root_entry, there), there.placement_version);
        unfinished_.insert(id);
    }
    /// In another directory, the entry's name may look free and yet be refused, as `a` beside `A` on a disk that ignores case.
    placement free_place_in(entry_id parent, const local_entry& e) const {
        if (parent == e.where.parent && !disk_.child(e.where)) return e.where;
        for (std::uint64_t n = 0;; ++n) {
            placement where{parent, conflict_name(e.where.name, e.id.session.node, e.placement_version, n)};
            if (!disk_.child(where)) return where;
        }
    }
    bool is_directory(entry_id id) const {
        const local_entry* there = disk_.find(id);
        return id == root_entry || (there && there->type == entry_type::directory);
    }

    // ---- steps

    void move_to(const local_entry& from, const placement& where, version placement_version) {
        const entry_id id = from.id;
        if (!from.parked) grant_access(from.where.parent, /*write=*/true);
        grant_access(where.parent, /*write=*/true);
        // Moving a directory to another parent changes its `..` entry, so the directory must be writable.
        if (from.type == entry_type::directory && !from.parked && from.where.parent != where.parent)
            grant_access(id, /*write=*/true);
        local_entry result = *disk_.find(id);
        const std::string path = result.parked ? std::string{} : *disk_.path_of(id);
        result.where = where;
        result.placement_version = placement_version;
        result.parked = false;
        unfinished_.erase(id);
        emit(kind::move, path, *disk_.path_of(where), result);
    }

    /// Adds chmod steps where the owner lacks search permission on `directory` or an ancestor. With `write`, also makes
    /// `directory` writable. set_final_modes() sets the final modes.
    void grant_access(entry_id directory, bool write) {
        if (scope_.has_owners()) return;  // such a node may write everywhere
        std::vector<entry_id> above;
        for (entry_id id = directory; id != root_entry;) {
            const local_entry* there = disk_.find(id);
            if (!there) break;
            above.push_back(id);
            id = there->where.parent;
        }
        for (auto id = above.rbegin(); id != above.rend(); ++id) {
            local_entry there = *disk_.find(*id);
            const std::uint32_t need = write && *id == directory ? 0300u : 0100u;
            if ((there.mode & need) == need || there.parked) continue;
            const auto path = disk_.path_of(*id);
            if (!path) continue;
            there.users_mode = users_mode_of(there);
            there.mode |= 0300u;
            opened_.insert(*id);
            emit(kind::set_attributes, *path, {}, there);
        }
    }

    /// Gives directories their final modes at the end of the plan. The deepest come first, because a parent's final
    /// mode may deny access to its children. The ancestors that must be opened for this are closed again whatever the
    /// limit. Otherwise plans could open and close them for ever, and never reach the directory.
    void set_final_modes() {
        std::size_t room = full() ? 0 : limits_.actions_max - plan_.actions.size();
        std::vector<entry_id> fitting;
        for (const entry_id id : take_opened()) {
            if (room == 0) {
                plan_.rest.push_back(id);
            } else if (!is_in_place(id)) {
                plan_.deferred.push_back(id);
            } else {
                fitting.push_back(id);
                --room;
            }
        }
        for (const entry_id id : fitting) grant_access(disk_.find(id)->where.parent, /*write=*/false);
        opened_.insert(fitting.begin(), fitting.end());
        for (const entry_id id : take_opened()) {
            if (is_in_place(id)) set_final_mode(with_safe_rights(*committed_.find(id)));
            else plan_.deferred.push_back(id);
        }
    }

    /// The directories that need their final modes, the deepest first.
    std::vector<entry_id> take_opened() {
        std::vector<entry_id> ids;
        for (const entry_id id : std::exchange(opened_, {}))
            if (committed_.find(id) && disk_.find(id)) ids.push_back(id);
        deepest_first(ids);
        return ids;
    }

    /// Precondition: the entry is both committed and on the disk.
    bool is_in_place(entry_id id) const {
        const entry& wanted = *committed_.find(id);
        const local_entry& there = *disk_.find(id);
        return there.where == wanted.where && there.type == wanted.type && disk_.path_of(id);
    }

    void set_final_mode(const entry& wanted) {
        const local_entry there = *disk_.find(wanted.id);
        const local_entry result = as_wanted(wanted);
        if (there == result) return;
        emit(has_rights_of(there, result) ? kind::adopt : kind::set_attributes, *disk_.path_of(wanted.id), {}, result);
    }

    void emit(kind what, std::string path, std::string to_path, const local_entry& result) {
        if (what == kind::adopt) {
            // The caller applies an `adopt` step to the local tree at once, before any step runs on the disk. If the
            // entry has an earlier step, such as a move, the local tree would show that move before it happened. So let
            // the earlier step set the new versions instead.
            const auto same = [&](const action& a) { return a.entry == result.id; };
            const auto step = std::find_if(plan_.actions.rbegin(), plan_.actions.rend(), same);
            if (step != plan_.actions.rend()) {
                step->result = result;
                disk_.put(result);
                return;
            }
        }
        plan_.actions.push_back({what, result.id, std::move(path), std::move(to_path), result});
        if (what == kind::remove_file || what == kind::remove_directory) {
            disk_.erase(result.id);
            unfinished_.erase(result.id);
        } else {
            disk_.put(result);
        }
    }

    const tree& committed_;
    disk_overlay<View> disk_;
    Busy is_busy_;
    plan_limits limits_;
    metadata_scope scope_;
    std::function<bool(entry_id)> stays_;    ///< may be empty
    std::function<bool(entry_id)> shields_;  ///< may be empty
    plan plan_;
    std::uint64_t bytes_ = 0;
    int chain_ = 0;
    std::map<entry_id, state> states_;
    std::map<entry_id, bool> busy_;
    std::map<entry_id, bool> shielding_;
    std::set<entry_id> postponed_;   ///< directories that stay at their old places
    std::set<entry_id> not_closed_;  ///< directories whose postponed change shuts somebody out; they get no new file
    std::set<entry_id> changing_hands_;  ///< those of them whose postponed change is a move
    std::vector<entry_id> working_;
    std::set<entry_id> unfinished_;  ///< entries that are in staging or at a temporary path
    std::set<entry_id> opened_;      ///< directories whose final mode must still be set
};

}  // namespace lockstep::folder::detail
