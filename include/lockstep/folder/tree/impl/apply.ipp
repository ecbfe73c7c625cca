#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/content/manifest.hpp>
#include <lockstep/folder/tree/apply.hpp>
#include <lockstep/folder/tree/impl/lock_rules.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

namespace lockstep::folder {

LOCKSTEP_DECL std::string_view to_string(outcome_kind kind) noexcept {
    switch (kind) {
        case outcome_kind::applied: return "applied";
        case outcome_kind::no_op: return "no_op";
        case outcome_kind::conflict_copy: return "conflict_copy";
        case outcome_kind::merged: return "merged";
        case outcome_kind::refused: return "refused";
        case outcome_kind::duplicate: return "duplicate";
        case outcome_kind::gap: return "gap";
        case outcome_kind::fenced: return "fenced";
        case outcome_kind::invalid: break;
    }
    return "invalid";
}

namespace detail {

inline bool has_valid_parent_modes(const command& c) noexcept {
    if (c.parent_modes.empty()) return true;
    const auto is_right = [](const parent_mode& p) {
        return p.mode <= mode_bits_of(entry_type::directory) && may_have(entry_type::directory, *p.metadata);
    };
    return has_place(c.what) && c.parent_modes.size() == parents_in(c.path) &&
           std::ranges::all_of(c.parent_modes, is_right);
}

inline bool has_valid_rights(const command& c) noexcept {
    return c.mode <= (mode_bits_of(c.type) | 0777) && may_have(c.type, *c.metadata) &&
           well_formed(c.changes, *c.metadata);
}

inline bool well_placed(const command& c) noexcept {
    return valid_name(c.where.name) && valid_path(c.path) && split_last(c.path).second == c.where.name &&
           !(c.where.parent == root_entry && c.where.name == reserved_name) && c.where.parent != c.entry;
}

inline bool well_filled(const command& c) noexcept {
    switch (c.type) {
        case entry_type::directory:
            return c.what != operation::write && c.hash.empty() && c.size == 0 && c.content.empty() && !c.chunked;
        case entry_type::symlink:
            if (c.size == 0 || c.size > link_bytes_max) return false;
            if (as_text(c.content.view()).contains('\0')) return false;
            [[fallthrough]];
        case entry_type::file:
            if (c.chunked) {
                const auto list = content::decode_manifest(c.content.view());
                return !c.hash.empty() && c.type == entry_type::file && list && list->bytes == c.size;
            }
            return !c.hash.empty() && c.content.size() == c.size;
    }
    return false;
}

}  // namespace detail

LOCKSTEP_DECL bool well_formed(const command& c) noexcept {
    if (c.session.node == no_node || c.session.number == 0) return false;
    if (!detail::has_valid_parent_modes(c) || (c.follows_revival && c.what != operation::set_attributes)) return false;
    if (c.what == operation::open_session) return c.sequence == 0;
    if (c.what == operation::purge) return c.sequence == 0 && (c.path.empty() || valid_path(c.path));
    if (c.sequence == 0 || c.entry == root_entry || !detail::has_valid_rights(c)) return false;
    if (is_about_lock(c.what) ? !valid_lock_name(c.path) : !c.path.empty() && !valid_path(c.path)) return false;
    if (detail::has_place(c.what) && !detail::well_placed(c)) return false;
    if (!(c.sets_mode && c.sets_mtime) && c.what != operation::write && c.what != operation::set_attributes)
        return false;
    switch (c.what) {
        case operation::create: return c.entry == entry_id{c.session, c.sequence} && detail::well_filled(c);
        case operation::write:
        case operation::replace: return detail::well_filled(c);
        case operation::move:
        case operation::remove:
        case operation::set_attributes:
        case operation::renew:
        case operation::unlock: return true;
        case operation::lock:
            return c.entry == entry_id{c.session, c.sequence} && valid_lock_ttl(std::chrono::milliseconds(c.ttl_ms));
        case operation::open_session:
        case operation::purge: break;
    }
    return false;
}

LOCKSTEP_DECL bool exceeds_path_limits(const tree& t, const placement& where) {
    return t.is_directory(where.parent) && !is_within_limits(join(*t.path_of(where.parent), where.name));
}

LOCKSTEP_DECL std::string conflict_name(std::string_view name, node_id node, log_index index, std::uint64_t counter,
                                        bool is_hidden) {
    if (is_hidden && !name.starts_with('.')) return conflict_name("." + std::string(name), node, index, counter);
    constexpr std::size_t extension_bytes_max = 16;
    const auto dot = name.rfind('.');
    const bool extended = dot != std::string_view::npos && dot != 0 && name.size() - dot - 1 <= extension_bytes_max;
    std::string_view stem = extended ? name.substr(0, dot) : name;
    const std::string_view extension = extended ? name.substr(dot) : std::string_view{};
    std::string mark = ".conflict-n" + std::to_string(node.value) + "-" + std::to_string(index.value);
    if (counter != 0) mark += "-" + std::to_string(counter);
    const std::size_t room = name_bytes_max - mark.size() - extension.size();
    if (stem.size() > room) {
        // A UTF-8 character has at most three continuation bytes. If there are more, this is not UTF-8,
        // and any cut will do.
        const auto continues = [&](std::size_t at) { return (static_cast<unsigned char>(stem[at]) & 0xC0u) == 0x80u; };
        std::size_t cut = room;
        while (room - cut < 4 && continues(cut)) --cut;
        stem = stem.substr(0, continues(cut) ? room : cut);
    }
    return std::string(stem) + mark + std::string(extension);
}

namespace detail {

/// Applies one command to a tree.
class application {
public:
    /// `former` may be null.
    application(tree& t, log_index index, const command& c, std::vector<entry>* former)
        : tree_(t), index_(index), command_(c), former_(former) {}

