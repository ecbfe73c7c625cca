// Checks that no path ever grants more than one of its versions did: after each call of a node, and after each power
// failure. A version is a committed state of an entry with that name, or a state that a user gave the inode.
// - A conflict copy also counts under its original name, for the inodes that had this name on its author's disk.
// - A new file must stay within a version that has its content.
// - Once a node has synced a version, the versions that had ended before it no longer count.
// - The path solo_name must stay within what its user has shown there, whatever the entry had at other paths.
// In the end, each node has the committed owners, ACLs and attributes, as far as its options and its disk go.
// Source: docs/operating/servers.md.
#pragma once

#include <sim/folder/checkers/committed_rights.hpp>
#include <sim/folder/checkers/disk_checker.hpp>
#include <sim/folder/checkers/known_paths.hpp>
#include <sim/folder/users/edit_history.hpp>
#include <sim/folder/users/rights_edits.hpp>

#include <lockstep/folder/tree/conflict_original.hpp>
#include <lockstep/folder/tree/path.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// Must live until the last change of each disk.
class granted_rights {
public:
    granted_rights(world& w, std::string root) : world_(w), root_(std::move(root)) {}

    /// The node applies `parts`, and its disk stores them.
    void watch(node_id id, sim_disk& disk, metadata_parts parts) { disks_.try_emplace(id, *this, id, disk, parts); }

    /// Call whenever a node has applied a command.
    void applied(node_id id, log_index index, const folder::tree& after) {
        if (disks_.contains(id)) disks_.at(id).applied(index);
        if (disks_.empty() || index <= versions_.last) return;
        versions_.last = index;
        diff(std::exchange(versions_.tree, after), after,
             [&](entry_id, const folder::entry*, const folder::entry* now) {
                 if (!now) return;
                 const folder::entry& e = *now;
                 versions_.entries_named[std::string(lasting_name(e.where.name))].insert(e.id);
                 versions_.of_entry[e.id].push_back(versions::version_of(e, index));
                 const auto mark = e.placement_version == index ? folder::conflict_mark_of(e.where.name) : std::nullopt;
                 if (mark && disks_.contains(mark->node))
                     disks_.at(mark->node).lost_conflict(folder::original_name(after, e.id), e.where.name);
             });
    }

    /// Describes a path of this node that lacks its committed rights. Empty if there is none.
    std::string difference_on(node_id id) const { return disks_.contains(id) ? disks_.at(id).difference() : ""; }

private:
    /// Each committed state of each entry.
    struct versions {
        struct version {
            file_type type;
            std::uint64_t content;
            inode_rights rights;
            log_index from;
        };

        static version version_of(const folder::entry& e, log_index from) {
            const bool is_link = e.type == folder::entry_type::symlink;
            const file_type other = e.type == folder::entry_type::file ? file_type::regular : file_type::directory;
            return {is_link ? file_type::symlink : other, edit_history::key(e.hash),
                    committed_rights(is_link ? 0777 : e.mode, *e.metadata), from};
        }

        /// The index of the oldest fitting version that no other had replaced by `since`.
        std::optional<log_index> find(const std::set<std::string>& names, log_index since, const auto& fits) {
            std::set<log_index> found;
            for (const std::string& name : names) {
                for (const entry_id id : entries_named[name]) {
                    const std::vector<version>& all = of_entry[id];
                    for (auto one = all.begin(); one != all.end(); ++one)
                        if ((one + 1 == all.end() || one[1].from > since) && fits(*one)) found.insert(one->from);
                }
            }
            return found.empty() ? std::nullopt : std::optional(*found.begin());
        }

        folder::tree tree;
        log_index last;
        std::vector<inode_rights> of_solo;                        ///< what users have shown under solo_name
        std::map<std::string, std::set<entry_id>> entries_named;  ///< a node that lags may know another path
        std::map<entry_id, std::vector<version>> of_entry;
    };

