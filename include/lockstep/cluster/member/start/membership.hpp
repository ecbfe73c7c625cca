// Finds or founds this node's cluster, and tracks who its members are and which of them vote. The rules are in
// formation.hpp and roster.hpp; this class exchanges their messages.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/cluster/codec/envelope.hpp>
#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/cluster/member/roster.hpp>
#include <lockstep/cluster/member/start/formation.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/concepts/transport.hpp>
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

/// Why a node that is configured with the members `listed` must not use the state directory `state`, which holds
/// `record`. Empty if the members are the same.
inline std::string wrong_members_text(const std::set<node_id>& listed, const founding_record& record,
                                      const std::string& state) {
    if (record.ids() == listed) return {};
    return "this node is configured for a cluster of " + nodes_text(listed) + ", but the state in " + state +
           " belongs to a cluster of " + nodes_text(record.ids()) + ". Start the node with its original peers";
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
    /// The roster has changed. `committed`: its committed configuration is a newer one.
    unique_function<void(bool committed)> changed;
    /// A message for the operator.
    unique_function<void(std::string)> warn;
    /// Whether it is too early to found a cluster. May be empty.
    unique_function<bool()> waits_for_members;
};

class membership {
public:
    /// `state`: the state directory, for messages.
    membership(node_id self, const std::vector<peer_address>& peers, std::string state, membership_callbacks callbacks)
        : callbacks_(std::move(callbacks)), self_(self), state_(std::move(state)), known_(peers) {
        for (const auto& peer : peers) peers_.insert(peer.node);
    }
    membership(const membership&) = delete;
    membership& operator=(const membership&) = delete;

    /// For a node that takes its id from its state. Call before open().
    void set_self(node_id self) noexcept { self_ = self; }

    /// Takes the key of a node that need not be in a cluster with keys yet. Call after open().
    void set_key(const public_key& key) { known_.set_key(key); }
    void give_addresses(const std::vector<peer_address>& given) { known_.give_addresses(given); }

    /// What a node knows at its start, besides the founding record.
    struct stored {
        std::string address;
        public_key key;
        std::vector<raft::configuration_at> committed;  ///< from the file `members` and from the snapshot
        std::vector<raft::configuration_at> logged;     ///< the entries behind the snapshot
        std::vector<peer_address> founders{};           ///< from founders_at_start()
    };
    /// Call once the state directory and the log are open. Returns why the start must be refused, or an empty string.
    /// Until the members have changed, the configured ones must be those of the founding record.
    std::string open(const node_identity& identity, const recovered_log& log, const stored& with) {
        const bool empty = log.last_index == log_index{} && log.term == term{} && !identity.founding;
        known_.open({self_, with.address, with.key}, with.founders);
        if (known_.has_founders()) peers_ = peers();
        formation_.emplace(self_, identity.disk, peers_, empty, identity.founding);
        disk_ = identity.disk;
        for (const raft::configuration_at& c : with.committed) known_.learn(c);
        known_.set_logged(with.logged);
        has_logged_change_ = !with.logged.empty() && !only_raises_format(with.logged.back().value);
        if (founded()) known_.found(record());
        return wrong_members();
    }
    bool is_open() const noexcept { return formation_.has_value(); }
    const roster& known() const noexcept { return known_; }
    /// Where readers are possible, a node that is no peer gets no more trust than they do. It may just have been one.
    member_kind kind_of(node_id peer) const {
        const bool may_read = known_.is_keyed() && known_.newest().log_format >= shapes_log_format;
        return known_.kind_of(peer).value_or(may_read ? member_kind::reader : member_kind::data);
    }
    const std::set<node_id>& peers_of(member_kind kind) const noexcept { return known_.peers_of(kind); }
    /// The other data members.
    std::set<node_id> data_peers() const { return peers_of(member_kind::data); }
    /// The peers of all kinds.
    std::set<node_id> peers() const {
        std::set<node_id> nodes;
        for (const peer_address& peer : known_.peers()) nodes.insert(peer.node);
        return nodes;
    }
    /// The members whose first copy is not complete.
    std::set<node_id> joining() const {
        std::set<node_id> nodes;
        for (const auto& [node, member] : known_.newest().members)
            if (member.joining) nodes.insert(node);
        return nodes;
    }
    /// Whether the transport has admitted `node` only to hear its configuration.
    bool is_guest(node_id node) const { return known_.admits_guests() && !known_.kind_of(node); }
    /// This node and its configured peers.
    std::set<node_id> listed() const {
        std::set<node_id> nodes = peers_;
        nodes.insert(self_);
        return nodes;
    }