    outcome run() {
        out_.entry = command_.entry;
        if (command_.what == operation::purge) out_.kind = add_purge();
        else out_.kind = command_.what == operation::open_session ? open_session() : apply_next();
        if (former_) keep_first_states();
        std::sort(out_.touched.begin(), out_.touched.end());
        out_.touched.erase(std::unique(out_.touched.begin(), out_.touched.end()), out_.touched.end());
        return std::move(out_);
    }

private:
    outcome_kind open_session() {
        const auto [node, number] = command_.session;
        if (!well_formed(command_)) return outcome_kind::invalid;
        const session_state now = tree_.session(node).value_or(session_state{});
        if (number == now.number) return outcome_kind::duplicate;
        if (number < now.number) return outcome_kind::fenced;
        tree_.set_session(node, {number, 0});
        end_waiters_of(tree_, node);
        return outcome_kind::applied;
    }

    outcome_kind add_purge() {
        if (!well_formed(command_)) return outcome_kind::invalid;
        if (std::ranges::contains(tree_.purges(), command_.entry, &purge::request)) return outcome_kind::duplicate;
        tree_.add_purge({index_, command_.entry, command_.path});
        return outcome_kind::applied;
    }

    outcome_kind apply_next() {
        const auto now = tree_.session(command_.session.node);
        if (!now || now->number != command_.session.number) {
            sometimes(probe::command_fenced);
            return outcome_kind::fenced;
        }
        if (command_.sequence <= now->last) {
            sometimes(probe::duplicate_command_dropped);
            return outcome_kind::duplicate;
        }
        if (command_.sequence > now->last + 1) {
            sometimes(probe::gap_in_session);
            return outcome_kind::gap;
        }
        tree_.set_session(command_.session.node, {now->number, command_.sequence});
        if (!well_formed(command_)) return outcome_kind::invalid;
        switch (command_.what) {
            case operation::create: return create();
            case operation::write: return write();
            case operation::move: return move();
            case operation::remove: return remove();
            case operation::set_attributes: return set_attributes();
            case operation::replace: return replace();
            case operation::lock: return applied_if(add_lock_request(tree_, index_, command_));
            case operation::renew: return applied_if(renew_lock_request(tree_, index_, command_));
            case operation::unlock: return applied_if(end_lock_request(tree_, index_, command_));
            case operation::open_session:
            case operation::purge: break;
        }
        return outcome_kind::invalid;
    }