    class watched_disk final : public disk_checker {
    public:
        watched_disk(granted_rights& of, node_id id, sim_disk& disk, metadata_parts parts)
            : disk_checker(of.world_, disk, id, of.root_), committed_(of.versions_), parts_(parts) {}

        void applied(log_index index) { applied_ = std::max(applied_, index); }

        /// The node's own file keeps its first name until the node can rename it, and may get new rights before that.
        void lost_conflict(const std::string& original, const std::string& copy) {
            for (auto& [serial, known] : inodes_)
                if (known.names.contains(original)) known.names.insert(copy);
        }

        std::string difference() const {
            std::string text;
            committed_.tree.for_each([&](const folder::entry& e) {
                const std::string path = *committed_.tree.path_of(e.id);
                const inode_ptr inode = disk_.find(root_ + "/" + path);
                if (!inode || !text.empty() || !is_listed(path)) return;
                const inode_rights found = only_parts(parts_, inode->rights());
                const inode_rights wanted = only_parts(parts_, committed_.of_entry[e.id].back().rights);
                // A group or ACL that stays on this node keeps its bits here. trees_equal compares whom the disks let in.
                const bool is_local = inode->metadata.group != 0 || !inode->metadata.access.empty();
                if (disk_.accounts.are_told && is_local && (found.mode & (wanted.mode | ~077u)) == wanted.mode) return;
                if (found != wanted) text = on_node(path) + " has " + found.text() + " instead of " + wanted.text();
            });
            return text;
        }

    private:
        using version = versions::version;

        /// The names and rights that an inode has had in the replicated directory.
        struct past {
            std::set<std::string> names;
            std::string path;
            std::vector<inode_rights> states;  ///< the durable one, and those that users have made since
            log_index since;
            std::optional<time_point> edited_at;  ///< unless the node has changed the rights since
        };

        /// Where case is ignored, the path `A` finds the file `a`, while the node keeps `A` under a temporary name.
        bool is_listed(const std::string& path) const {
            inode_ptr at = disk_.find(root_);
            for (std::string_view rest = path; at && !rest.empty();) {
                const auto [name, below] = folder::split_first(rest);
                const auto found = at->entries.find(name);
                at = found == at->entries.end() ? nullptr : found->second;
                rest = below;
            }
            return at != nullptr;
        }

        void names_changed(std::span<const name_edit> edits) override {
            for (const name_edit& e : edits) {
                const std::string path = path_on(disk_, *e.directory).value_or("") + "/" + e.name;
                if (!folder::is_within(path, root_) || (path + "/").find("/.lockstep/") != path.npos) continue;
                const std::optional<std::uint64_t> replaced = replaced_by_node(e, path);
                if (!e.after) continue;
                const auto [known, is_new] = inodes_.try_emplace(e.after->serial);
                known->second.names.emplace(lasting_name(e.name));
                // A temporary name that is taken too gets further dots.
                for (std::string_view name = e.name; name.starts_with("..") && lasting_name(name) != name;) {
                    name.remove_prefix(1);
                    known->second.names.emplace(lasting_name(name));
                }
                // A new version may arrive before the node takes back a move that the cluster has refused.
                if (is_new && replaced && inodes_.contains(*replaced))
                    known->second.names.merge(std::set(inodes_.at(*replaced).names));
                known->second.path = path;
                if (path == solo_path_) judge_solo(*e.after);
                if (is_new && disk_.actor() == sim_disk::user) edited(*e.after, known->second);
                else if (is_new) placed(*e.after, known->second);
            }
        }

        /// The serial of the inode whose name the node takes. Where a disk cannot exchange names, the old file has left in
        /// the node's previous call.
        std::optional<std::uint64_t> replaced_by_node(const name_edit& e, const std::string& path) {
            if (disk_.actor() == sim_disk::user) return std::nullopt;
            const auto [left_path, left_serial] = std::exchange(just_left_, {});
            if (!e.before) return left_path == path ? std::optional(left_serial) : std::nullopt;
            if (!e.after && !e.before->is_directory()) just_left_ = {path, e.before->serial};
            return e.before->serial;
        }

