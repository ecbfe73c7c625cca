// The members of a cluster and their roles: the value that a log entry of kind `configuration` holds, always whole.
// Format: docs/internals/formats/members.md.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/config.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/base/keys.hpp>
#include <lockstep/base/member_kind.hpp>
#include <lockstep/base/result.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

namespace lockstep::raft {

inline constexpr std::size_t voters_max = 9;    ///< in each set of voters
inline constexpr std::size_t members_max = 64;  ///< without the readers
inline constexpr std::size_t readers_max = 256;
inline constexpr std::size_t address_bytes_max = 300;

/// The log format of a cluster that has never raised it. Its configurations have version 1, and only data members.
inline constexpr std::uint8_t unraised_log_format = 4;

/// What is to become of a member. The core ignores goals: cluster/member/changes/next_move.hpp turns them into configurations.
enum class member_goal : std::uint8_t {
    automatic = 0,  ///< a learner becomes a voter if that gives the cluster three or five
    voter = 1,
    learner = 2,
    gone = 3,
};

struct member_record {
    std::string address;   ///< "host:port"; empty if each node has it in its options
    public_key key;        ///< empty in an open cluster
    bool joining = false;  ///< the member's first copy is not complete
    node_id replaces;      ///< the member whose place it takes once it is in sync
    member_goal goal = member_goal::automatic;
    member_kind kind = member_kind::data;
    friend bool operator==(const member_record&, const member_record&) = default;
};

/// Voters, each with the only disk whose votes and acknowledgements count.
using voter_set = std::map<node_id, disk_id>;

struct configuration {
    voter_set voters;
    /// The voters before the change that is in progress; otherwise empty. Each decision needs both majorities.
    voter_set outgoing;
    std::map<node_id, member_record> members;       ///< the voters of both sets, and the learners
    node_id highest;                                ///< the highest id that a member ever had
    bool keyed = false;                             ///< links are encrypted, and admit only the members' keys
    std::uint8_t log_format = unraised_log_format;  ///< programs that read only older formats are refused
    friend bool operator==(const configuration&, const configuration&) = default;

    bool is_joint() const noexcept { return !outgoing.empty(); }
    bool is_voter(node_id node) const { return voters.contains(node) || outgoing.contains(node); }
    /// Whether this disk of `node` is a voter of either set.
    bool is_voter(node_id node, disk_id disk) const {
        const auto lists = [&](const voter_set& set) { return set.contains(node) && set.at(node) == disk; };
        return lists(voters) || lists(outgoing);
    }
    /// A newer member is not listed either, but has a higher id.
    bool has_removed(node_id node) const { return node <= highest && !members.contains(node); }
    bool is_of_kind(node_id node, member_kind kind) const {
        const auto listed = members.find(node);
        return listed != members.end() && listed->second.kind == kind;
    }
    /// How many of these nodes are members of this kind. `nodes` is `members`, or a set of voters.
    template <class Value>
    std::size_t count(member_kind kind, const std::map<node_id, Value>& nodes) const {
        std::size_t found = 0;
        for (const auto& node : nodes) found += is_of_kind(node.first, kind) ? 1 : 0;
        return found;
    }
    /// Whether the voters for which `is_there(node, disk)` holds are a majority of each set.
    bool is_quorum(const auto& is_there) const {
        const auto has_majority = [&](const voter_set& set) {
            std::size_t found = 0;
            for (const auto& [node, disk] : set) found += is_there(node, disk) ? 1 : 0;
            return 2 * found > set.size();
        };
        return has_majority(voters) && (!is_joint() || has_majority(outgoing));
    }
    bool has_voting_witness() const {
        return count(member_kind::witness, voters) + count(member_kind::witness, outgoing) != 0;
    }
};

/// A configuration and the index of its log entry. Index 0 is the configuration of the founding record.
struct configuration_at {
    log_index index;
    configuration value;
    friend bool operator==(const configuration_at&, const configuration_at&) = default;
};

/// Whether `c` keeps the limits and has a voter, each voter is a member with one disk that is not empty, and each
/// member has an id from 1 to `highest`. A set of voters has no reader, and a data member in each of its majorities.
LOCKSTEP_DECL bool is_valid(const configuration& c);

/// Precondition: is_valid(c).
LOCKSTEP_DECL shared_bytes encode_configuration(const configuration& c);
/// Whether the encoded configuration has a version above 1.
LOCKSTEP_DECL bool is_raised_configuration(byte_view bytes) noexcept;
/// Refuses a value that is not valid. Errors: corrupt, newer_format.
LOCKSTEP_DECL result<configuration> decode_configuration(byte_view bytes);

}  // namespace lockstep::raft

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/raft/impl/configuration.ipp>
#endif