    /// Whether this node has joined or founded a cluster. False before open().
    bool founded() const { return formation_ && formation_->record().has_value(); }

    /// Whether all founders are new and agree, so that only `founding_wait` delays the cluster.
    bool is_about_to_found() const {
        if (!is_open() || founded() || known_.has_changed() || known_.waits_to_be_added()) return false;
        return opened().missing().empty() && opened().other_lists().empty();
    }

    // Requires is_open().
    std::string waiting_for() const {
        if (known_.waits_to_be_added())
            return "a member to add it, since the founders do not include " + node_text(self_);
        if (const std::string how = difference_of_lists(); !how.empty()) return "the lists of peers to agree: " + how;
        if (is_about_to_found()) return "the founding of the cluster";
        return "an answer from " + (known_.has_changed() ? nodes_text(peers()) : nodes_text(opened().missing()));
    }

    // The next two functions require founded().
    cluster_id cluster() const { return record().cluster; }
    std::set<node_id> founders() const { return record().ids(); }

    /// Whether the founding record lists this node with its present disk.
    bool is_founder() const { return founded() && std::ranges::contains(record().members, std::pair(self_, disk_)); }

    /// The voters of the newest configuration that this node knows. Empty until the cluster is known.
    std::set<node_id> voters() const {
        std::set<node_id> nodes;
        for (const auto& [node, disk] : known_.newest().voters) nodes.insert(node);
        return nodes;
    }
    std::size_t voter_count() const { return known_.newest().voters.size(); }
    /// Whether this node is a voter that does not vote, because its state directory was wiped or restored.
    bool follows_only() const { return !counts(self_); }

    /// The disk that a node, which may be this one, last showed. Empty if it has not connected.
    disk_id disk_of(node_id node) const {
        if (node == self_) return disk_;
        return disks_.contains(node) ? disks_.at(node) : disk_id{};
    }
    /// False for a voter that has shown another disk than the configuration lists.
    bool counts(node_id node) const { return !known_.newest().is_voter(node) || disk_of(node).empty() || proven(node); }
    /// Whether `node`, which may be this node, is known to vote. False for a peer that has not connected yet.
    bool proven(node_id node) const { return known_.newest().is_voter(node, disk_of(node)); }
    /// Whether these nodes are known to be a majority of each set of voters.
    bool is_quorum(const std::set<node_id>& nodes) const {
        const auto is_there = [&](node_id node, disk_id disk) { return nodes.contains(node) && disk_of(node) == disk; };
        return known_.newest().is_quorum(is_there);
    }

    /// Explains why too few members can vote to ever elect a leader. Empty if an election is possible. The text
    /// completes the sentence "this node waits for …". `option` names the option that declares a restored state
    /// directory up to date.
    std::string without_majority(std::string_view option) const {
        std::set<node_id> non_voting;
        for (const node_id node : voters())
            if (!counts(node)) non_voting.insert(node);
        if (voter_count() - non_voting.size() > voter_count() / 2) return {};
        const bool has_learners = known_.newest().members.size() > voter_count();
        return "a voting majority: no leader can be elected, because " + nodes_text(non_voting) +
               " cannot vote with a new or restored state directory. If no node has newer data, start each restored "
               "node once with " +
               std::string(option) + (has_learners ? ", but a learner may have newer files" : "") +
               ". If a log was lost, form a new cluster from the directories instead";
    }

