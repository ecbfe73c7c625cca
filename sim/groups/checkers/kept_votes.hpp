// Checks that a fault costs exactly the votes that it must. A member whose log has lost a write neither votes nor
// acknowledges entries with a disk id from before the loss. Every other member keeps its disk id, and so its vote.
// Source: docs/groups.md.
#pragma once

#include <sim/checkers/onlooker.hpp>

#include <cstdint>
#include <map>
#include <set>
#include <utility>

namespace lockstep::sim {

/// One group, from its founding to its erasure.
class kept_votes final : public onlooker {
public:
    using onlooker::onlooker;

    void lost_writes(node_id id) {
        member& m = members_[id];
        m.forfeited = m.shown;
        m.lacks_vote = true;
    }
    /// A record that the member needs is damaged. That may cost its vote once, until damage_ended().
    void damaged(node_id id) { ++members_[id].damages; }
    void damage_ended(node_id id) { members_[id].damages = 0; }

    /// The member begins to talk to its peers. Returns whether its disk id has changed.
    bool shows(node_id id, disk_id disk) {
        member& m = members_[id];
        m.shown.insert(disk);
        const disk_id before = std::exchange(m.disk, disk);
        if (before.empty() || before == disk) return false;
        if (m.damages != 0 && !m.lacks_vote) --m.damages;
        else if (!m.lacks_vote) wrong(id, "gives up its vote, although it has lost nothing");
        m.lacks_vote = true;
        return true;
    }

    void said(const seen_message& m) override {
        const auto* const vote = m.get<raft::vote_reply>();
        const auto* const stored = m.get<raft::append_reply>();
        if (!m.get<raft::vote_request>() && !(vote && vote->granted) && !(stored && !stored->rejected)) return;
        const member& sender = members_[m.what.from];
        if (!sender.forfeited.empty()) world_.judged(checker_id::kept_votes);
        if (sender.forfeited.contains(sender.disk))
            wrong(m.what.from, "acts as a voter, although its log has lost writes");
    }

    void committed(const raft::configuration& c) {
        for (auto& [id, m] : members_)
            if (m.lacks_vote && !c.is_joint() && c.is_voter(id, m.disk) && !m.forfeited.contains(m.disk))
                m.lacks_vote = false;
    }

    /// From a loss until the promotion is committed.
    bool lacks_vote(node_id id) const { return members_.contains(id) && members_.at(id).lacks_vote; }
    bool has_forfeited(node_id id, disk_id disk) const {
        return members_.contains(id) && members_.at(id).forfeited.contains(disk);
    }

private:
    struct member {
        disk_id disk;
        std::set<disk_id> shown;
        std::set<disk_id> forfeited;
        std::uint64_t damages = 0;
        bool lacks_vote = false;
    };

    std::map<node_id, member> members_;
};

}  // namespace lockstep::sim
