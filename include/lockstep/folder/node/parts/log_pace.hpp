// Keeps edits from entering the log faster than an upload limit lets the log travel. Nothing overtakes within the log,
// so a copy that ran ahead of the limit would delay the saves of every node.
//
// A leader sends each entry to all its peers, so they share its limit. It tells them the rate that is left for one, and
// each node proposes only what that rate carries in a short time. Format: docs/internals/formats/messages.md.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/cluster/codec/folder_wire.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/transfer/upload_backlog.hpp>
#include <lockstep/folder/node/parts/proposal_window.hpp>
#include <lockstep/raft/progress.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace lockstep::detail {

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member>
class log_pace {
public:
    /// For this node's undecided edits.
    struct limits {
        std::size_t bytes = SIZE_MAX;  ///< of their contents; 0 if nothing may be proposed now
        std::size_t edits = SIZE_MAX;
    };

    explicit log_pace(Member& member) : member_(member) { static_assert(offers_core<Member> && offers_peers<Member>); }

    /// Call for each command of this node that is decided. A single voter decides it before any peer has it.
    void decided(log_index index, std::size_t content_bytes, time_point now) {
        if (leads_with_limit()) unsent_.add(index.value, content_bytes + entry_bytes, now);
    }

    void handle(node_id from, const log_rate& m) {
        if (from == member_.leader())
            told_ = {member_.current_term(), std::clamp(m.bytes_per_second, rate_min, rate_max)};
    }

    void turn(time_point now) {
        rate_ = std::min(member_.options().upload_limit, rate_max);
        if (leads_with_limit()) {
            share_limit(now);
        } else {
            unsent_ = upload_backlog();
            if (told_.rate != 0 && told_.in == member_.current_term() && (rate_ == 0 || told_.rate < rate_))
                rate_ = told_.rate;
        }
    }

    limits present_limits() const {
        if (rate_ == 0) return {};
        const duration allowed = proposal_window::delay + 2 * round_trip_to_voters();
        const std::uint64_t bytes = rate_ * static_cast<std::uint64_t>(allowed / std::chrono::milliseconds(1)) / 1000;
        return {static_cast<std::size_t>(bytes - std::min(bytes, unsent_.bytes())),
                static_cast<std::size_t>(std::max(bytes / entry_bytes, edits_min))};
    }

private:
    static constexpr std::uint64_t entry_bytes = 256;  ///< about what an edit takes besides its content
    static constexpr std::uint64_t edits_min = 16;
    static constexpr std::uint64_t rate_min = 1 << 10;
    static constexpr std::uint64_t rate_max = 1 << 28;  ///< at this rate, the node's other limits are tighter
    static constexpr duration tell_interval = std::chrono::seconds(1);

    struct told_rate {
        term in;
        std::uint64_t rate = 0;
    };

    bool leads_with_limit() const { return member_.options().upload_limit != 0 && member_.is_leader(); }

    void share_limit(time_point now) {
        const std::vector<node_id> peers = receivers();
        const std::uint64_t share = member_.options().upload_limit / std::max<std::size_t>(peers.size(), 1);
        rate_ = std::clamp(share, rate_min, rate_max);
        const auto has_arrived = [&](std::uint64_t index) {
            const auto has_it = [&](node_id peer) { return member_.progress_of(peer)->match.value >= index; };
            return std::ranges::all_of(peers, has_it);
        };
        // Large files and heartbeats leave the log two thirds of the limit. A peer that is slower has a cause of its own.
        unsent_.drain(rate_ * 2 / 3, now, has_arrived, [](std::uint64_t) {});
        if (now < tell_at_) return;
        tell_at_ = now + tell_interval;
        for (const node_id peer : member_.members().data_peers())
            if (!member_.links().rests(peer)) member_.send(peer, to_wire(log_rate{rate_}), channel::urgent);
    }

    /// The peers to which this leader sends the contents of its entries.
    std::vector<node_id> receivers() const {
        std::vector<node_id> peers;
        for (const member_kind kind : {member_kind::data, member_kind::reader})
            for (const node_id peer : member_.members().peers_of(kind))
                if (member_.links().is_connected(peer) && member_.progress_of(peer)) peers.push_back(peer);
        return peers;
    }

    duration round_trip_to_voters() const {
        duration longest{};
        for (const node_id peer : member_.members().peers_of(member_kind::data))
            if (member_.members().known().newest().is_voter(peer))
                longest = std::max(longest, member_.links().round_trip(peer));
        return longest;
    }

    Member& member_;
    std::uint64_t rate_ = 0;  ///< bytes a second at which this node's edits reach each peer; 0: no limit
    told_rate told_;
    upload_backlog unsent_;  ///< by log index
    time_point tell_at_{};
};

}  // namespace lockstep::detail
