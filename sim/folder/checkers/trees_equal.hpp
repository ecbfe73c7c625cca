// Checks, on request and at the end of a run, that all disks hold the same tree: names, types, modes, contents and file
// modification times. No temporary name of a move may remain. A disk that ignores case may hold a file under a
// temporary name, if its node reports that. A reader with a part must hold exactly that part of the others' tree.
// A path whose group or ACL stays on its node may have a narrower mode elsewhere, and must let nobody else in there.
// Source: README, "What it promises".
#pragma once

#include <sim/disk/sim_disk.hpp>
#include <sim/folder/checkers/reader_parts.hpp>

#include <lockstep/base/checksum.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sim {

/// Describes a directory tree with one line per path, for comparisons and messages. Omits `.lockstep` directories.
/// Times are reduced to the time stamp granularity `grain_ns`.
inline std::map<std::string, std::string> tree_of(const sim_disk& disk, const std::string& root,
                                                  std::int64_t grain_ns = 1) {
    volume coarsest;
    coarsest.options.stamp_grain_ns = grain_ns;
    std::map<std::string, std::string> lines;
    const auto add = [&](const std::string& path, const disk_inode& inode) {
        std::string& line = lines[path] = std::to_string(static_cast<int>(inode.type));
        if (inode.type != file_type::symlink) line += " mode " + std::to_string(inode.mode & 01777);
        if (inode.is_directory()) return;
        line += " size " + std::to_string(inode.content.size()) + " hash " + std::to_string(checksum(inode.content));
        if (inode.type == file_type::regular) line += " mtime " + std::to_string(coarsest.stored(inode.mtime_ns));
    };
    if (const inode_ptr top = disk.find(root)) for_each_visible(*top, "/", add);
    return lines;
}

class trees_equal final : public checker {
public:
    trees_equal(std::map<node_id, const sim_disk*> disks, std::string root, std::int64_t grain_ns = 1)
        : disks_(std::move(disks)), root_(std::move(root)) {
        coarsest_.options.stamp_grain_ns = grain_ns;
    }

    /// Returns the committed path of the file that a disk has at `path`. It differs from `path` only if the node
    /// reports that its disk cannot have the committed name.
    std::function<std::string(node_id, const std::string& path)> committed_path;

    /// Returns the paths that a node holds, or none for the whole tree.
    std::function<std::vector<std::string>(node_id)> part_of = [](node_id) { return std::vector<std::string>(); };

    /// Stops comparing the disk of a machine that is no member.
    void leave_out(node_id node) { disks_.erase(node); }

    /// Describes the first path that differs between the disks of `among`, or all disks by default. Empty if none does.
    std::string difference(const std::set<node_id>& among = {}) const {
        if (are_plainly_equal(among)) return {};
        std::map<node_id, tree_lines> all;
        for (const auto& [node, disk] : disks_) {
            if (!among.empty() && !among.contains(node)) continue;
            all[node] = with_committed_paths(node, tree_of(*disk, root_, coarsest_.options.stamp_grain_ns));
            forget_narrowed_modes(all[node]);
        }
        const auto whole = std::ranges::find_if(all, [this](const auto& one) { return part_of(one.first).empty(); });
        if (whole == all.end()) return {};
        for (const auto& [node, lines] : all)
            if (std::string what = difference(whole->first, within(part_of(node), whole->second), node, lines);
                !what.empty())
                return what;
        return {};
    }

    /// Returns a path that still has the temporary name of a move, or an empty string.
    std::string temporary_name(const std::set<node_id>& among = {}) const {
        if (are_plainly_equal(among)) return {};
        for (const auto& [node, disk] : disks_) {
            if (!among.empty() && !among.contains(node)) continue;
            for (const auto& [path, line] : with_committed_paths(node, tree_of(*disk, root_)))
                if (sync::name_before_temporary(path.substr(path.rfind('/') + 1))) return path;
        }
        return {};
    }