    /// The initial state of the consensus core. `snapshot` is the position of the snapshot that this node starts from,
    /// and `at_snapshot` its configuration, unless that is the founding one. Precondition: founded().
    raft::initial_state initial(const recovered_log& log, log_position snapshot, std::uint64_t seed,
                                std::optional<raft::configuration_at> at_snapshot = std::nullopt,
                                std::vector<raft::configuration_at> logged = {}) const {
        raft::initial_state initial;
        initial.self = self_;
        initial.disk = disk_;
        initial.configuration =
            at_snapshot ? std::move(*at_snapshot) : raft::configuration_at{{}, founding_configuration(record())};
        initial.later_configurations = std::move(logged);
        initial.hard = {log.term, log.voted_for};
        for (const auto& run : log.runs) initial.runs.push_back({run.first, run.term});
        initial.base = log.base;
        initial.last_index = log.last_index;
        initial.snapshot = snapshot;
        initial.seed = seed;
        return initial;
    }

    /// Call once the consensus core runs. Tells the core the disks of the peers.
    void tell_all() {
        for (const auto& [peer, disk] : disks_) callbacks_.tell({peer, counts(peer), false, disk});
    }
    /// Call when the configurations of the consensus core have changed.
    void reconfigured(const raft::configuration_at& committed, const std::vector<raft::configuration_at>& logged) {
        const bool is_newer = known_.learn(committed);
        known_.set_logged(logged);
        callbacks_.changed(is_newer);
    }
    /// Sends the committed configuration to a peer, which may have been away when it was made.
    void notify(node_id peer) {
        if (known_.has_changed())
            callbacks_.send(peer, member_message{members_notice{known_.committed(), known_.own().address}});
    }
    void set_address(node_id node, const std::string& address) {
        if (node == self_) {
            known_.set_own_address(address);
            for (const node_id peer : peers()) notify(peer);
        } else {
            known_.told_address(node, address);
        }
        callbacks_.changed(false);
    }
    void forget(node_id peer) {
        disks_.erase(peer);
        formats_.erase(peer);
        foreign_.erase(peer);
    }
    /// Call once a leader has answered this node, which proves that the node is in the right cluster. From then on,
    /// meeting peers of another cluster does not stop the node.
    void worked() noexcept { worked_ = true; }
    bool has_worked() const noexcept { return worked_; }
    /// The only voter answers itself, and so does a clone of its machine. No peer admits that clone.
    bool has_worked_with_peers() const noexcept { return worked_ && !disks_.empty(); }
    /// Whether a peer read only older log formats at its last connection. One that this run has not met does not count.
    bool has_peer_below(std::uint8_t log_format) const {
        return std::ranges::any_of(formats_, [log_format](const auto& peer) { return peer.second < log_format; });
    }

    void connected(const hello& peer) {
        const auto before = disks_.find(peer.node);
        const bool another_disk = before != disks_.end() && before->second != peer.disk;
        disks_[peer.node] = peer.disk;
        formats_[peer.node] = peer.log_format;
        foreign_.erase(peer.node);
        callbacks_.tell({peer.node, counts(peer.node), another_disk, peer.disk});
        notify(peer.node);
        if (!founded()) callbacks_.send(peer.node, founding_query{});
    }
    /// Call when a peer belongs to another cluster. If the remaining members are not a majority, this node was started
    /// with the wrong state directory. The node then fails, because waiting would not help.
    void met_another_cluster(node_id peer) {
        foreign_.insert(peer);
        if (!founded() || worked_) return;
        const auto is_ours = [this](node_id voter) { return !foreign_.contains(voter); };
        if (2 * static_cast<std::size_t>(std::ranges::count_if(voters(), is_ours)) > voter_count()) return;
        callbacks_.fail("this node is not in the same cluster as " + nodes_text(foreign_) + ": its state directory " +
                        state_ + " belongs to another cluster. Check that path and the addresses of the peers");
    }

