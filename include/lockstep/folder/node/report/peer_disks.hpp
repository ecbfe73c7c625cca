// Tracks up to which log index each node has written its directory, and how long it has lagged behind. Does no I/O.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/cluster/codec/folder_messages.hpp>

#include <algorithm>
#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace lockstep {

class peer_disks {
public:
    static constexpr std::size_t moments_max = 256;

    /// Stores a sample of the commit index. behind_since() uses the samples to estimate when an edit was committed.
    void asked(log_index commit, time_point now) {
        if (!moments_.empty() && moments_.back().commit == commit) return;
        moments_.push_back({commit, now});
        if (moments_.size() > moments_max) thin_out();
    }

    void answered(node_id peer, const progress_report& answer, time_point now) {
        disk& known = reached(peer, answer.synced, now);
        known.waiting_for = answer.waiting_for;
        if (known.waiting_for.empty()) known.blocked_at.reset();
        else if (!known.blocked_at) known.blocked_at = now;
    }
    void answered(node_id peer, const trouble_report& answer, time_point now) {
        reached(peer, answer.synced, now).unwritable = answer.unwritable;
    }

    /// The log index up to which `peer` has written all edits to its directory; nullopt before its first answer.
    std::optional<log_index> synced(node_id peer) const {
        const auto at = disks_.find(peer);
        return at == disks_.end() ? std::nullopt : std::optional(at->second.synced);
    }
    /// What keeps the peer from replicating, such as a missing directory; empty if nothing does.
    std::string waiting_for(node_id peer) const {
        const auto at = disks_.find(peer);
        return at == disks_.end() ? std::string() : at->second.waiting_for;
    }
    /// For how long waiting_for() has not been empty.
    duration blocked(node_id peer, time_point now) const {
        const auto at = disks_.find(peer);
        return at == disks_.end() ? duration{} : now - at->second.blocked_at.value_or(now);
    }
    /// A path that the peer cannot write, and the reason. Empty if there is none.
    std::string unwritable(node_id peer) const {
        return behind_since(peer) ? disks_.at(peer).unwritable : std::string();
    }

    /// When the peer's directory began to lag behind; nullopt if it is up to date. Usually this is the commit time of
    /// the first missing edit. But old edits can go missing too, as when a volume is unmounted. So the result is never
    /// earlier than the last time that the peer was up to date.
    std::optional<time_point> behind_since(node_id peer) const {
        const auto at = disks_.find(peer);
        if (at == disks_.end()) return std::nullopt;
        const disk& known = at->second;
        const auto first = std::ranges::find_if(moments_, [&](const moment& m) { return m.commit > known.synced; });
        return first == moments_.end() ? std::nullopt : std::optional(std::max(first->at, known.in_step_at));
    }

    /// How long the peer's directory has lacked committed edits; 0 if it is up to date.
    duration behind(node_id peer, time_point now) const {
        const auto since = behind_since(peer);
        return since ? now - *since : duration{};
    }

private:
    struct disk {
        log_index synced;
        time_point in_step_at{};  ///< when the node's directory was last known to be up to date
        std::string unwritable;
        std::string waiting_for;
        std::optional<time_point> blocked_at;
    };
    struct moment {
        log_index commit;
        time_point at;
    };

    disk& reached(node_id peer, log_index index, time_point now) {
        disk& known = disks_[peer];
        known.synced = index;
        if (moments_.empty() || moments_.back().commit <= index) known.in_step_at = now;
        return known;
    }

    /// Bounds memory by dropping every second sample in the older half. Long lags are then measured less exactly.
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
