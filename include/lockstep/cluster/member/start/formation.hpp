// Decides how the configured nodes form a cluster, which happens once in the cluster's life.
//
// Each state directory has a random "disk id". When all configured nodes report an empty state and the same list of
// nodes, the one with the lowest id writes the founding record: a random cluster id, and each member's node id and disk
// id. The others adopt the record if it lists them. A node whose state directory is later wiped or replaced has an
// unlisted disk id, and follows without voting.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>

#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace lockstep {

class formation {
public:
    formation(node_id self, disk_id disk, std::set<node_id> listed, bool empty, std::optional<founding_record> record)
        : self_(self), disk_(disk), listed_(std::move(listed)), empty_(empty), record_(std::move(record)) {
        listed_.insert(self_);
        empty_disks_[self_] = disk_;
    }

    const std::optional<founding_record>& record() const noexcept { return record_; }

    founding_state answer() const { return {empty_, record_}; }

    /// Takes a peer's answer. Returns true if this node must make the peer's founding record durable and then adopt it.
    bool hear(node_id peer, disk_id disk, const founding_state& said) {
        if (record_) return false;
        if (said.record && said.record->ids().contains(self_)) return true;
        if (said.empty && !said.record) empty_disks_[peer] = disk;
        else empty_disks_.erase(peer);
        return false;
    }

    /// Takes the nodes with which a peer would found a cluster. An empty list is that of a peer that does not say.
    void hear_list(node_id peer, std::set<node_id> theirs) {
        if (theirs.empty() || theirs == listed_) other_lists_.erase(peer);
        else other_lists_[peer] = std::move(theirs);
    }
    /// The lists that differ from this node's, by peer.
    const std::map<node_id, std::set<node_id>>& other_lists() const noexcept { return other_lists_; }

    /// Returns a new founding record if this node must found the cluster now. The caller must store the record durably,
    /// and then call adopt().
    std::optional<founding_record> found(cluster_id fresh) const {
        if (record_ || !empty_ || *listed_.begin() != self_ || !missing().empty()) return std::nullopt;
        if (!other_lists_.empty()) return std::nullopt;
        founding_record record{fresh, {}};
        for (node_id node : listed_) record.members.emplace_back(node, empty_disks_.at(node));
        return record;
    }

    void adopt(founding_record record) { record_ = std::move(record); }

    /// Configured nodes that have not reported an empty state yet.
    std::vector<node_id> missing() const {
        std::vector<node_id> nodes;
        for (node_id node : listed_)
            if (!empty_disks_.contains(node)) nodes.push_back(node);
        return nodes;
    }

private:
    node_id self_;
    disk_id disk_;
    std::set<node_id> listed_;
    bool empty_;
    std::optional<founding_record> record_;
    std::map<node_id, disk_id> empty_disks_;
    std::map<node_id, std::set<node_id>> other_lists_;
};

}  // namespace lockstep
