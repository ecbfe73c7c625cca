// Joins or founds this node's cluster, and tracks which members vote. The rules are in formation.hpp; this class
// exchanges the messages and stores the result.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/codec/envelope.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/member/formation.hpp>
#include <lockstep/raft/io.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep {

/// Formats node ids for a message: "node 1", "nodes 1 and 2" or "nodes 1, 2 and 3".
template <class Nodes>
std::string nodes_text(const Nodes& nodes) {
    std::string text = nodes.size() == 1 ? "node" : "nodes";
    std::size_t named = 0;
    for (node_id node : nodes) {
        ++named;
        text += named == 1 ? " " : named == nodes.size() ? " and " : ", ";
        text += std::to_string(node.value);
    }
    return text;
}

/// Why a node that is configured with the members `listed` must not use the state directory `state`, which holds
/// `record`. Empty if the members are the same.
inline std::string wrong_members_text(const std::set<node_id>& listed, const founding_record& record,
                                      const std::string& state) {
    std::set<node_id> members;
    for (const auto& member : record.members) members.insert(member.first);
    if (members == listed) return {};
    return "this node is configured for a cluster of " + nodes_text(listed) + ", but the state in " + state +
           " belongs to a cluster of " + nodes_text(members) + ". Start the node with its original peers";
}

struct membership_callbacks {
    unique_function<void(node_id to, const envelope_body&)> send;
    /// Writes the founding record (cluster id and members) to the identity file. Calls `done` after the fsync.
    unique_function<void(founding_record, unique_function<void()> done)> persist;
    /// The cluster is known. From now on, founded() is true.
    unique_function<void()> begin;
    /// Tells the consensus core whether a peer counts in quorums. Ignored before the core runs.
    unique_function<void(raft::input::peer_standing)> tell;
    /// Called with the reason if this node cannot take part in the cluster.
    unique_function<void(std::string)> fail;
    /// A random id for a cluster that this node founds.
    unique_function<cluster_id()> fresh_cluster;
};

class membership {
public:
    /// `state`: the state directory, for messages.
    membership(node_id self, const std::vector<peer_address>& peers, std::string state, membership_callbacks callbacks)
        : callbacks_(std::move(callbacks)), self_(self), state_(std::move(state)) {
        for (const auto& peer : peers) peers_.insert(peer.node);
    }
    membership(const membership&) = delete;
    membership& operator=(const membership&) = delete;

    /// Call once the state directory and the log are open. Returns why the start must be refused, or an empty string.
    /// The start is refused if the configured members differ from those in the founding record.
    std::string open(const node_identity& identity, const recovered_log& log) {
        const bool empty = log.last_index == log_index{} && log.term == term{} && !identity.founding;
        formation_.emplace(self_, identity.disk, peers_, empty, identity.founding);
        return wrong_members();
    }
    bool is_open() const noexcept { return formation_.has_value(); }
    const std::set<node_id>& peers() const noexcept { return peers_; }
    /// This node and its configured peers.
    std::set<node_id> listed() const {
        std::set<node_id> nodes = peers_;
        nodes.insert(self_);
        return nodes;
    }

    /// Whether this node has joined or founded a cluster. False before open().
    bool founded() const { return formation_ && formation_->record().has_value(); }

    // Requires is_open().
    std::string waiting_for() const { return "an answer from " + nodes_text(opened().missing()); }

    // The next four functions require founded().
    cluster_id cluster() const { return record().cluster; }
    std::set<node_id> voters() const {
        std::set<node_id> nodes;
        for (const auto& member : record().members) nodes.insert(member.first);
        return nodes;
    }
    std::size_t voter_count() const { return record().members.size(); }
    /// Whether this node follows without voting, because its state directory was wiped or restored after the cluster
    /// was founded.
    bool follows_only() const { return opened().standing() == membership_standing::follower; }

    /// Whether a peer counts in quorums: its disk id matches the founding record. Assumed true until the peer connects.
    bool counts(node_id peer) const {
        const auto disk = disks_.find(peer);
        return disk == disks_.end() || !formation_ || formation_->lists(peer, disk->second);
    }

    /// Whether `node`, which may be this node, is known to vote: its disk id matches the founding record. False for a
    /// peer that has not connected yet.
    bool proven(node_id node) const {
        if (!formation_) return false;
        if (node == self_) return formation_->standing() == membership_standing::voter;
        const auto disk = disks_.find(node);
        return disk != disks_.end() && formation_->lists(node, disk->second);
    }

    /// Explains why too few members can vote to ever elect a leader. Empty if an election is possible. The text
    /// completes the sentence "this node waits for …". `option` names the option that declares a restored state
    /// directory up to date.
    std::string without_majority(std::string_view option) const {
        std::set<node_id> non_voting;
        for (const node_id node : voters())
            if (node == self_ ? follows_only() : !counts(node)) non_voting.insert(node);
        if (voter_count() - non_voting.size() > voter_count() / 2) return {};
        return "a voting majority: no leader can be elected, because " + nodes_text(non_voting) +
               " cannot vote with a new or restored state directory. If no node has newer data, start each restored "
               "node once with " +
               std::string(option);
    }

