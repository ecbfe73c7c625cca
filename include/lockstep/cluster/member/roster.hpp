// The members that a node knows of: those of the newest committed configuration that it has heard of, and of every later
// one in its log. The roster decides who is dialled and admitted. It never reaches the consensus core, whose
// configuration comes from the log alone.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/raft/configuration.hpp>

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// The configuration at index 0. It is the same on every node, so it has neither addresses nor keys.
inline raft::configuration founding_configuration(const founding_record& record) {
    raft::configuration c;
    for (const auto& [node, disk] : record.members) {
        c.voters.emplace(node, disk);
        c.members[node];
        c.highest = std::max(c.highest, node);
    }
    return c;
}

/// Whether a logged configuration has only raised the format of founders that list each other in their options. Those
/// options still supply the addresses, and must still name all founders.
inline bool only_raises_format(const raft::configuration& c) {
    const auto has_address = [](const auto& member) { return !member.second.address.empty(); };
    return c.log_format > raft::unraised_log_format && !c.keyed && c.members.size() > 1 &&
           std::ranges::none_of(c.members, has_address);
}

/// Whether the node is a member with data and without a vote. It needs no address, since it can dial the voters.
inline bool lists_learner(const raft::configuration& c, node_id node) {
    return !c.voters.empty() && c.is_of_kind(node, member_kind::data) && !c.is_voter(node);
}

/// Two such members have no link to each other, and that is no fault.
inline bool only_dials(const raft::configuration& c, node_id node) {
    return c.keyed && lists_learner(c, node) && c.members.at(node).address.empty();
}

/// The founders of a node that starts with the option `listed`. Once it has a cluster, its stored state decides.
inline std::vector<peer_address> founders_at_start(const std::vector<peer_address>& listed,
                                                   const node_identity& identity, const member_files& files) {
    if (files.is_keyed()) return {};
    if (!identity.founding) return listed;
    std::vector<peer_address> founders;
    if (files.members && files.members->index == log_index{}) {
        for (const auto& [node, member] : files.members->value.members) founders.push_back({node, member.address});
    } else if (!listed.empty()) {
        for (const auto& [node, disk] : identity.founding->members) {
            const auto given = std::ranges::find(listed, node, &peer_address::node);
            founders.push_back({node, given == listed.end() ? std::string() : given->address});
        }
    }
    return founders;
}

class roster {
public:
    /// Until a configuration is committed, the members are this node and `configured`, unless open() gets founders.
    /// Otherwise `configured` only overrides addresses.
    explicit roster(std::vector<peer_address> configured) : configured_(std::move(configured)) { sort_by_kind(); }

    /// `own` has this node's address, and its key if the cluster has keys. `founders` may omit this node. Later, their
    /// addresses count only for members that have none.
    void open(peer_address own, std::vector<peer_address> founders = {}) {
        own_ = std::move(own);
        founders_ = std::move(founders);
        auto& members = committed_.value.members;
        committed_.value.keyed = !own_.key.empty();
        for (const peer_address& founder : founders_) members[founder.node].address = founder.address;
        if (!has_founders()) {
            members[own_.node] = {own_.address, own_.key, false, no_node, raft::member_goal::automatic};
            for (const peer_address& peer : configured_) members[peer.node].address = peer.address;
        }
        sort_by_kind();
    }
    /// Takes addresses from this node's options, which are dialled besides the listed ones. A node's last one counts.
    void give_addresses(const std::vector<peer_address>& given) {
        for (const peer_address& peer : given)
            if (!peer.address.empty()) given_[peer.node] = peer.address;
    }
    /// Takes this node's key. A member of an open cluster has one before the cluster uses it.
    void set_key(const public_key& key) { own_.key = key; }
    void set_own_address(const std::string& address) {
        own_.address = address;
        if (!has_changed()) committed_.value.members[own_.node].address = address;
    }
    void found(const founding_record& record) {
        if (!record.is_unfinished())
            for (const predecessor& p : record.predecessors) predecessors_.insert(p.cluster);
        if (has_changed()) return;
        const raft::configuration founding = founding_configuration(record);
        committed_.value.voters = founding.voters;
        committed_.value.highest = founding.highest;
        sort_by_kind();
    }

    /// The founding configuration with the founders' addresses, if later starts would have no other source for them.
    std::optional<raft::configuration_at> founders_to_store(const founding_record& record) const {
        if (!has_founders() || has_changed()) return std::nullopt;
        raft::configuration c = founding_configuration(record);
        c.members = committed_.value.members;
        return raft::configuration_at{{}, std::move(c)};
    }

