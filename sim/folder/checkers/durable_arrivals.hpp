// Checks that a file which a node has written is durable before users see it. Other checkers notice that only if the
// power fails before anything else has synced or replaced the file.
// Source: docs/internals/architecture.md, "The way of an edit".
#pragma once

#include <sim/folder/checkers/disk_checker.hpp>

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>

namespace lockstep::sim {

class durable_arrivals final : public disk_checker {
public:
    using disk_checker::disk_checker;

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
        if (!folder::is_within(path, root_) || path.contains("/.lockstep/") || written_.erase(file.serial) == 0) return;
        world_.judged(checker_id::durable_arrivals);
        if (!file.has_synced_content()) wrong("shows " + path + " before its bytes are durable");
    }

    std::set<std::uint64_t> written_;  ///< the serials of files that users have not seen since the node wrote to them
};

}  // namespace lockstep::sim