    static outcome_kind applied_if(bool is_done) noexcept {
        return is_done ? outcome_kind::applied : outcome_kind::refused;
    }

    // ---- operations

    outcome_kind create() {
        if (tree_.find(own_id())) return outcome_kind::invalid;
        const auto parent = parent_of_place();
        if (!parent) return outcome_kind::invalid;
        return place_entry(new_entry(own_id(), {*parent, command_.where.name}));
    }

    outcome_kind write() {
        if (tree_.find(own_id())) return outcome_kind::invalid;
        const entry* known = tree_.find(command_.entry);
        if (!known) {
            sometimes(probe::edit_beat_removal);
            // An edit wins against a removal. The entry is restored under its old id, so that the proposing node need
            // not learn a new id.
            const auto parent = parent_of_place();
            if (!parent) return outcome_kind::invalid;
            return place_entry(new_entry(command_.entry, {*parent, command_.where.name}));
        }
        entry e = *known;
        // Even identical content gets a new version. Suppose `a` and `b` are equal, and this write stems from
        // `mv b a`. A concurrent `rm a` on another node would delete the last copy of `b`. With the new version, that
        // removal is refused.
        const bool same = e.type == command_.type && e.hash == command_.hash && e.size == command_.size;
        if (!same && (e.type != command_.type || e.content_version != command_.content_base || was_merged_unseen(e)))
            return make_conflict_copy(e);
        set_content_of(e);
        e.content_version = index_;
        put_with_attributes(e);
        return outcome_kind::applied;
    }

    /// Whether another file may have been merged into `e` without the knowledge of the command's author. If one node
    /// renames `b` to `a` while another creates an equal `a`, the two files are merged: `a` stays in place but gets a
    /// new placement version. A write that is based on the older version must not overwrite `a`, which may be the last
    /// copy of `b`.
    bool was_merged_unseen(const entry& e) const {
        const bool stood_there = e.where == command_.where && command_.placement_base.value != 0;
        return stood_there && e.placement_version != command_.placement_base;
    }

    outcome_kind move() {
        const entry* known = tree_.find(command_.entry);
        if (!known) return outcome_kind::no_op;
        if (known->where == command_.where) return outcome_kind::no_op;
        const bool moved_on = known->placement_version != command_.placement_base;
        sometimes(probe::move_refused_entry_moved_on, moved_on);
        if (moved_on) return outcome_kind::refused;
        if (would_move_into_itself(*known)) {
            sometimes(probe::move_refused_below_itself);
            return outcome_kind::refused;
        }
        const auto parent = parent_of_place();
        if (!parent) return outcome_kind::invalid;
        entry e = *tree_.find(command_.entry);
        const placement target{*parent, command_.where.name};
        if (e.where == target) return outcome_kind::no_op;
        if (!fits(e, target)) return outcome_kind::refused;
        return place_moved_entry(e, target);
    }

    outcome_kind remove() {
        const entry* known = tree_.find(command_.entry);
        if (!known) return outcome_kind::no_op;
        if (!may_be_removed(*known)) {
            sometimes(probe::removal_refused);
            return outcome_kind::refused;
        }
        erase(command_.entry);
        return outcome_kind::applied;
    }

    outcome_kind set_attributes() {
        const entry* known = tree_.find(command_.entry);
        if (!known && command_.follows_revival) known = recreated_directory();
        if (!known) return outcome_kind::no_op;
        entry e = *known;
        return apply_attributes(e) ? outcome_kind::applied : outcome_kind::no_op;
    }

    const entry* recreated_directory() const {
        const auto there = tree_.resolve(command_.path);
        return there && there->session.node == no_node ? tree_.find(*there) : nullptr;
    }

