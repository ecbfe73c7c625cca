// Checks that a file which a node has written is durable before users see it. Other checkers notice that only if the
// power fails before anything else has synced or replaced the file.
// Source: docs/internals/architecture.md, "The way of an edit".
#pragma once

#include <sim/folder/checkers/node_changes.hpp>

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sim {

class durable_arrivals final : public node_changes {
public:
    durable_arrivals(world& w, sim_disk& disk, node_id node, std::string root)
        : node_changes(disk), world_(w), node_(node), root_(std::move(root)) {}

private:
    void altering(const disk_inode& file, alteration) override {
        if (disk_.actor() == sim_disk::user) written_.erase(file.serial);
    }

    void node_changed(const disk_inode& directory, event_kind kind, bool is_directory, std::string_view name) override {
        const auto entry = directory.entries.find(name);
        if (is_directory || entry == directory.entries.end()) return;
        const disk_inode& file = *entry->second;
        if (kind == event_kind::modified) written_.insert(file.serial);
        if (kind != event_kind::moved_to && kind != event_kind::created) return;
        const std::string path = path_on(disk_, directory).value_or("") + "/" + std::string(name);
        if (!is_below(path, root_) || path.contains("/.lockstep/") || written_.erase(file.serial) == 0) return;
        world_.judged(checker_id::durable_arrivals);
        if (!std::ranges::equal(file.synced_bytes(), file.content))
            world_.fail(exit_class::correctness,
                        "node " + std::to_string(node_.value) + " shows " + path + " before its bytes are durable");
    }

    world& world_;
    node_id node_;
    std::string root_;
    std::set<std::uint64_t> written_;  ///< the serials of files that users have not seen since the node wrote to them
};

}  // namespace lockstep::sim
