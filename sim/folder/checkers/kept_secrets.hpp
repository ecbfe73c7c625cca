// Checks that replication publishes no content that users have kept from others, not even for a moment. A content is
// "public" in a tree if everybody may read its file and enter the directories above it.
// - The committed tree makes a content public only if its author's disk has done so. This is judged for the command
//   that brings the content, and where one node has made all edits of the file and of those directories. A user who
//   opens a place also publishes what other nodes have committed there.
// - A node makes a committed content public on its disk only if a committed tree has done so: after each call, and
//   after each power failure. Paths that a user of that disk has made, moved or changed the rights of are that user's.
// Source: docs/operating/security.md.
#pragma once

#include <sim/folder/checkers/disk_checker.hpp>
#include <sim/folder/users/edit_history.hpp>

#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>

namespace lockstep::sim {

/// Must live until the last change of each disk.
class kept_secrets final : public checker {
public:
    kept_secrets(world& w, std::string root) : world_(w), root_(std::move(root)) {}

    /// Whether the node's disk may lack edits of its own, after a restore or while a disk is unmounted. Its user may then
    /// open what it cannot see.
    std::function<bool(node_id)> may_lack_own_edits = [](node_id) { return false; };

    void watch(node_id id, sim_disk& disk) { disks_.try_emplace(id, *this, id, disk); }

    /// Call when a node has lost its state, and is going to send the files that its disk has now.
    void merges(node_id id) {
        if (disks_.contains(id)) disks_.at(id).merges();
    }

    /// Call whenever a node has applied a command.
    void applied(log_index index, const folder::command& command, const folder::tree& after) {
        // A cluster that was recovered gives an index a second command.
        const auto [seen, is_new] = digests_.try_emplace(index, after.digest());
        if (!is_new && std::exchange(seen->second, after.digest()) == after.digest()) return;
        note_authors(command, after);
        const node_id node = command.session.node;
        // Excuse: "The old files count as edits."
        // Excuse: "A mount hides files from the node"
        const bool is_judged = is_new && disks_.contains(node) && !may_lack_own_edits(node);
        const author by = is_judged ? disks_.at(node).as_author() : author();
        // A save of a private file follows the mode that another user has given to the file itself.
        const content_hash brought = (command.mode & others_read) != 0 ? command.hash : content_hash();
        visit(after, root_entry, /*is_open=*/true, is_judged ? &by : nullptr, brought);
        tree_ = after;
    }

    void after_event(world&) override {
        for (auto& [id, disk] : disks_) disk.after_event();
    }

private:
    static constexpr std::uint32_t others_read = 04, others_enter = 01;

    /// A node, and the number of its power failures.
    using author = std::pair<node_id, std::uint64_t>;

    class watched_disk final : public disk_checker {
    public:
        watched_disk(kept_secrets& of, node_id id, sim_disk& disk)
            : disk_checker(of.world_, disk, id, of.root_), of_(of) {}

        // Excuse: "A power failure can keep a move and lose the write before it."
        author as_author() const { return {node_, disk_.power_losses()}; }

        bool has_published(std::uint64_t content) {
            if (!published_.contains(content)) look_at_all(/*judges=*/false);  // a mount brings files without a call
            return published_.contains(content);
        }

        void merges() {
            if (const inode_ptr top = disk_.find(root_))
                for_each_file(*top,
                              [this](const disk_inode& file) { merged_.insert(edit_history::key(file.content)); });
        }

        void after_event() {
            if (std::exchange(power_losses_, disk_.power_losses()) != disk_.power_losses())
                look_at_all(/*judges=*/true);
        }

    private:
        /// What the directories above an inode have in common.
        struct way {
            bool is_open = true;
            bool is_users = false;
            bool judges = false;
        };

        void names_changed(std::span<const name_edit> edits) override {
            for (const name_edit& e : edits) {
                if (!e.after) continue;
                if (disk_.actor() == sim_disk::user) users_.insert(e.after->serial);
                look_in(*e.directory, e.name, *e.after);
            }
        }

        void inode_changed(const disk_inode& inode, inode_change how) override {
            if (how == inode_change::content || how == inode_change::torn) {
                if (public_files_.contains(inode.serial)) published_.insert(edit_history::key(inode.content));
            } else if (how == inode_change::mode) {
                if (disk_.actor() == sim_disk::user) users_.insert(inode.serial);
                const inode_ptr above = inode.is_directory() ? inode.parent.lock() : nullptr;
                if (above) look_in(*above, inode.name, inode);
                else if (files_.contains(inode.serial))
                    look_at_all(disk_.actor() != sim_disk::user);  // it knows no parent
            }
        }

        void look_at_all(bool judges) {
            if (const inode_ptr top = disk_.find(root_))
                for (const auto& [name, inode] : top->entries) look(*inode, name, {.judges = judges});
        }