    outcome_kind replace() {
        if (tree_.find(own_id())) return outcome_kind::invalid;
        const auto parent = parent_of_place();
        if (!parent) return outcome_kind::invalid;
        // The old entry stays if another node changed it, or if it is a non-empty directory. If it still occupies the
        // name, place_entry() resolves the conflict.
        const entry* old = tree_.find(command_.entry);
        if (old && old->id != *parent && may_be_removed(*old)) erase(command_.entry);
        return place_entry(new_entry(own_id(), {*parent, command_.where.name}));
    }

    // ---- placement

    entry_id own_id() const noexcept { return {command_.session, command_.sequence}; }

    /// Returns the directory that the command puts its entry in. If that directory was removed, recreates the missing
    /// directories of the command's path. Returns nothing if the path would be too long or too deep.
    std::optional<entry_id> parent_of_place() {
        const entry_id parent = command_.where.parent;
        if (!tree_.is_directory(parent)) return make_parents();
        if (exceeds_path_limits(tree_, command_.where)) return std::nullopt;
        return parent;
    }

    entry_id make_parents() {
        entry_id at = root_entry;
        std::string_view rest = split_last(command_.path).first;
        for (std::size_t depth = 0; !rest.empty(); ++depth) {
            const auto [name, after] = split_first(rest);
            const auto next = tree_.child(at, name);
            at = next && tree_.is_directory(*next) ? *next : make_directory({at, std::string(name)}, depth);
            rest = after;
        }
        return at;
    }

    entry_id make_directory(placement where, std::size_t depth) {
        sometimes(probe::parents_made_anew);
        if (tree_.child(where.parent, where.name)) where.name = free_name(where);
        entry e;
        do e.id = made_entry(index_, made_++);
        while (tree_.find(e.id));
        e.where = std::move(where);
        e.type = entry_type::directory;
        const parent_mode former = command_.parent_modes.empty() ? parent_mode() : command_.parent_modes[depth];
        e.mode = former.mode;
        e.metadata = edited(former.metadata, e.mode);
        e.content_version = e.placement_version = index_;
        put(e);
        return e.id;
    }

    /// Whether `e` and everything below it stay within path_bytes_max and depth_max if `e` moves to `target`.
    bool fits(const entry& e, const placement& target) const {
        const std::string to = join(*tree_.path_of(target.parent), target.name);
        if (!is_within_limits(to)) return false;
        const std::string from = *tree_.path_of(e.id);
        if (e.type != entry_type::directory) return true;
        if (to.size() <= from.size() && depth_of(to) <= depth_of(from)) return true;
        struct level {
            entry_id id;
            std::size_t bytes, depth;
        };
        std::vector<level> todo{{e.id, to.size(), depth_of(to)}};
        bool all = true;
        while (all && !todo.empty()) {
            const level at = todo.back();
            todo.pop_back();
            tree_.for_each_child(at.id, [&](const entry& child) {
                const level below{child.id, at.bytes + 1 + child.where.name.size(), at.depth + 1};
                if (below.bytes > path_bytes_max || below.depth > depth_max) all = false;
                if (child.type == entry_type::directory) todo.push_back(below);
            });
        }
        return all;
    }

    bool would_move_into_itself(const entry& e) const {
        if (e.type != entry_type::directory) return false;
        if (tree_.is_directory(command_.where.parent)) return tree_.is_ancestor(e.id, command_.where.parent);
        entry_id at = root_entry;
        std::string_view rest = split_last(command_.path).first;
        while (!rest.empty()) {
            const auto [name, after] = split_first(rest);
            const auto next = tree_.child(at, name);
            if (!next) return false;
            if (*next == e.id) return true;
            at = *next;
            rest = after;
        }
        return false;
    }

    std::string free_name(const placement& where) const {
        // Hidden copies of `a` and `.a` look alike. If both exist, only those of `a` have a counter.
        const bool is_hidden = command_.hides_conflicts;
        const bool has_twin = is_hidden && tree_.child(where.parent, "." + where.name);
        for (std::uint64_t counter = has_twin ? 1 : 0;; ++counter) {
            std::string name = conflict_name(where.name, command_.session.node, index_, counter, is_hidden);
            if (!tree_.child(where.parent, name)) return name;
        }
    }

