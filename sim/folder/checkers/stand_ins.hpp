// Checks that stand-ins and narrowed rights stay on the node that lacks an account.
// - In every run, an edit of an entry never puts the stand-in in the place of its missing user or group.
// - If the edits of a path lie apart, each one on such a node leaves the cluster with the rights that its user has
//   changed, and otherwise with the real ones. A new path gets what it inherits on a server with all accounts.
// granted_rights.hpp checks that stand-ins widen no right, and that the real accounts follow in the end.
// Source: docs/internals/decisions/0040-owners.md, "Missing accounts".
#pragma once

#include <sim/core/server_tunables.hpp>
#include <sim/core/world.hpp>
#include <sim/disk/sim_disk.hpp>
#include <sim/folder/checkers/committed_rights.hpp>
#include <sim/folder/users/planned_edit.hpp>
#include <sim/folder/users/rights_edits.hpp>

#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {
namespace detail {

inline bool has_stand_in(const folder::entry& e) { return committed_rights(0, *e.metadata).names(stand_in_account); }

inline std::optional<unsigned> bits_of(const acl_entries& list, const acl_entry& subject) {
    for (const acl_entry& e : list)
        if (e.tag == subject.tag && e.who == subject.who) return e.rights;
    return std::nullopt;
}

inline unsigned needed_mask(const acl_entries& list) {
    unsigned bits = 0;
    for (const acl_entry& e : list)
        if (e.has_account() || e.tag == acl_tag::owning_group) bits |= e.rights;
    return bits;
}

/// What a user's edit has made of the rights on the disk, and what they stood for.
struct rights_edit {
    inode_rights real, before, after;
    bool is_new_path = false;

    bool allows(const inode_rights& sent) const {
        const auto kept = [&](std::uint32_t inode_metadata::* account) {
            return (after.metadata.*account == before.metadata.*account ? real : after).metadata.*account;
        };
        return sent.metadata.user == kept(&inode_metadata::user) &&
               sent.metadata.group == kept(&inode_metadata::group) && (sent.mode & ~077u) == (after.mode & ~077u) &&
               allows_acl(sent, acl_kind::access) && allows_acl(sent, acl_kind::defaults);
    }

private:
    /// A mode counts as an ACL of three entries. The *hidden* bits of an entry are the real ones that the disk has lacked.
    bool allows_acl(const inode_rights& sent, acl_kind kind) const {
        const auto list_of = [kind](const inode_rights& r) {
            return kind == acl_kind::access ? r.access_acl() : r.metadata.defaults;
        };
        const acl_entries was = list_of(real), old = list_of(before), now = list_of(after), is = list_of(sent);
        const acl_entry mask{acl_tag::mask};
        if (bits_of(old, mask) && !bits_of(now, mask)) return is == now;  // the user has removed the ACL

        const auto is_changed = [&](const acl_entry& e) {
            return e.has_account() && bits_of(old, e) != bits_of(now, e);
        };
        const bool has_new_entries = std::ranges::any_of(old, is_changed) || std::ranges::any_of(now, is_changed);
        const bool has_computed_mask = has_new_entries && bits_of(now, mask) == needed_mask(now);

        const auto is_right = [&](const acl_entry& e) {
            const auto real_bits = bits_of(was, e), old_bits = bits_of(old, e), bits = bits_of(now, e);
            const auto sent_bits = bits_of(is, e);
            // setfacl has computed its mask without the hidden bits.
            if (e.tag == acl_tag::mask && has_computed_mask)
                return sent_bits == (*bits | (real_bits.value_or(7) & needed_mask(is)));
            if (bits != old_bits) return sent_bits == bits;
            if (kind == acl_kind::defaults || e.has_account() || !bits || !sent_bits) return sent_bits == real_bits;
            const unsigned most = *bits | (real_bits.value_or(0) & ~closed_bits(e.tag, has_new_entries));
            const unsigned least = may_close() ? *bits : most;
            return (*sent_bits & ~most) == 0 && (least & ~*sent_bits) == 0;
        };
        return std::ranges::all_of(was, is_right) && std::ranges::all_of(now, is_right) &&
               std::ranges::all_of(is, is_right);
    }

    static std::optional<unsigned> mask_of(const inode_rights& r) {
        return bits_of(r.metadata.access, {acl_tag::mask});
    }
    /// As `ls -l` shows them.
    static unsigned group_bits(const inode_rights& r) { return mask_of(r).value_or(r.mode >> 3 & 7); }

    /// The hidden bits that the user means to close: all for a new group, those of others at a chmod of the group's
    /// bits, and those that the owner has given up.
    unsigned closed_bits(acl_tag tag, bool has_new_entries) const {
        const bool is_chmod = !has_new_entries && mask_of(before).has_value() == mask_of(after).has_value();
        if (before.metadata.group != after.metadata.group) return 7;
        if (tag == acl_tag::others && is_chmod && group_bits(before) != group_bits(after)) return 7;
        return tag == acl_tag::owning_group && mask_of(after) ? 0 : (before.mode & ~after.mode) >> 6 & 7;
    }

    /// Nothing tells which bits the creator of a path has asked for. And Linux ignores an ACL whose mask is empty.
    bool may_close() const {
        return is_new_path || mask_of(before) != mask_of(after) || (mask_of(after) == 0u && before != after);
    }
};

/// A save brings a new file. If that looks like the old one, nobody can tell it from a copy of the old one's rights.
inline std::optional<rights_edit> as_edit_of_old_file(rights_edit old, const rights_edit& inherited) {
    const acl_entries& acl = inherited.after.metadata.access;
    if (acl != old.before.metadata.access && !acl.empty()) return std::nullopt;
    old.after = inherited.after;
    if (old.after.metadata.group != old.before.metadata.group) old.after.metadata.group = inherited.real.metadata.group;
    return old;
}

}  // namespace detail

