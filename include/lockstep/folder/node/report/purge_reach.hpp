// Tells a purge how far it reaches into the directory of a folder_node. `Condition` is a node_condition.
#pragma once

#include <lockstep/folder/mirror/local/local_record.hpp>
#include <lockstep/folder/node/status.hpp>

#include <string>
#include <vector>

namespace lockstep {

/// Whether the directory lacks edits up to `index`, and gets them without a person's help.
template <class Condition>
bool is_writing_up_to(const Condition& node, log_index index) {
    const node_state state = node.state();
    if (state == node_state::starting) return true;
    const bool writes = node.mirror() && (state == node_state::ready || state == node_state::following);
    return writes && node.arrived().index < index && node.finally_unwritable_at(index).empty();
}

/// Why the directory may keep contents after the purge at `index`, for a person.
template <class Condition>
std::vector<std::string> obstacles_to_purge(const Condition& node, log_index index) {
    if (!node.mirror() || node.mirror()->root_missing()) return {"it waits for " + node.waiting_for()};
    const auto& sweeper = node.mirror()->sweeper();
    std::vector<std::string> all;
    mirror_status status;
    node.mirror()->fill(status);
    if (status.aside.count != 0) all.emplace_back("it has files in .lockstep/aside, which a purge leaves");
    node.mirror()->tracker().local().for_each_mount_or_held(
        [&](const sync::local_record& top, const std::string& path) {
            if (sync::is_hold_of_mount(top.held) || sweeper.waits_for(path))
                all.push_back("the disk of " + path + " is absent, and is purged when it is back");
        });
    for (const std::string& volume : sweeper.uncleared_volumes())
        all.push_back("it has started without the disk of " + volume +
                      ", and clears its .lockstep/staging only at a start with that disk");
    if (sweeper.is_stuck() || sweeper.waits_for(""))
        all.emplace_back("it cannot delete old files in .lockstep/staging");
    if (const std::string paths = node.unwritable_at(index); !paths.empty()) all.push_back("it cannot write " + paths);
    return all;
}

}  // namespace lockstep
