// Checks that an ignored file stays on its machine: no committed command has its name or its content, and `why` does not
// call it replicated. This holds for a file that was made while `.lockstepignore` on the same disk had the rule, until
// a user of that machine takes the rule out, releases the file, or moves it out of the directory. So it outlasts any
// version that the node writes, an unusable file, and an editor that empties the file for a moment, provided that the
// node has stored the rule.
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
    /// Call with true before a user of this machine edits the rules, and with false some time after that edit.
    void set_edited(bool is_edited) noexcept { is_edited_ = is_edited; }
    /// Call before a user releases all withheld files.
    void releasing() { kept_.clear(); }
    /// Call for each entry that any node applies.
    LOCKSTEP_DECL void applied(const raft::entry& e);
    /// Call with the node's answer to a `why` that was asked at `asked`.
    LOCKSTEP_DECL void explained(const std::string& path, time_point asked, path_state state);
    LOCKSTEP_DECL void after_event(world&) override;

private:
    /// Well within the 2 s for which former rules count, on any node's clock.
    static constexpr duration moment = std::chrono::seconds(1);

    struct kept_file {
        content_hash hash;
        inode_ptr directory{};  ///< where it lay when the node took the rule away
    };

    LOCKSTEP_DECL void rule_is_missing(bool is_usable);
    LOCKSTEP_DECL bool is_stored() const;
    LOCKSTEP_DECL void find_kept(const inode_ptr& directory);
    LOCKSTEP_DECL bool is_in_root(inode_ptr directory) const;

    world& world_;
    const sim_disk& disk_;
    node_id node_;
    inode_ptr root_;
    std::string state_;
    std::function<bool()> damaged_;
    std::map<std::string, kept_file> kept_;  ///< the names that must stay on this machine
    std::string decoded_;                    ///< the text that was last seen
    bool is_well_formed_ = true;
    std::string version_;                  ///< the last text of `.lockstepignore` that had the rule
    std::multiset<std::string> arrivals_;  ///< each such text, once for each time that it appeared
    time_point ruled_since_ = never;       ///< `never` unless the node can read `version_` now
    time_point ends_at_ = never;           ///< `never` unless a user has taken the rule out of a usable file
    bool is_edited_ = false;
    bool was_edited_ = false;   ///< since the file last had the rule
    bool is_withheld_ = false;  ///< the node itself has taken the rule away
};

}  // namespace lockstep::sim

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <sim/folder/checkers/impl/ignored_files.ipp>
#endif