    // ---- merging and conflicts

    static bool have_two_users(const entry& a, const entry& b) noexcept {
        if (!a.metadata->owner || !b.metadata->owner) return false;
        const system_account &one = a.metadata->owner->user, &other = b.metadata->owner->user;
        return one.name.empty() || other.name.empty() ? one.number != other.number : one.name != other.name;
    }

    /// A merge must not hand one user's private file or directory to another, who has made one of the same name.
    static bool may_merge(const entry& a, const entry& b) {
        if (a.type != b.type || a.hash != b.hash || a.size != b.size) return false;
        if (a.type == entry_type::symlink || !have_two_users(a, b)) return true;
        // As for users, the sender of a bare number counts, because nodes of 0.6 take it for a name.
        const auto group_of = [](const entry& e) {
            const system_account& group = e.metadata->owner->group;
            return group.name.empty() ? std::to_string(group.number) : group.name;
        };
        const bool has_one_group = group_of(a) == group_of(b);
        return (a.mode & b.mode & (has_one_group ? 0044u : 0004u)) != 0;
    }

    /// Inserts a new or restored entry. If its name is taken, merges the entry or makes it a conflict copy.
    outcome_kind place_entry(entry e) {
        out_.entry = e.id;
        const auto there = tree_.child(e.where.parent, e.where.name);
        if (!there) {
            put(e);
            return outcome_kind::applied;
        }
        entry occupant = *tree_.find(*there);
        if (may_merge(occupant, e)) {
            sometimes(probe::same_thing_merged);
            out_.entry = occupant.id;
            // Advance the content version, so that a node that has not seen this edit cannot remove the file. Nodes
            // read a file's content from the command at that version, so take the manifest from this command too: equal
            // bytes may be inline in one command and chunked in another.
            occupant.content_version = index_;
            occupant.manifest = e.manifest;
            if (!have_two_users(occupant, e)) {
                occupant.metadata = occupant.metadata->with(e.metadata->known(), *e.metadata);
                set_attributes_of(occupant);
            } else {
                // The first user keeps the entry. An unknown part would keep the second one's value on that disk only.
                const metadata_parts unknown = e.metadata->known() & ~occupant.metadata->known();
                occupant.metadata =
                    occupant.metadata->with(unknown, {.acls = file_acls{}, .xattrs = e.metadata->xattrs});
            }
            put(occupant);
            return outcome_kind::merged;
        }
        e.where.name = free_name(e.where);
        put(e);
        return outcome_kind::conflict_copy;
    }

    outcome_kind place_moved_entry(entry e, const placement& target) {
        LOCKSTEP_ASSERT(!tree_.is_ancestor(e.id, target.parent));  // or the tree would get a cycle
        const auto there = tree_.child(target.parent, target.name);
        if (!there) {
            reposition(e, target);
            return outcome_kind::applied;
        }
        const entry occupant = *tree_.find(*there);
        if (may_merge(occupant, e)) {
            out_.entry = occupant.id;
            merge_into(e, occupant.id);
            return outcome_kind::merged;
        }
        reposition(e, {target.parent, free_name(target)});
        return outcome_kind::conflict_copy;
    }

    /// Removes `from` and moves its children into `into`. `from` is removed first: `into` may be one of its ancestors,
    /// and a child may need the name of `from`. The recursion is limited by depth_max.
    void merge_into(const entry& from, entry_id into) {
        const std::vector<entry_id> inside = tree_.children(from.id);
        erase(from.id);
        // Advance the placement version, so that a node that does not know of the merge cannot remove the entry. The
        // content version must stay: nodes read the file's bytes from the command at that log index, and a move command
        // has no bytes.
        entry merged = *tree_.find(into);
        merged.placement_version = index_;
        put(merged);
        for (const entry_id id : inside) {
            const entry e = *tree_.find(id);
            const placement target{into, e.where.name};
            const auto there = tree_.child(target.parent, target.name);
            if (!there) reposition(e, target);
            else if (may_merge(*tree_.find(*there), e)) merge_into(e, *there);
            else {
                sometimes(probe::directories_merged_name_taken);
                reposition(e, {into, free_name(target)});
            }
        }
    }