    /// Fills in the addresses that a configuration leaves to the options: see only_raises_format().
    raft::configuration with_addresses(raft::configuration c) const {
        if (only_raises_format(c))
            for (auto& [node, member] : c.members) member.address = address_of(node);
        return c;
    }
    /// The committed configuration for the file `members`. A later start need not list the founders.
    raft::configuration_at committed_to_store() const {
        return {committed_.index, has_founders() ? with_addresses(committed_.value) : committed_.value};
    }

    /// Takes a configuration that is known to be committed. Returns whether it is newer than the last one.
    bool learn(const raft::configuration_at& committed) {
        if (committed.index <= committed_.index) return false;
        committed_ = committed;
        std::erase_if(later_, [&](const auto& c) { return c.index <= committed_.index; });
        std::erase_if(told_, [&](const auto& told) { return committed_.value.has_removed(told.first); });
        sort_by_kind();
        return true;
    }
    /// Takes the configurations of this node's log, in ascending order.
    void set_logged(const std::vector<raft::configuration_at>& logged) {
        later_.assign(std::ranges::upper_bound(logged, committed_.index, {}, &raft::configuration_at::index),
                      logged.end());
        sort_by_kind();
    }
    /// Takes the address that a peer gives for itself. It counts at once, since no leader could write it if a majority
    /// has moved. Only a peer that has proven its key is believed.
    void told_address(node_id peer, std::string address) {
        if (is_keyed() && !address.empty() && address.size() <= raft::address_bytes_max)
            told_[peer] = std::move(address);
    }

    /// Whether a configuration entry is known to be committed. Otherwise committed() comes from this node's options.
    bool has_changed() const noexcept { return committed_.index != log_index{}; }
    const raft::configuration_at& committed() const noexcept { return committed_; }
    const raft::configuration& newest() const noexcept {
        return later_.empty() ? committed_.value : later_.back().value;
    }
    /// An open cluster gets keys only at the commit. A leader that switched earlier could never be told that its entry
    /// was lost, since it would refuse all other members.
    bool is_keyed() const noexcept { return committed_.value.keyed; }
    bool is_removed() const { return has_changed() && committed_.value.has_removed(own_.node); }
    bool has_founders() const noexcept { return !founders_.empty(); }
    /// Whether the node takes a configuration from an unlisted node. All members that it lists may have been replaced.
    bool admits_guests() const noexcept { return !is_keyed() && (has_founders() || knows_voters()); }
    bool waits_to_be_added() const {
        return has_founders() && !knows_voters() && !committed_.value.members.contains(own_.node);
    }
    const peer_address& own() const noexcept { return own_; }
    /// Stays as it was when this node is removed.
    member_kind own_kind() const noexcept { return own_kind_; }
    /// The ids of those peers() that are of this kind.
    const std::set<node_id>& peers_of(member_kind kind) const noexcept {
        return by_kind_[static_cast<std::size_t>(kind)];
    }
    /// Returns nothing for a node that is not among peers().
    std::optional<member_kind> kind_of(node_id peer) const {
        for (const member_kind kind : {member_kind::data, member_kind::reader, member_kind::witness})
            if (peers_of(kind).contains(peer)) return kind;
        return std::nullopt;
    }

    /// The address that a member of a cluster with keys has given for itself; otherwise empty.
    std::string address_told_by(node_id node) const {
        if (node == own_.node) return is_keyed() ? own_.address : std::string();
        return told_.contains(node) ? told_.at(node) : std::string();
    }

    /// Where this node dials a member, or where the others dial this node. Empty if that is not known.
    std::string address_of(node_id node) const {
        if (listed_kind(node) == member_kind::reader) return {};
        for (peer_address& peer : peers())
            if (peer.node == node) return std::move(peer.address);
        if (node != own_.node) return {};
        if (given_.contains(node) && given_.at(node) == own_.address) return own_.address;
        const auto listed = newest().members.find(node);
        const bool is_listed = listed != newest().members.end() && !listed->second.address.empty();
        // In an open cluster, the others dial the listed address, wherever this node listens.
        return is_listed && (!is_keyed() || own_.address.empty()) ? listed->second.address : own_.address;
    }

