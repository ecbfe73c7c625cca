// How the nodes of a cluster stand, according to the status JSON of one of them.
#pragma once

#include <lockstep/folder/http/wording/json_fields.hpp>
#include <lockstep/folder/node/status.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::wording::view {

using boost::json::object;
using std::chrono::milliseconds;

inline constexpr milliseconds brief = std::chrono::seconds(2);  ///< edits normally arrive within this time

inline milliseconds time_of(const object& from, std::string_view key) {
    return milliseconds(static_cast<std::int64_t>(number_of(from, key)));
}

/// The text under `key`. Empty if the key is missing.
inline std::string reason_of(const object& peer, std::string_view key) {
    return peer.contains(key) ? text_of(peer, key) : std::string();
}

enum class standing : std::uint8_t {
    in_step,
    catching_up,  ///< the peer lacks only recent edits, or has not reported its progress yet
    behind,
    waiting,  ///< the peer cannot replicate, for example because its directory is gone
    unreachable,
    unknown,  ///< a node of a state machine does not report how far its peers have synced
};

inline standing standing_of(const object& peer) {
    if (!is_true(peer, "reachable")) return standing::unreachable;
    if (!peer.contains("synced")) return standing::unknown;
    if (!reason_of(peer, "waiting_for").empty()) return standing::waiting;
    // A node that lacks a file since its start has reached no log index yet.
    if (number_of(peer, "synced") == 0)
        return reason_of(peer, "unwritable").empty() ? standing::catching_up : standing::behind;
    const milliseconds behind = time_of(peer, "behind_ms");
    return behind > brief ? standing::behind : behind > milliseconds(0) ? standing::catching_up : standing::in_step;
}

/// `node` is a status, or one of its peers or members.
inline bool is_a(member_kind kind, const object& node) {
    return node.contains("kind") ? text_of(node, "kind") == to_string(kind) : kind == member_kind::data;
}

struct cluster {
    explicit cluster(const object& s) : status(s), members(list_of(s, "members")) {
        for (const auto* peer : list_of(s, "peers"))
            (is_a(member_kind::reader, *peer) ? readers : peers).push_back(peer);
    }

    std::size_t size() const { return peers.size() + 1; }
    std::size_t count(standing wanted) const {
        const auto of_peer = [](const object* peer) { return standing_of(*peer); };
        return static_cast<std::size_t>(std::ranges::count(peers, wanted, of_peer));
    }
    std::vector<const object*> unreachable() const {
        std::vector<const object*> found = peers;
        std::erase_if(found, [](const object* peer) { return standing_of(*peer) != standing::unreachable; });
        return found;
    }
    /// The time since the last of the unreachable nodes fell silent. Requires at least one such node.
    milliseconds shortest_silence() const { return shortest_silence_of(unreachable()); }
    static milliseconds shortest_silence_of(const std::vector<const object*>& nodes) {
        milliseconds shortest = milliseconds::max();
        for (const auto* peer : nodes) shortest = std::min(shortest, time_of(*peer, "silent_ms"));
        return shortest;
    }
    std::size_t reachable() const { return size() - count(standing::unreachable); }
    bool is(node_state state) const { return text_of(status, "state") == to_string(state); }
    bool works() const { return is(node_state::ready) || is(node_state::following); }
    bool has_leader() const { return number_of(status, "leader") != 0; }
    std::uint64_t lacks(const object& node) const {
        // Behind a slow link, a peer's report may be ahead of the entries.
        std::uint64_t commit = number_of(status, "commit");
        for (const auto* peer : peers)
            if (standing_of(*peer) != standing::unreachable) commit = std::max(commit, number_of(*peer, "synced"));
        const std::uint64_t synced = number_of(node, "synced");
        return commit > synced ? commit - synced : 0;
    }

    /// The record of a member. Empty until the cluster is known.
    const object& member(std::uint64_t id) const {
        static const object none;
        const auto found =
            std::ranges::find_if(members, [&](const object* one) { return number_of(*one, "id") == id; });
        return found == members.end() ? none : **found;
    }
    /// `node` is the status itself, or one of its peers.
    bool is_joining(const object& node) const { return is_true(member(number_of(node, "id")), "joining"); }
    bool is_voter(const object& node) const {
        return members.empty() || is_true(member(number_of(node, "id")), "voter");
    }
    std::size_t voters() const {
        std::size_t found = is_voter(status) ? 1 : 0;
        for (const auto* peer : peers) found += is_voter(*peer) ? 1 : 0;
        return found;
    }
    std::size_t reachable_voters() const {
        std::size_t found = voters();
        for (const auto* peer : unreachable()) found -= is_voter(*peer) ? 1 : 0;
        return found;
    }
    /// Whether this node has files and no vote. The cluster goes on without it, so being away is normal.
    bool is_learner() const {
        return is_a(member_kind::data, status) && !member(number_of(status, "id")).empty() && !is_voter(status);
    }
    /// Whether the peer is a learner that has had its first copy, and cannot be reached now.
    bool is_away(const object& peer) const {
        const bool is_listed = !member(number_of(peer, "id")).empty();
        return standing_of(peer) == standing::unreachable && is_listed && is_a(member_kind::data, peer) &&
               !is_voter(peer) && !is_joining(peer);
    }
    bool is_offline() const {
        const bool is_sound = works() || is(node_state::starting);
        return is_learner() && is_sound && !has_leader() && reachable_voters() == 0 && !unreachable().empty();
    }
    /// The voters whose state was lost or restored.
    std::vector<node_id> lost_votes() const {
        std::vector<node_id> ids;
        for (const auto* one : members)
            if (is_true(*one, "voter") && !is_true(*one, "counts")) ids.emplace_back(number_of(*one, "id"));
        return ids;
    }
    /// A leader that another member follows, although this node does not reach it. 0: none.
    std::uint64_t distant_leader() const {
        for (const auto* leader : unreachable())
            for (const auto* peer : peers) {
                const std::uint64_t followed = number_of(member(number_of(*peer, "id")), "follows");
                if (standing_of(*peer) != standing::unreachable && followed == number_of(*leader, "id"))
                    return followed;
            }
        return 0;
    }
    /// The unreachable data voters, if a witness votes. Without a leader, they may be the only ones with the last edits.
    std::vector<node_id> absent_beside_witness() const {
        const auto is_witness = [](const object* one) {
            return is_a(member_kind::witness, *one) && is_true(*one, "voter");
        };
        std::vector<node_id> ids;
        if (std::ranges::none_of(members, is_witness)) return ids;
        for (const auto* peer : unreachable())
            if (is_a(member_kind::data, *peer) && is_voter(*peer)) ids.emplace_back(number_of(*peer, "id"));
        return ids;
    }
    /// The voters that cannot vote now, in a set of voters without a majority.
    std::vector<node_id> needed() const {
        std::vector<node_id> ids;
        for (const auto* one : members)
            if (is_true(*one, "needed")) ids.emplace_back(number_of(*one, "id"));
        return ids;
    }

    const object& status;
    std::vector<const object*> peers;  ///< without the readers
    std::vector<const object*> readers;
    std::vector<const object*> members;  ///< this node too
};

}  // namespace lockstep::wording::view