        void inode_changed(const disk_inode& inode, inode_change how) override {
            const auto known = inodes_.find(inode.serial);
            if (known == inodes_.end() || !is_of_rights(how)) return;
            if (disk_.find(solo_path_).get() == &inode) judge_solo(inode);
            if (how == inode_change::lost_rights) return judge(inode, known->second, "after a power failure");
            // Excuse: "The user's change may be lost, or mix with the other."
            // No system call changes rights only if they are as the node has just read them.
            if (disk_.actor() == sim_disk::user || known->second.edited_at == world_.now())
                return edited(inode, known->second);
            known->second.edited_at.reset();
            judge(inode, known->second, "during a change");
        }

        void synced(const disk_inode& inode) override {
            const auto known = inodes_.find(inode.serial);
            if (known == inodes_.end() || inode.durable_rights != inode.rights()) return;
            past& of = known->second;
            of.states = {inode.rights()};
            if (of.edited_at) return;
            const auto is_equal = [&](const version& v) { return only_parts(parts_, v.rights) == of.states.front(); };
            const log_index from = committed_.find(of.names, of.since, is_equal).value_or(of.since);
            // The narrow rights between two versions may equal a later version, which the node does not know yet.
            if (from <= applied_) of.since = std::max(of.since, from);
        }

        void judge_solo(const disk_inode& inode) {
            const auto is_wider = [&](const inode_rights& state) { return inode.rights().is_within(state); };
            if (disk_.actor() == sim_disk::user) committed_.of_solo.push_back(inode.rights());
            else
                verdict(std::ranges::any_of(committed_.of_solo, is_wider), inode, inodes_[inode.serial],
                        "around a move");
        }

        void edited(const disk_inode& inode, past& of) {
            of.states.push_back(inode.rights());
            of.edited_at = world_.now();
        }

        void placed(const disk_inode& inode, past& of) {
            const std::uint64_t content = edit_history::key(inode.content);
            const auto from = committed_.find(of.names, {}, [&](const version& v) {
                return (inode.is_directory() || v.content == content) && covers(v, inode);
            });
            if (from) of.since = *from;
            verdict(from.has_value(), inode, of, "when it appears");
        }

        void judge(const disk_inode& inode, const past& of, const char* when) {
            const auto is_wider = [&](const inode_rights& state) { return inode.rights().is_within(state); };
            const auto fits = [&](const version& v) { return covers(v, inode); };
            verdict(std::ranges::any_of(of.states, is_wider) || committed_.find(of.names, of.since, fits), inode, of,
                    when);
        }

        bool covers(const version& v, const disk_inode& inode) const {
            return v.type == inode.type && only_parts(parts_, inode.rights()).is_within(only_parts(parts_, v.rights));
        }

        void verdict(bool is_right, const disk_inode& inode, const past& of, const std::string& when) {
            world_.judged(checker_id::granted_rights);
            if (is_right) return;
            const std::string kind = "grants more than any of its versions " + when;
            world_.fail(exit_class::correctness, on_node(of.path) + " " + kind + ": " + inode.rights().text(), kind);
        }
        std::string on_node(const std::string& path) const { return path + " on " + node_name(node_); }

        const std::string solo_path_ = root_ + "/" + solo_name;
        versions& committed_;
        metadata_parts parts_;
        log_index applied_;                     ///< the highest of all the node's processes
        std::map<std::uint64_t, past> inodes_;  ///< by serial
        /// The path and serial of a file that the node's last change of names has taken away.
        std::pair<std::string, std::uint64_t> just_left_;
    };

    world& world_;
    std::string root_;
    versions versions_;
    std::map<node_id, watched_disk> disks_;
};

}  // namespace lockstep::sim
