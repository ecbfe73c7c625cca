// Checks the guarantee of a passed barrier. Every content closed on its node before the request must be committed, and
// be on the disk of every node that the leader reaches. A file with hard links must be there once per name, because
// other nodes store each link as a separate file. A barrier with a path promises this for the files that lie at or below
// the path, both at its request and at its end. It must not fail for a trouble of its node elsewhere.
// Source: docs/operating/scripts.md, "Barriers".
#pragma once

#include <sim/disk/sim_disk.hpp>
#include <sim/folder/users/edit_history.hpp>
#include <sim/folder/users/private_names.hpp>

#include <lockstep/folder/mirror/local/status.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

class barrier_promise {
public:
    /// `committed` returns the number of tree entries that were committed with a content.
    barrier_promise(world& w, std::string root, const edit_history& history,
                    std::function<std::size_t(std::uint64_t content_key)> committed)
        : world_(w), root_(std::move(root)), history_(history), committed_(std::move(committed)) {}

    /// The hard links of a file that is not open for writing.
    struct linked_file {
        std::uint64_t serial = 0;
        std::uint64_t content_key = 0;
        std::vector<std::string> paths;
    };
    /// The state recorded when a barrier is requested.
    struct question {
        time_point at{};
        std::vector<linked_file> linked;
        std::string path{};                ///< empty for the whole directory
        std::set<std::uint64_t> within{};  ///< the contents at and below `path`, unless it is empty
    };
    question asked(const sim_disk& disk, const std::string& path = {}) const {
        std::map<std::uint64_t, linked_file> found;
        const std::string place = folder::join(root_, path);
        if (const inode_ptr top = disk.find(place)) add_linked(*top, place, found);
        question q{world_.now(), {}, path, contents_within(path, disk)};
        for (auto& [serial, file] : found)
            if (file.paths.size() > 1) q.linked.push_back(std::move(file));
        return q;
    }

    /// `own` is the disk of the node that received the request. `reached` lists the disks of all nodes, and is given
    /// only if no node can be unreachable.
    void passed(node_id node, const question& q, const sim_disk& own,
                const std::vector<const sim_disk*>& reached = {}) {
        // Files per content on each disk, including files that a node has temporarily moved aside.
        std::vector<std::map<std::uint64_t, std::size_t>> there(reached.size());
        for (std::size_t i = 0; i < reached.size(); ++i) {
            const auto add = [&](const disk_inode& top) {
                for_each_file(top, [&](const disk_inode& file) { ++there[i][edit_history::key(file.content)]; });
            };
            add(*reached[i]->root());
            reached[i]->for_each_hidden(add);
        }
        const auto names = names_left(q, own);
        const std::set<std::uint64_t> still_within = contents_within(q.path, own);
        for (const auto& [key, c] : history_.contents()) {
            // A file that was moved after the request is exempt: only a later scan may find its new path.
            if (c.node != node || c.at >= q.at || c.moved_at >= q.at || c.given_up || c.maybe_lost || c.left_behind)
                continue;
            if (is_private(c.path)) continue;  // an ignore rule may keep it on its node
            if (!q.path.empty() && !(q.within.contains(key) && still_within.contains(key))) continue;
            world_.judged(checker_id::barrier_promise);
            const auto linked = names.find(key);
            const std::size_t wanted = linked == names.end() ? 1 : linked->second;
            const auto has = [&, k = key](const auto& disk) { return disk.contains(k) && disk.at(k) >= wanted; };
            if (committed_(key) >= wanted && std::ranges::all_of(there, has)) continue;
            // The barrier does not wait for another node's rename. If that was committed as a write and a removal, a
            // disk may have done only the removal so far.
            const bool is_rewritten = c.moved_on != no_node && c.moved_on != node && committed_(key) > wanted;
            if (is_rewritten && std::ranges::any_of(there, has)) continue;
            return world_.fail(exit_class::correctness,
                               "a barrier" + (q.path.empty() ? "" : " for " + q.path) + " passed on node " +
                                   std::to_string(node.value) + " without the content previously closed there as " +
                                   c.path + " (" + std::to_string(c.bytes) + " bytes)" +
                                   (wanted > 1 ? ", under " + std::to_string(wanted) + " names" : ""));
        }
    }

    /// Judges only the troubles of the node's own disk, whose message begins with the first path. Another node may name
    /// a path that has moved since the request.
    void failed(node_id node, const question& q, const barrier_result& result) {
        using enum barrier_failure;
        if (q.path.empty() || (result.why != unreadable && result.why != disk_absent && result.why != removal_held))
            return;
        const std::string named = result.missing.substr(0, result.missing.find(": "));
        const bool is_in_staging = named.contains(folder::reserved_name);
        if (named == "the directory" || is_in_staging || folder::overlaps(named, q.path)) return;
        world_.fail(exit_class::correctness,
                    "a barrier for " + q.path + " failed on node " + std::to_string(node.value) + " for " + named,
                    "a barrier fails for a trouble outside its path");
    }

private:
    std::set<std::uint64_t> contents_within(const std::string& path, const sim_disk& disk) const {
        std::set<std::uint64_t> keys;
        if (const inode_ptr top = path.empty() ? nullptr : disk.find(folder::join(root_, path)))
            for_each_file(*top, [&](const disk_inode& file) { keys.insert(edit_history::key(file.content)); });
        return keys;
    }
    static void add_linked(const disk_inode& directory, const std::string& path,
                           std::map<std::uint64_t, linked_file>& found) {
        for (const auto& [name, inode] : directory.entries) {
            if (name == ".lockstep") continue;
            const std::string at = path + "/" + name;
            if (inode->is_directory()) add_linked(*inode, at, found);
            if (inode->type != file_type::regular || inode->links < 2 || inode->writers != 0) continue;
            linked_file& file = found[inode->serial];
            if (file.paths.empty()) file = {inode->serial, edit_history::key(inode->content), {}};
            file.paths.push_back(at);
        }
    }
    /// Counts, per content, the hard links whose inode and content are unchanged since the barrier was requested.
    static std::map<std::uint64_t, std::size_t> names_left(const question& q, const sim_disk& disk) {
        std::map<std::uint64_t, std::size_t> names;
        for (const linked_file& file : q.linked) {
            const auto stands = [&](const std::string& path) {
                const inode_ptr now = disk.find(path);
                return now && now->serial == file.serial && edit_history::key(now->content) == file.content_key;
            };
            const auto count = static_cast<std::size_t>(std::ranges::count_if(file.paths, stands));
            if (count > 1) names[file.content_key] = std::max(names[file.content_key], count);
        }
        return names;
    }

    world& world_;
    std::string root_;
    const edit_history& history_;
    std::function<std::size_t(std::uint64_t)> committed_;
};

}  // namespace lockstep::sim