        void look_in(const disk_inode& directory, const std::string& name, const disk_inode& inode) {
            const std::string path = path_on(disk_, directory).value_or("") + "/" + name;
            if (!path.starts_with(root_ + "/") || path.contains("/.lockstep/")) return;
            way above{.judges = disk_.actor() != sim_disk::user};
            const inode_ptr top = disk_.find(root_);
            for (const disk_inode* at = &directory; at && at != top.get(); at = at->parent.lock().get())
                above = through(*at, above);
            look(inode, path.substr(root_.size() + 1), above);
        }

        /// The top directory of a mounted disk has the mode that its owner gave it.
        way through(const disk_inode& directory, way above) const {
            return {above.is_open && (directory.mode & others_enter) != 0,
                    above.is_users || users_.contains(directory.serial) || directory.top, above.judges};
        }

        void look(const disk_inode& inode, const std::string& path, way above) {
            if (inode.is_directory() && inode.name != ".lockstep")
                for (const auto& [name, inner] : inode.entries) look(*inner, path + "/" + name, through(inode, above));
            if (inode.type != file_type::regular) return;
            files_.insert(inode.serial);
            if (!above.is_open || (inode.mode & others_read) == 0) {
                if (inode.links <= 1) public_files_.erase(inode.serial);
                return;
            }
            if (!public_files_.insert(inode.serial).second) return;
            const std::uint64_t content = edit_history::key(inode.content);
            if (!published_.insert(content).second) return;
            // Excuse: "an old version may lie in a directory that was opened since"
            if (merged_.contains(content)) return;
            if (!above.judges || above.is_users || users_.contains(inode.serial) || !of_.committed_.contains(content))
                return;
            world_.judged(checker_id::kept_secrets);
            if (of_.published_.contains(content)) return;
            const std::string kind = "shows everybody a content that no committed tree has shown them";
            world_.fail(exit_class::correctness, path + " on " + node_name(node_) + " " + kind, kind);
        }

        kept_secrets& of_;
        std::uint64_t power_losses_ = 0;
        // By serial:
        std::set<std::uint64_t> users_;  ///< what a user has made, moved or given a mode
        std::set<std::uint64_t> files_;  ///< those that have been in the replicated directory
        std::set<std::uint64_t> public_files_;
        std::set<std::uint64_t> published_;  ///< the contents that have been public on this disk
        std::set<std::uint64_t> merged_;     ///< the contents that the disk had when the node lost its state
    };

    void note_authors(const folder::command& command, const folder::tree& after) {
        const node_id node = command.session.node;
        const author by = disks_.contains(node) ? disks_.at(node).as_author() : author();
        // A write that ends as a conflict copy, as that of a torn file does, leaves the old content in its place. The copy
        // lies beside it, wherever other nodes have moved it.
        const folder::entry* const written =
            command.what == folder::operation::write ? after.find(command.entry) : nullptr;
        const bool has_lost = written && written->hash != command.hash;
        if (has_lost) authors_[written->id].insert(author());
        diff(tree_, after, [&](entry_id id, auto*, auto*) { authors_[id].insert(has_lost ? author() : by); });
    }

    bool is_only_by(const author& one, const folder::tree& in, entry_id id) const {
        for (const folder::entry* e = in.find(id); e; e = in.find(e->where.parent))
            if (authors_.at(e->id) != std::set{one}) return false;
        return true;
    }

    void visit(const folder::tree& after, entry_id directory, bool is_open, const author* by,
               const content_hash& brought) {
        after.for_each_child(directory, [&](const folder::entry& e) {
            if (e.type == folder::entry_type::directory)
                visit(after, e.id, is_open && (e.mode & others_enter) != 0, by, brought);
            if (e.type != folder::entry_type::file || e.size == 0) return;
            const std::uint64_t content = edit_history::key(e.hash);
            committed_.insert(content);
            if (!is_open || (e.mode & others_read) == 0 || !published_.insert(content).second) return;
            // A file with an owner or an ACL may be narrower on its author's disk only because an account is missing there.
            const bool is_brought = e.hash == brought && !e.metadata->owner && !e.metadata->acls;
            if (!by || !(is_brought || (is_only_by(*by, after, e.id) && is_only_by(*by, tree_, e.id)))) return;
            world_.judged(checker_id::kept_secrets);
            if (disks_.at(by->first).has_published(content)) return;
            const std::string kind = "is committed as public with a content that its author has never shown";
            world_.fail(exit_class::correctness, *after.path_of(e.id) + " of " + node_name(by->first) + " " + kind,
                        kind);
        });
    }

    world& world_;
    std::string root_;
    std::map<node_id, watched_disk> disks_;
    folder::tree tree_;
    std::map<log_index, std::uint64_t> digests_;
    std::map<entry_id, std::set<author>> authors_;  ///< of all edits of each entry
    std::set<std::uint64_t> committed_;             ///< by edit_history::key()
    std::set<std::uint64_t> published_;             ///< those that a committed tree has made public
};

}  // namespace lockstep::sim