    outcome_kind make_conflict_copy(const entry& e) {
        sometimes(probe::edit_kept_beside);
        put(new_entry(own_id(), {e.where.parent, free_name(e.where)}));
        out_.entry = own_id();
        return outcome_kind::conflict_copy;
    }

    bool may_be_removed(const entry& e) const {
        if (e.content_version != command_.content_base || e.placement_version != command_.placement_base) return false;
        return e.type != entry_type::directory || !tree_.has_children(e.id);
    }

    // ---- changes to the tree

    entry new_entry(entry_id id, placement where) const {
        entry e;
        e.id = id;
        e.where = std::move(where);
        e.type = command_.type;
        e.mode = e.type == entry_type::symlink ? 0 : command_.mode;
        e.mtime_ns = e.type == entry_type::directory ? 0 : command_.mtime_ns;
        e.metadata = edited(command_.metadata, e.mode);
        set_content_of(e);
        e.content_version = e.placement_version = index_;
        return e;
    }

    void set_content_of(entry& e) const {
        e.hash = command_.hash;
        e.size = command_.size;
        e.manifest = command_.chunked ? sha256(command_.content.view()) : content_hash{};
    }

    void reposition(entry e, placement where) {
        e.where = std::move(where);
        e.placement_version = index_;
        put(e);
    }

    /// Applies the command's attributes, and returns whether `e` changed. Attributes never conflict: the last
    /// command in the log wins.
    bool apply_attributes(entry e) {
        const entry old = e;
        set_attributes_of(e);
        if (e == old) return false;
        put(e);
        return true;
    }
    void put_with_attributes(entry e) {
        set_attributes_of(e);
        put(e);
    }
    void set_attributes_of(entry& e) const {
        if (command_.sets_mode) e.mode = command_.mode & mode_bits_of(e.type);
        sometimes(probe::mode_set_elsewhere_kept, !command_.sets_mode && e.mode != command_.mode);
        if (e.type != entry_type::directory && command_.sets_mtime) e.mtime_ns = command_.mtime_ns;
        e.metadata = e.type == command_.type ? edited(e.metadata, e.mode, command_.changes, *command_.metadata)
                                             : edited(e.metadata, e.mode);
    }

    void put(const entry& e) {
        touch(e.id);
        tree_.put(e);
    }
    void erase(entry_id id) {
        touch(id);
        tree_.erase(id);
    }

    /// An entry that does not exist is noted without a version.
    void touch(entry_id id) {
        out_.touched.push_back(id);
        if (!former_) return;
        if (const entry* known = tree_.find(id)) former_->push_back(*known);
        else former_->emplace_back().id = id;
    }
    /// A command may touch an entry twice.
    void keep_first_states() {
        if (former_->size() > 1) {
            std::map<entry_id, entry> first;
            for (entry& e : std::exchange(*former_, {})) first.try_emplace(entry_id(e.id), std::move(e));
            for (auto& [id, e] : first) former_->push_back(std::move(e));
        }
        std::erase_if(*former_, [](const entry& e) { return e.content_version == version{}; });
    }

    tree& tree_;
    const log_index index_;
    const command& command_;
    std::vector<entry>* former_;
    std::uint64_t made_ = 0;
    outcome out_;
};

}  // namespace detail

LOCKSTEP_DECL outcome apply(tree& t, log_index index, const command& c) {
    return detail::application(t, index, c, nullptr).run();
}

LOCKSTEP_DECL outcome apply(tree& t, log_index index, const command& c, std::vector<entry>& former) {
    former.clear();
    return detail::application(t, index, c, &former).run();
}

}  // namespace lockstep::folder