/// Must live until the world's last event.
class stand_ins {
public:
    stand_ins(world& w, std::string root, const server_tunables& servers)
        : world_(w), root_(std::move(root)), servers_(servers) {}

    /// Whether a node has failed to write a path. Its user's edit there then competes with the committed one.
    std::function<bool(node_id, const std::string&)> lags_at = [](node_id, const std::string&) { return false; };

    /// Call for each machine when its user starts. `disk` must outlive the run.
    void watch(node_id id, const sim_disk& disk, const std::vector<planned_edit>& edits) {
        if (servers_.edits_apart == duration::zero()) return;
        for (const planned_edit& e : edits)
            if (e.node == id && e.at > duration::zero())
                world_.after(e.at - duration(1), trace_kind::user, nullptr, 0,
                             [this, id, &disk, edit = e.what] { expect(id, disk, edit); });
    }

    /// Call whenever a node has applied a command.
    void applied(log_index index, const folder::command& command, const folder::tree& after) {
        if (index <= judged_ || !servers_.has_stand_ins()) return;
        judged_ = index;
        const folder::tree before = std::exchange(tree_, after);
        diff(before, after, [&](entry_id id, const folder::entry* old, const folder::entry* now) {
            if (!now || !now->metadata->owner) return;
            world_.judged(checker_id::stand_ins);
            // Excuse: "A copy that is made on a server that lacks its owner can belong to the stand-in"
            // Such a copy may also be renamed over another path.
            if (!detail::has_stand_in(*now) || !copies_.insert(id).second || !old || id != command.entry) return;
            bool has_copy = command.what == folder::operation::write && (command.changes.sets & acls_part) != 0;
            before.for_each([&](const folder::entry& e) { has_copy |= detail::has_stand_in(e); });
            const inode_metadata was = committed_rights(0, *old->metadata).metadata;
            const inode_metadata is = committed_rights(0, *now->metadata).metadata;
            const bool takes_its_place = (was.user == late_account && is.user == stand_in_account) ||
                                         (was.group == late_account && is.group == stand_in_account);
            if (takes_its_place && !has_copy)
                fail(command.session.node, "has sent a stand-in",
                     command.path + ", at index " + std::to_string(index.value));
        });
    }

private:
    void expect(node_id id, const sim_disk& disk, const edit_order& edit) {
        using enum edit_verb;
        if (!disk.accounts.lacks_account || lags_at(id, edit.path)) return;
        const auto untouched = [&](const std::string& path) -> std::optional<detail::rights_edit> {
            const inode_ptr inode = disk.find(root_ + "/" + path);
            const folder::entry* const e = entry_at(path);
            if (!inode || !e || lags_at(id, path)) return std::nullopt;
            return detail::rights_edit{committed_rights(e->mode, *e->metadata), inode->rights(), inode->rights()};
        };
        std::vector<detail::rights_edit> meanings;
        std::optional<detail::rights_edit> old = untouched(edit.path);
        const bool is_new = edit.verb == save || (!old && (edit.verb == write || edit.verb == mkdir));
        if (is_new) {
            const auto parent = untouched(edit.path.contains('/') ? edit.path.substr(0, edit.path.rfind('/')) : "");
            if (!parent) return;  // the top directory has no replicated rights
            const file_type type = edit.verb == mkdir ? file_type::directory : file_type::regular;
            const std::uint32_t asked = edit.verb == mkdir ? 0755 : 0644;
            const inode_rights real = parent->real.of_new_entry(type, asked),
                               made = parent->before.of_new_entry(type, asked);
            if (!made.is_within(real)) fail(id, "passes wider rights on", edit.path + " gets " + made.text());
            meanings.push_back({real, made, made, /*is_new_path=*/true});
            if (old) old = detail::as_edit_of_old_file(*old, meanings.front());
        } else if (old && changes_rights(edit.verb)) {
            old->after =
                rights_after(edit, disk.find(root_ + "/" + edit.path)->type, old->before).value_or(old->before);
        }
        if (old) meanings.push_back(*old);
        if (meanings.empty()) return;

        world_.after(servers_.edits_apart, trace_kind::user, nullptr, 0, [=, this] {
            const std::string& path = edit.verb == move ? edit.to : edit.path;
            const folder::entry* const e = entry_at(path);
            if (!e) return;
            world_.judged(checker_id::stand_ins);
            const inode_rights sent = committed_rights(e->mode, *e->metadata);
            if (std::ranges::any_of(meanings, [&](const detail::rights_edit& one) { return one.allows(sent); })) return;
            const detail::rights_edit& meant = meanings.front();
            fail(id, sent.is_within(meant.real) ? "has sent wrong rights" : "has sent wider rights",
                 path + " has " + sent.text() + " for " + meant.real.text() + ". The node's user has made " +
                     meant.after.text() + " of " + meant.before.text());
        });
    }

    const folder::entry* entry_at(const std::string& path) const {
        const auto id = tree_.resolve(path);
        return id ? tree_.find(*id) : nullptr;
    }

    void fail(node_id id, const std::string& kind, const std::string& details) {
        world_.fail(exit_class::correctness, node_name(id) + " " + kind + ": " + details, kind);
    }

    world& world_;
    std::string root_;
    server_tunables servers_;
    log_index judged_;
    folder::tree tree_;          ///< at `judged_`
    std::set<entry_id> copies_;  ///< the entries that have had the stand-in as a real account
};

}  // namespace lockstep::sim