    /// The other members that this node is linked to. A reader or witness is linked only to data members.
    std::vector<peer_address> peers() const {
        if (!has_changed() && later_.empty() && !has_founders()) return configured_;
        if (waits_to_be_added()) return {};
        std::map<node_id, peer_address> by_id;
        const auto add = [&](const raft::configuration& c) {
            for (const auto& [node, member] : c.members)
                if (own_kind_ == member_kind::data || member.kind == member_kind::data)
                    by_id[node] = {node, member.address, member.key};
        };
        add(committed_.value);
        for (const raft::configuration_at& c : later_) add(c.value);
        by_id.erase(own_.node);
        std::vector<peer_address> list;
        for (auto& [node, peer] : by_id) {
            const auto founder = std::ranges::find(founders_, node, &peer_address::node);
            if (peer.address.empty() && founder != founders_.end()) peer.address = founder->address;
            if (told_.contains(node)) peer.address = told_.at(node);
            const auto given = std::ranges::find(configured_, node, &peer_address::node);
            if (given != configured_.end()) peer.address = given->address;
            if (listed_kind(node) == member_kind::reader) peer.address.clear();  // its refusals would be believed
            list.push_back(std::move(peer));
        }
        return list;
    }

    peer_list links() const {
        peer_list list{peers(), is_keyed(), no_node, oldest_log_format, admits_guests(), !own_.key.empty()};
        if (has_changed()) {
            if (!only_raises_format(committed_.value)) list.highest = committed_.value.highest;
            list.log_format_min = std::max(list.log_format_min, committed_.value.log_format);
        }
        list.predecessors = predecessors_;
        list.readers = peers_of(member_kind::reader);
        list.is_dialled = own_kind_ != member_kind::reader;
        for (const peer_address& peer : list.peers)
            if (const auto given = given_.find(peer.node);
                given != given_.end() && given->second != peer.address && !list.readers.contains(peer.node))
                list.given_addresses[peer.node] = given->second;
        for (const auto& [node, address] : given_)
            if (!kind_of(node)) list.other_addresses[node] = address;
        // A newcomer does not know yet under which address it will be added.
        if (listed_kind(own_.node)) list.other_addresses[own_.node] = address_of(own_.node);
        // A machine that was set up again has the address of the member that it replaces. That member is not dialled.
        for (auto peer = list.peers.begin(); peer != list.peers.end(); ++peer) {
            const auto has_it = [&](const peer_address& newer) { return newer.address == peer->address; };
            const bool is_taken = has_it(own_) || std::any_of(peer + 1, list.peers.end(), has_it);
            if (is_taken && (is_keyed() || is_replaced(peer->node))) peer->address.clear();
        }
        return list;
    }

    void check_invariants() const {
        // peers() and newest() let the last configuration win. An outdated one would admit removed members.
        log_index before = committed_.index;
        for (const raft::configuration_at& c : later_) {
            LOCKSTEP_ASSERT(c.index > before);
            before = c.index;
        }
        // A told address replaces the listed one, and a leader writes it into a configuration.
        for (const auto& [node, address] : told_)
            LOCKSTEP_ASSERT(!address.empty() && address.size() <= raft::address_bytes_max);
    }

private:
    bool knows_voters() const noexcept { return !committed_.value.voters.empty(); }
    std::optional<member_kind> listed_kind(node_id node) const {
        for (auto c = later_.rbegin(); c != later_.rend(); ++c)
            if (c->value.members.contains(node)) return c->value.members.at(node).kind;
        const auto& members = committed_.value.members;
        return members.contains(node) ? std::optional(members.at(node).kind) : std::nullopt;
    }
    /// Each message needs the kinds of its ends, and peers() is too slow for that.
    void sort_by_kind() {
        own_kind_ = listed_kind(own_.node).value_or(own_kind_);
        by_kind_ = {};
        for (const peer_address& peer : peers())
            by_kind_[static_cast<std::size_t>(listed_kind(peer.node).value_or(member_kind::data))].insert(peer.node);
    }

    /// Whether a newcomer is about to take the place of this member, or has taken it.
    bool is_replaced(node_id node) const {
        const auto& members = newest().members;
        if (!members.contains(node) || members.at(node).goal == raft::member_goal::gone) return true;
        return std::ranges::any_of(members, [node](const auto& member) { return member.second.replaces == node; });
    }

    std::vector<peer_address> configured_;
    std::vector<peer_address> founders_;
    peer_address own_;
    raft::configuration_at committed_;
    std::vector<raft::configuration_at> later_;
    std::map<node_id, std::string> told_;
    std::map<node_id, std::string> given_;
    std::set<cluster_id> predecessors_;
    member_kind own_kind_ = member_kind::data;
    std::array<std::set<node_id>, 3> by_kind_;
};

}  // namespace lockstep
