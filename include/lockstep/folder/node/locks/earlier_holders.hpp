// Remembers which nodes have held each lock, so that its next holder waits for their edits, and not for a large copy
// that some other node is making. A release is forgotten once this disk has everything up to it.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/folder/mirror/write/awaited_edits.hpp>
#include <lockstep/folder/tree/locks.hpp>

#include <map>
#include <string>
#include <utility>

namespace lockstep::detail {

class earlier_holders {
public:
    static constexpr std::size_t releases_max = folder::lock_requests_max;

    /// Call when the entry at `index` has ended a request of `node`, by a release or an expiry.
    void released(const std::string& name, node_id node, log_index index) {
        if (releases_.size() == releases_max) unknown_up_to(index);
        else releases_[{name, node}] = index;
    }
    /// Call when any node may have released any lock up to `index`, as in a snapshot.
    void unknown_up_to(log_index index) {
        unknown_up_to_ = index;
        releases_.clear();
    }
    void written_up_to(log_index index) {
        std::erase_if(releases_, [index](const auto& release) { return release.second <= index; });
    }
    bool empty() const noexcept { return releases_.empty(); }

    sync::awaited_edits edits_before(const std::string& name) const {
        sync::awaited_edits edits{.of_all = unknown_up_to_};
        for (auto at = releases_.lower_bound({name, no_node}); at != releases_.end() && at->first.first == name; ++at)
            edits.of_nodes[at->first.second] = at->second;
        return edits;
    }

private:
    std::map<std::pair<std::string, node_id>, log_index> releases_;  ///< the last one, by lock and node
    log_index unknown_up_to_;
};

}  // namespace lockstep::detail
