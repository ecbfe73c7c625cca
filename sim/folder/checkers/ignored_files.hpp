// Checks that an ignored file stays on its machine: no committed command has its name or its content, and `why` does not
// call it replicated. This holds for a file that was made while `.lockstepignore` on the same disk had the rule, until
// that disk loses the rule. If the node has stored the rule, it also holds while `.lockstepignore` cannot be used, and
// while an editor empties it for a moment, and after it has lost a conflict.
// nothing_lost checks that the file survives.
// Source: docs/operating/ignore.md.
#pragma once

#include <sim/disk/sim_disk.hpp>

#include <lockstep/base/sha256.hpp>
#include <lockstep/folder/mirror/local/path_state.hpp>
#include <lockstep/raft/entry.hpp>

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sim {

/// Watches one machine.
class ignored_files final : public checker {
public:
    /// `root`, which must exist, and `state` are absolute paths. `damaged` tells whether the state may be unreadable.
    ignored_files(world& w, const sim_disk& disk, node_id node, const std::string& root, std::string state,
                  std::function<bool()> damaged)
        : world_(w), disk_(disk), node_(node), root_(disk.find(root)), state_(std::move(state)),
          damaged_(std::move(damaged)) {}

    /// Call before a user makes a file or directory that matches the rule. `name` must be part of no other name.
    LOCKSTEP_DECL void making(const std::string& name, byte_view content);
    /// Call for each entry that any node applies.
    LOCKSTEP_DECL void applied(const raft::entry& e);
    /// Call with the node's answer to a `why` that was asked at `asked`.
    LOCKSTEP_DECL void explained(const std::string& path, time_point asked, path_state state);
    LOCKSTEP_DECL void after_event(world&) override;

private:
    /// Well within the 2 s for which former rules count, on any node's clock.
    static constexpr duration moment = std::chrono::seconds(1);

    LOCKSTEP_DECL bool is_stored(std::string_view mark) const;

    world& world_;
    const sim_disk& disk_;
    node_id node_;
    inode_ptr root_;
    std::string state_;
    std::function<bool()> damaged_;
    std::map<std::string, content_hash> kept_;  ///< the names that must stay on this machine, with their contents
    std::string decoded_;                       ///< the text that was last seen
    bool is_well_formed_ = true;
    std::string version_;                  ///< the last text of `.lockstepignore` that had the rule
    std::multiset<std::string> arrivals_;  ///< each such text, once for each time that it appeared
    time_point ruled_since_ = never;       ///< `never` unless the node can read `version_` now
    time_point ends_at_ = never;           ///< `never` unless the rule was taken out of a usable file
};

}  // namespace lockstep::sim

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <sim/folder/checkers/impl/ignored_files.ipp>
#endif
