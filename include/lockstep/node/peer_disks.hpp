// Records the log index that each node reports for its disk, and how long that disk has lacked changes. Does no I/O.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/codec/node_messages.hpp>
#include <lockstep/concepts/transport.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

class peer_disks {
public:
    /// The numbers of the synced queries that this object sends; barriers count theirs from 1. The first query asks for
    /// index 0. The node answers at once, with what it waits for. The second query asks for the commit index. The node
    /// answers once its disk holds everything up to there, or with a path that it cannot write.
    static constexpr std::uint64_t progress_query = 0;
    static constexpr std::uint64_t trouble_query = ~std::uint64_t{0};
    static constexpr std::size_t moments_max = 256;

    /// Notes that the commit index was `commit` at `now`, when all nodes were asked.
    void asked(log_index commit, time_point now) {
        if (!moments_.empty() && moments_.back().commit == commit) return;
        moments_.push_back({commit, now});
        if (moments_.size() > moments_max) thin_out();
    }

    /// Asks the peers by send(node_id, synced_query).
    template <class Send>
    void ask(const std::vector<peer_address>& peers, log_index commit, time_point now, Send send) {
        asked(commit, now);
        for (const peer_address& peer : peers) {
            send(peer.node, synced_query{progress_query, {}});
            if (synced(peer.node).value_or(commit) < commit) send(peer.node, synced_query{trouble_query, commit});
        }
    }

    /// Takes an answer. Returns false if it belongs to a query of another object.
    bool answered(node_id peer, const synced_report& answer, time_point now) {
        if (answer.id != progress_query && answer.id != trouble_query) return false;
        disk& known = disks_[peer];
        known.synced = answer.synced;
        if (moments_.empty() || moments_.back().commit <= answer.synced) known.in_step_at = now;
        (answer.id == trouble_query ? known.unwritable : known.waiting_for) = answer.unwritable;
        return true;
    }

    /// The index up to which the disk of `peer` holds everything, or nothing before its first answer.
    std::optional<log_index> synced(node_id peer) const {
        const auto at = disks_.find(peer);
        return at == disks_.end() ? std::nullopt : std::optional(at->second.synced);
    }
    /// What the peer waits for, such as its directory; empty if it works.
    std::string waiting_for(node_id peer) const {
        const auto at = disks_.find(peer);
        return at == disks_.end() ? std::string() : at->second.waiting_for;
    }
    /// A path that the peer cannot write, and the reason. Empty if there is none.
    std::string unwritable(node_id peer) const {
        return behind_since(peer) ? disks_.at(peer).unwritable : std::string();
    }

    /// Since when the disk has lacked committed changes, or nothing if it lacks none. This is the time when the first
    /// missing entry was committed, or later: a disk can also lose an old file, for example when it is unmounted.
    std::optional<time_point> behind_since(node_id peer) const {
        const auto at = disks_.find(peer);
        if (at == disks_.end()) return std::nullopt;
        const disk& known = at->second;
        const auto first = std::ranges::find_if(moments_, [&](const moment& m) { return m.commit > known.synced; });
        return first == moments_.end() ? std::nullopt : std::optional(std::max(first->at, known.in_step_at));
    }

    /// How long the disk has lacked committed changes; 0 if it lacks none.
    duration behind(node_id peer, time_point now) const {
        const auto since = behind_since(peer);
        return since ? now - *since : duration{};
    }

private:
    struct disk {
        log_index synced;
        time_point in_step_at{};  ///< the last time that it lacked no changes
        std::string unwritable;
        std::string waiting_for;
    };
    struct moment {
        log_index commit;
        time_point at;
    };

    /// Drops every second moment of the older half, so that older times become less exact.
    void thin_out() {
        std::deque<moment> kept;
        for (std::size_t i = 0; i < moments_.size(); ++i)
            if (i > moments_.size() / 2 || i % 2 == 0) kept.push_back(moments_[i]);
        moments_ = std::move(kept);
    }

    std::deque<moment> moments_;
    std::map<node_id, disk> disks_;
};

}  // namespace lockstep