    void handle(node_id from, const founding_query&) {
        const founding_state state = answer_for(from);
        if (state.record || known_.has_changed()) return callbacks_.send(from, state);
        const std::set<node_id> nodes = listed();
        callbacks_.send(from, member_message{founding_wish{state.empty, {nodes.begin(), nodes.end()}}});
    }
    void handle(node_id from, const founding_state& said) { hear(from, said, {}); }
    void handle(node_id from, const founding_wish& said) {
        hear(from, {said.empty, std::nullopt}, {said.listed.begin(), said.listed.end()});
    }
    void handle(node_id from, const members_notice& notice) {
        // Until the entry that adds this node is committed, it may be lost, and the id may become unusable.
        const raft::configuration& told = notice.committed.value;
        if (is_guest(from) && (told.keyed || !told.members.contains(self_))) return;
        // A founder admits a new node once it has logged the addition. Its committed configuration may be older.
        if (only_raises_format(told) && !told.members.contains(self_)) return;
        const std::string before = known_.address_told_by(from);
        const bool is_newer = known_.learn(notice.committed);
        known_.told_address(from, notice.address);
        if (is_newer || known_.address_told_by(from) != before) callbacks_.changed(is_newer);
    }

    /// Call regularly. Until this node belongs to a cluster, asks the peers whether they have founded one.
    void turn() {
        if (!formation_ || founded() || adopting_) return;
        for (const node_id peer : peers()) callbacks_.send(peer, founding_query{});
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

    /// A node of an older log format could not read the predecessors.
    founding_state answer_for(node_id peer) const {
        founding_state state = opened().answer();
        if (state.record && formats_.contains(peer) && formats_.at(peer) < terms_log_format)
            state.record->predecessors.clear();
        return state;
    }

    void hear(node_id from, const founding_state& said, std::set<node_id> their_list) {
        const auto disk = disks_.find(from);
        if (disk == disks_.end() || adopting_) return;
        const std::string before = difference_of_lists();
        opened().hear_list(from, std::move(their_list));
        if (const std::string how = difference_of_lists(); !how.empty() && how != before)
            callbacks_.warn("no cluster is founded while the lists of peers differ: " + how +
                            ". Start the nodes that are wrong again with the right peers");
        // A node that joined later is not in the founding record.
        if (known_.has_changed() ? said.record && !founded() : opened().hear(from, disk->second, said))
            return adopt(*said.record);
        found_if_possible();
    }

    /// Empty unless this node waits to found a cluster, and a peer would found it with other members.
    std::string difference_of_lists() const {
        if (founded() || known_.has_changed() || opened().other_lists().empty()) return {};
        std::string text = "this node expects " + nodes_text(listed());
        for (const auto& [peer, theirs] : opened().other_lists())
            text += "; " + node_text(peer) + " expects " + nodes_text(theirs);
        return text;
    }

    void found_if_possible() {
        if (adopting_ || known_.has_changed() || known_.waits_to_be_added()) return;
        if (callbacks_.waits_for_members && callbacks_.waits_for_members()) return;
        if (auto record = opened().found(callbacks_.fresh_cluster())) adopt(std::move(*record));
    }

    void adopt(founding_record record) {
        adopting_ = true;
        if (known_.has_founders() && !known_.has_changed() && record.ids() != listed())
            return callbacks_.fail("this node lists " + nodes_text(listed()) + " as founders, but " +
                                   nodes_text(record.ids()) + " founded the cluster. Give each node the same list");
        callbacks_.persist(record, [this, record] {
            opened().adopt(record);
            known_.found(record);
            if (auto wrong = wrong_members(); !wrong.empty()) return callbacks_.fail(std::move(wrong));
            for (const node_id peer : peers()) callbacks_.send(peer, answer_for(peer));
            callbacks_.begin();
        });
    }

    std::string wrong_members() const {
        const bool has_other_members = known_.has_changed() && !only_raises_format(known_.committed().value);
        // Without the file `members`, only the log may know of a change.
        if (!founded() || has_other_members || has_logged_change_ || known_.has_founders()) return {};
        return wrong_members_text(listed(), record(), state_);
    }

    membership_callbacks callbacks_;
    node_id self_;
    disk_id disk_;
    const std::string state_;
    std::set<node_id> peers_;  ///< as configured, or the other founders
    roster known_;
    std::optional<formation> formation_;  ///< set by open()
    std::map<node_id, disk_id> disks_;
    std::map<node_id, std::uint8_t> formats_;
    std::set<node_id> foreign_;       ///< nodes that belong to another cluster
    bool has_logged_change_ = false;  ///< at the start
    bool adopting_ = false;
    bool worked_ = false;
};

}  // namespace lockstep