    void at_end(world& w) override {
        if (disks_.size() > 1) w.judged(checker_id::trees_equal);
        if (const std::string what = difference(); !what.empty()) w.fail(exit_class::liveness, what, "trees differ");
        for (const auto& [path, chosen] : with_local_accounts())
            for (const auto& [node, disk] : disks_)
                if (const inode_ptr here = disk->find(root_ + "/" + path); here && !here->rights().is_within(chosen))
                    w.fail(exit_class::correctness,
                           node_name(node) + " has " + path + " with " + here->rights().text() +
                               ", but a user gave it " + chosen.text(),
                           "a local group or ACL was dropped");
        if (const std::string path = temporary_name(); !path.empty())
            w.fail(exit_class::liveness, "an entry still has a temporary name: " + path, "temporary name stays");
    }

private:
    using tree_lines = std::map<std::string, std::string>;

    /// Whether the disks have the same tree without any temporary name. This is the usual case, and needs no text.
    bool are_plainly_equal(const std::set<node_id>& among) const {
        inode_ptr first;
        for (const auto& [node, disk] : disks_) {
            if (!among.empty() && !among.contains(node)) continue;
            const inode_ptr top = disk->find(root_);
            if (!first) first = top;
            if (!top || !part_of(node).empty() || !have_equal_entries(*first, *top)) return false;
        }
        return true;
    }
    bool have_equal_entries(const disk_inode& a, const disk_inode& b) const {
        const auto visible = [](const disk_inode& d) { return d.entries.size() - d.entries.count(".lockstep"); };
        return visible(a) == visible(b) && std::ranges::all_of(a.entries, [&](const auto& entry) {
                   if (entry.first == ".lockstep") return true;
                   const auto other = b.entries.find(entry.first);
                   return other != b.entries.end() && !sync::name_before_temporary(entry.first) &&
                          are_equal(*entry.second, *other->second);
               });
    }
    bool are_equal(const disk_inode& a, const disk_inode& b) const {
        if (a.type != b.type || a.mode != b.mode) return false;
        if (a.is_directory()) return have_equal_entries(a, b);
        return equal(a.content, b.content) &&
               (a.type != file_type::regular || coarsest_.stored(a.mtime_ns) == coarsest_.stored(b.mtime_ns));
    }

    std::string difference(node_id a, const tree_lines& of_a, node_id b, const tree_lines& of_b) const {
        const auto say = [](const tree_lines& all, const std::string& path) {
            const auto line = all.find(path);
            return line == all.end() ? std::string("nothing") : line->second;
        };
        tree_lines both = of_a;
        both.insert(of_b.begin(), of_b.end());
        for (const auto& [path, line] : both)
            if (say(of_a, path) != say(of_b, path))
                return "trees differ at " + path + ": " + node_name(a) + " has " + say(of_a, path) + ", " +
                       node_name(b) + " has " + say(of_b, path);
        return {};
    }

    /// The rights of the paths to which a user has given a group or an ACL that does not travel.
    std::map<std::string, inode_rights> with_local_accounts() const {
        std::map<std::string, inode_rights> chosen;
        for (const auto& [node, disk] : disks_) {
            if (!disk->accounts.are_told) continue;
            for (const auto& [path, line] : tree_of(*disk, root_)) {
                const inode_ptr inode = disk->find(root_ + path);
                if (inode && (inode->metadata.group != 0 || !inode->metadata.access.empty()))
                    chosen.emplace(path.substr(1), inode->rights());
            }
        }
        return chosen;
    }

    void forget_narrowed_modes(tree_lines& lines) const {
        for (const auto& [path, chosen] : with_local_accounts()) {
            const auto line = lines.find("/" + path);
            const std::size_t at = line == lines.end() ? std::string::npos : line->second.find(" mode ");
            if (at != std::string::npos) line->second.erase(at, line->second.find(" size ") - at);
        }
    }

    static tree_lines within(const std::vector<std::string>& only, tree_lines lines) {
        const std::string of_directory = std::to_string(static_cast<int>(file_type::directory)) + " ";
        std::erase_if(lines, [&](const auto& one) {
            return !reader_parts::shows(only, one.first.substr(1), one.second.starts_with(of_directory));
        });
        return lines;
    }

    tree_lines with_committed_paths(node_id node, tree_lines lines) const {
        if (!committed_path) return lines;
        tree_lines named;
        for (auto& [path, line] : lines) named.emplace("/" + committed_path(node, path.substr(1)), std::move(line));
        return named;
    }

    std::map<node_id, const sim_disk*> disks_;
    std::string root_;
    volume coarsest_;
};

}  // namespace lockstep::sim