    /// The newest log format that every member can read. `own` is the newest that this node can read. A peer that has
    /// not connected since this node started counts as reading only the first format.
    std::uint8_t log_format(std::uint8_t own) const {
        for (const node_id peer : peers_) {
            const auto said = log_formats_.find(peer);
            own = std::min(own, said == log_formats_.end() ? first_log_format : said->second);
        }
        return own;
    }

    /// The initial state of the consensus core. `snapshot` is the position of the snapshot that this node starts from.
    /// Precondition: founded().
    raft::initial_state initial(const recovered_log& log, log_position snapshot, std::uint64_t seed) const {
        raft::initial_state initial;
        initial.self = self_;
        initial.voters = voters();
        initial.votes = !follows_only();
        initial.hard = {log.term, log.voted_for};
        for (const auto& run : log.runs) initial.runs.push_back({run.first, run.term});
        initial.base = log.base;
        initial.last_index = log.last_index;
        initial.snapshot = snapshot;
        initial.seed = seed;
        return initial;
    }

    /// Call once the consensus core runs. Tells the core which peers count in quorums.
    void tell_all() {
        for (const auto& [peer, disk] : disks_) callbacks_.tell({peer, opened().lists(peer, disk), false});
    }
    /// Call once a leader has answered this node, which proves that the node is in the right cluster. From then on,
    /// meeting peers of another cluster does not stop the node.
    void worked() noexcept { worked_ = true; }

    void connected(const hello& peer) {
        const auto before = disks_.find(peer.node);
        const bool another_disk = before != disks_.end() && before->second != peer.disk;
        disks_[peer.node] = peer.disk;
        log_formats_[peer.node] = peer.log_format;
        foreign_.erase(peer.node);
        callbacks_.tell({peer.node, opened().lists(peer.node, peer.disk), another_disk});
        if (!founded()) callbacks_.send(peer.node, founding_query{});
    }
    /// Call when a peer belongs to another cluster. If the remaining members are not a majority, this node was started
    /// with the wrong state directory. The node then fails, because waiting would not help.
    void met_another_cluster(node_id peer) {
        foreign_.insert(peer);
        if (!founded() || worked_) return;
        const std::size_t members = record().members.size();
        if (members - foreign_.size() > members / 2) return;
        callbacks_.fail("this node is not in the same cluster as " + nodes_text(foreign_) + ": its state directory " +
                        state_ + " belongs to another cluster. Check that path and the addresses of the peers");
    }

    void handle(node_id from, const founding_query&) { callbacks_.send(from, opened().answer()); }
    void handle(node_id from, const founding_state& said) {
        const auto disk = disks_.find(from);
        if (disk == disks_.end() || adopting_) return;
        if (opened().hear(from, disk->second, said)) return adopt(*said.record);
        found_if_possible();
    }

    /// Call regularly. Until this node belongs to a cluster, asks the peers whether they have founded one.
    void turn() {
        if (!formation_ || founded() || adopting_) return;
        for (const node_id peer : peers_) callbacks_.send(peer, founding_query{});
        found_if_possible();
    }

private:
    formation& opened() {
        LOCKSTEP_ASSERT(formation_.has_value());
        return *formation_;
    }
    const formation& opened() const {
        LOCKSTEP_ASSERT(formation_.has_value());
        return *formation_;
    }
    const founding_record& record() const {
        LOCKSTEP_ASSERT(founded());
        return *formation_->record();
    }

    void found_if_possible() {
        if (adopting_) return;
        if (auto record = opened().found(callbacks_.fresh_cluster())) adopt(std::move(*record));
    }

    void adopt(founding_record record) {
        adopting_ = true;
        callbacks_.persist(record, [this, record] {
            opened().adopt(record);
            if (auto wrong = wrong_members(); !wrong.empty()) return callbacks_.fail(std::move(wrong));
            for (const node_id peer : peers_) callbacks_.send(peer, opened().answer());
            callbacks_.begin();
        });
    }

    std::string wrong_members() const { return founded() ? wrong_members_text(listed(), record(), state_) : ""; }

    membership_callbacks callbacks_;
    const node_id self_;
    const std::string state_;
    std::set<node_id> peers_;
    std::optional<formation> formation_;  ///< set by open()
    std::map<node_id, disk_id> disks_;
    std::map<node_id, std::uint8_t> log_formats_;
    std::set<node_id> foreign_;  ///< nodes that belong to another cluster
    bool adopting_ = false;
    bool worked_ = false;
};

}  // namespace lockstep
