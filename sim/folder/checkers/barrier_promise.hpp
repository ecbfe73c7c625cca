// Checks the guarantee of a passed barrier. Every content closed on its node before the request must be committed, and
// be on the disk of every node that the leader reaches. A file with hard links must be there once per name, because
// other nodes store each link as a separate file. A barrier with a path promises this for the files that stay at or below
// the path from its request to its end. It must not fail for a trouble of its node elsewhere.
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
#include <tuple>
#include <utility>
#include <vector>

namespace lockstep::sim {

class barrier_promise {
public:
    /// `committed` returns the number of tree entries that were committed with a content.
    barrier_promise(world& w, std::string root, const edit_history& history,
                    std::function<std::size_t(std::uint64_t content_key)> committed)
        : world_(w), root_(std::move(root)), history_(history), committed_(std::move(committed)) {}

    /// The key of the content, the serial number and the path of each file that is not open for writing.
    using closed_files = std::set<std::tuple<std::uint64_t, std::uint64_t, std::string>>;
    /// The state recorded when a barrier is requested.
    struct question {
        time_point at{};
        closed_files files;  ///< at and below `path`
        std::string path{};  ///< empty for the whole directory
    };
    question asked(const sim_disk& disk, const std::string& path = {}) const {
        question q{world_.now(), {}, path};
        const std::string place = path.empty() ? root_ : folder::join(root_, path);
        if (const inode_ptr top = disk.find(place)) add_closed(*top, place, q.files);
        return q;
    }

    /// `own` is the disk of the node that received the request. `reached` lists the disks of all nodes, and is given
    /// only if no node can be unreachable.
    void passed(node_id node, const question& q, const sim_disk& own,
                const std::vector<const sim_disk*>& reached = {}) {
        // Files per content on each disk, including files that a node has temporarily moved aside.
        std::vector<std::map<std::uint64_t, std::size_t>> there(reached.size());
        for (std::size_t i = 0; i < reached.size(); ++i)
            reached[i]->for_each_stored_file(
                [&](const disk_inode& file) { ++there[i][edit_history::key(file.content)]; });
        const auto names = names_left(q, own);
        for (const auto& [key, c] : history_.contents()) {
            const bool is_covered = q.path.empty() || names.contains(key);
            if (c.node != node || c.at >= q.at || c.given_up || !is_covered || is_private(c.path)) continue;
            // Excuse: "A power failure can lose an edit that is not committed yet, unless its program has called
            // `fsync`."
            if (c.maybe_lost) continue;
            // Excuse: "A barrier may miss a file that is being moved."
            if (c.moved_at >= q.at) continue;
            world_.judged(checker_id::barrier_promise);
            const std::size_t wanted = names.contains(key) ? names.at(key) : 1;
            const auto has = [&, k = key](const auto& disk) { return disk.contains(k) && disk.at(k) >= wanted; };
            if (committed_(key) >= wanted && std::ranges::all_of(there, has)) continue;
            // Excuse: "A barrier may miss a file that is being moved."
            // If another node's rename was committed as a write and a removal, a disk may have done only the removal.
            const bool is_rewritten = c.moved_on != no_node && c.moved_on != node && committed_(key) > wanted;
            if (is_rewritten && std::ranges::any_of(there, has)) continue;
            return world_.fail(exit_class::correctness,
                               "a barrier" + (q.path.empty() ? "" : " for " + q.path) + " passed on " +
                                   node_name(node) + " without the content previously closed there as " + c.path +
                                   " (" + std::to_string(c.bytes) + " bytes)" +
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
                    "a barrier for " + q.path + " failed on " + node_name(node) + " for " + named,
                    "a barrier fails for a trouble outside its path");
    }

private:
    static void add_closed(const disk_inode& inode, const std::string& path, closed_files& found) {
        if (inode.type == file_type::regular && inode.writers == 0)
            found.emplace(edit_history::key(inode.content), inode.serial, path);
        for (const auto& [name, below] : inode.entries)
            if (name != folder::reserved_name) add_closed(*below, path + "/" + name, found);
    }
    /// For each content, the most hard links of one file that are unchanged since the barrier was requested.
    std::map<std::uint64_t, std::size_t> names_left(const question& q, const sim_disk& disk) const {
        std::map<std::uint64_t, std::size_t> of_content, of_file;
        for (const auto& file : asked(disk, q.path).files) {
            const auto& [key, serial, path] = file;
            if (q.files.contains(file)) of_content[key] = std::max(of_content[key], ++of_file[serial]);
        }
        return of_content;
    }

    world& world_;
    std::string root_;
    const edit_history& history_;
    std::function<std::size_t(std::uint64_t)> committed_;
};

}  // namespace lockstep::sim
