// Searches all state files for the bytes of purged versions: on each node that a purge reports as done, and on every
// node once the faults are over.
// Source: docs/operating/history.md, "Purge a secret".
#pragma once

#include <sim/folder/checkers/owed_history.hpp>
#include <sim/folder/users/edit_history.hpp>

#include <lockstep/folder/history/reader.hpp>
#include <lockstep/folder/tree/command.hpp>

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::sim {

/// All arguments must outlive it.
class purged_files final : public checker {
public:
    purged_files(world& w, const owed_history& owed, const edit_history& edits, const fault_log& faults)
        : world_(w), owed_(owed), edits_(edits), faults_(faults) {}

    /// Call for each command that any node applies.
    void applied(log_index index, const folder::command& command) { logged_[index] = command.hash; }
    /// Call when a user asks for a purge. The returned function takes the answer, and the members that the answering
    /// node knows.
    std::function<void(const history::purge_result&, const std::set<node_id>&)> asked(std::string path);
    /// Empty once no disk of the node has a purged version. `keeps_files`: its status has files that may be open.
    std::string remains_on(node_id node, bool keeps_files = false);
    void at_end(world&) override;

private:
    /// Bytes of a purged version in a state file.
    struct remnant {
        node_id node;
        folder::purge purge;
        std::string bytes;
        std::string file;
    };
    using path_test = std::function<bool(std::string_view)>;

    std::set<content_hash> secrets_of(node_id node, const folder::purge& purge) const;
    bool is_used_elsewhere(const remnant& found) const;
    std::vector<remnant> search(node_id node, const folder::purge& purge, const path_test& is_exempt) const;
    static std::string in_words(const remnant& found);

    world& world_;
    const owed_history& owed_;
    const edit_history& edits_;
    const fault_log& faults_;
    std::map<log_index, content_hash> logged_;
    std::vector<remnant> suspects_;         ///< an edit that was still under way may explain these
    std::map<node_id, log_index> cleared_;  ///< remains_on() has found nothing of the purges up to here
};

}  // namespace lockstep::sim
