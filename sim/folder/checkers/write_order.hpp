// Checks the order in which a node writes another node's committed edits of small files, links and directories.
// - The edits of one author below one top-level directory do not overtake each other.
// - A directory or link leaves its name only after all earlier edits of its author. But a link may wait for its
//   release, and the removal of the old release with it. They then hold back nothing else.
// - A link arrives only after its author's earlier edits in the top-level directory that it names.
// A scenario asks for this with `set arrive-in-order`. Its nodes must not restart, and only one user may edit each
// top-level directory. The steps of one batch count as simultaneous, since they are one event of the simulator.
// Source: docs/internals/decisions/0015-large-contents.md, "What may overtake".
#pragma once

#include <sim/disk/sim_disk.hpp>

#include <lockstep/base/sha256.hpp>
#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/path.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// Lifetime: the disks outlive it.
class write_order final : public checker {
public:
    explicit write_order(std::string root) : root_(std::move(root)) {}

    void watch(node_id node, sim_disk& disk) { disks_.emplace_back(node, disk); }

    /// Call whenever a node has applied a command.
    void applied(log_index index, const folder::command& command, const folder::tree& after) {
        if (index <= judged_) return;
        judged_ = index;
        const folder::tree before = std::exchange(tree_, after);
        diff(before, after, [&](entry_id id, const folder::entry* old, const folder::entry* now) {
            edit made{index, command.session.node, *(now ? after : before).path_of(id)};
            if (now) made.result = *now;
            if (old) made.former_path = *before.path_of(id);
            made.is_directory = (now ? now : old)->type == folder::entry_type::directory;
            made.top_entry = (now ? after : before).resolve(made.top()).value_or(root_entry);
            made.withdraws = old && old->type != folder::entry_type::file && (!now || now->where != old->where);
            if (now && now->type == folder::entry_type::symlink) {
                made.target = as_text(command.content.view());
                made.former_target = std::exchange(targets_[made.path], made.target);
            }
            for (watched_disk& each : disks_)
                if (each.node != made.author) expect(each, made);
        });
    }

    void after_event(world& w) override {
        for (watched_disk& each : disks_)
            if (std::exchange(each.has_changed, false)) judge(w, each);
    }

private:
    struct edit {
        log_index index;
        node_id author;
        std::string path;
        std::string former_path{};              ///< empty for a new entry
        std::optional<folder::entry> result{};  ///< empty for a removal
        std::string target{};                   ///< of a link
        std::string former_target{};
        entry_id top_entry{};  ///< a directory that is removed and made anew is another one
        bool is_directory = false;
        bool withdraws = false;  ///< a directory or link leaves its name
        bool may_wait = false;   ///< for the files of a new release

        /// Empty for the files directly in the root.
        std::string_view top() const {
            const std::size_t slash = path.find('/');
            return slash == path.npos && !is_directory ? std::string_view() : std::string_view(path).substr(0, slash);
        }
        bool holds_back(const edit& later) const {
            const bool is_small = !result || result->manifest.empty();
            const bool is_withdrawn = later.withdraws && (!may_wait || later.former_path == former_target);
            const bool waited_together = may_wait && later.may_wait && !result && !later.result;
            const bool shares_top = top() == later.top() && top_entry == later.top_entry && !waited_together;
            return is_small && author == later.author && index < later.index &&
                   (is_withdrawn || shares_top || (!top().empty() && top() == later.target));
        }
    };

    struct watched_disk final : disk_observer {
        watched_disk(node_id id, sim_disk& its_disk) : node(id), disk(its_disk) { disk.add_observer(*this); }
        ~watched_disk() override { disk.remove_observer(*this); }
        watched_disk(const watched_disk&) = delete;
        watched_disk& operator=(const watched_disk&) = delete;

        void changed(const disk_inode&, event_kind, bool, std::uint32_t, std::string_view) override {
            has_changed = has_changed || disk.actor() != sim_disk::user;
        }

        node_id node;
        sim_disk& disk;
        std::vector<edit> awaited;  ///< in the order of the log
        std::vector<edit> recent;   ///< those that have arrived since the node last had all
        std::vector<edit> latest;   ///< the files of the last batch, which may be queued although the node has all
        bool has_changed = false;
    };

    /// A node writes only the newest state of a path. So neither of two edits that meet there has a place in the order.
    /// A path that has just been written keeps its place in the node's queue for a moment.
    void expect(watched_disk& on, edit made) const {
        const auto delays = [&](const edit& earlier) {
            if (!made.target.empty()) return made.target == earlier.top();
            return earlier.may_wait && !made.top().empty() && made.top() == earlier.former_target;
        };
        made.may_wait = std::ranges::any_of(on.awaited, delays) || std::ranges::any_of(on.recent, delays);
        const bool moves_all_below = made.withdraws && made.is_directory;
        const auto meets = [&](const edit& earlier) {
            return earlier.path == made.path || earlier.path == made.former_path ||
                   (moves_all_below && earlier.result && folder::is_within(earlier.path, made.former_path));
        };
        const bool is_queued = std::ranges::any_of(on.recent, meets) ||
                               std::ranges::any_of(on.latest, [&](const edit& e) { return e.path == made.path; });
        if (std::erase_if(on.awaited, meets) != 0 || is_queued) on.recent.push_back(made);
        else if (!has_arrived(on, made)) on.awaited.push_back(made);
    }

    bool has_arrived(const watched_disk& on, const edit& e) const {
        const inode_ptr there = on.disk.find(root_ + "/" + e.path);
        if (!there || !e.result) return !there && !e.result;
        if (e.result->type != folder::entry_type::symlink && (there->mode & 0777) != e.result->mode) return false;
        return e.is_directory ? there->is_directory() : sha256(byte_view(there->content)) == e.result->hash;
    }

    void judge(world& w, watched_disk& on) const {
        std::vector<edit> missing, files;
        for (edit& e : on.awaited) {
            if (!has_arrived(on, e)) {
                missing.push_back(std::move(e));
                continue;
            }
            w.judged(checker_id::write_order);
            const auto overtaken = std::ranges::find_if(missing, [&](const edit& m) { return m.holds_back(e); });
            if (overtaken != missing.end())
                w.fail(exit_class::correctness,
                       "node " + std::to_string(on.node.value) + " writes " + e.path + " of index " +
                           std::to_string(e.index.value) + " before " + overtaken->path + " of index " +
                           std::to_string(overtaken->index.value),
                       "an edit overtakes an earlier one");
            if (e.result && e.result->type == folder::entry_type::file) files.push_back(e);
            on.recent.push_back(std::move(e));
        }
        if (missing.size() != on.awaited.size()) on.latest = std::move(files);
        if (missing.empty()) on.recent.clear();
        on.awaited = std::move(missing);
    }

    std::string root_;
    std::list<watched_disk> disks_;
    std::map<std::string, std::string> targets_;  ///< of each link, by its path
    log_index judged_;
    folder::tree tree_;  ///< at `judged_`
};

}  // namespace lockstep::sim
