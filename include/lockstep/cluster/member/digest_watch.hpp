// Keeps the digests that the members have reported for the newest indexes, and compares them with this node's. Pure.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

namespace lockstep {

enum class digest_verdict : std::uint8_t {
    upheld,    ///< no majority has agreed on another digest
    disputed,  ///< a majority has, but only with nodes whose newer snapshots may have lost a part of the state
    outvoted,
};

struct digest_finding {
    machine_digest mine;
    std::map<node_id, log_index> differing{};  ///< with machine_digest::loaded of each
    digest_verdict verdict = digest_verdict::upheld;
};

class digest_watch {
public:
    static constexpr std::size_t indexes_max = 256;  ///< reports are kept only for this many of the newest indexes

    /// Returns false if the node has said the same before.
    bool say(node_id node, const machine_digest& report) {
        machine_digest& kept = said_[report.index][node];
        if (kept == report) return false;
        kept = report;
        if (said_.size() > indexes_max) said_.erase(said_.begin());
        return true;
    }

    /// Returns nothing unless a digest at this index differs from that of `self`.
    std::optional<digest_finding> compare(log_index index, node_id self, const std::set<node_id>& voters) const {
        const auto digests = said_.find(index);
        if (digests == said_.end() || !digests->second.contains(self)) return std::nullopt;
        digest_finding found{digests->second.at(self)};
        std::map<std::uint64_t, std::size_t> votes, trusted_votes;
        for (const auto& [node, theirs] : digests->second) {
            if (!differ(theirs, found.mine)) continue;
            found.differing[node] = theirs.loaded;
            if (!voters.contains(node)) continue;
            ++votes[theirs.digest];
            if (theirs.loaded <= found.mine.loaded) ++trusted_votes[theirs.digest];
            if (votes[theirs.digest] > voters.size() / 2) found.verdict = digest_verdict::disputed;
            if (trusted_votes[theirs.digest] > voters.size() / 2) found.verdict = digest_verdict::outvoted;
        }
        if (found.differing.empty()) return std::nullopt;
        return found;
    }

private:
    static bool differ(const machine_digest& a, const machine_digest& b) noexcept {
        return a.state && b.state ? states_differ(*a.state, *b.state) : a.digest != b.digest;
    }

    std::map<log_index, std::map<node_id, machine_digest>> said_;
};

}  // namespace lockstep
