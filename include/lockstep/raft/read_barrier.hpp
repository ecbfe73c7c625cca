// Pending reads. On a leader they wait for proof that it still leads; on a follower, for the leader's answer. This
// class only keeps the list: the core sends the messages and returns the results.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/raft/entry.hpp>

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep::raft {

struct pending_read {
    std::uint64_t id = 0;  ///< chosen by the node in `origin`
    node_id origin;        ///< the node that requested the read
    time_point deadline;
    std::uint64_t key = 0;           ///< on a follower: the id in its read_request to the leader
    std::optional<log_index> index;  ///< on a leader: empty until the leader has committed an entry of its own term
    /// On a leader: the first heartbeat round started after the read arrived, or 0 if there is none yet. A quorum's
    /// answers to that round confirm leadership for the read.
    std::uint64_t round = 0;
};

class read_barrier {
public:
    static constexpr std::size_t pending_max = 1 << 16;

    bool full() const noexcept { return pending_.size() >= pending_max; }
    bool empty() const noexcept { return pending_.empty(); }
    std::size_t size() const noexcept { return pending_.size(); }
    /// A read never expires before an earlier one.
    void add(pending_read read) {
        if (!pending_.empty()) read.deadline = std::max(read.deadline, pending_.back().deadline);
        pending_.push_back(std::move(read));
    }

    bool wants_round() const noexcept { return !pending_.empty() && pending_.back().round == 0; }
    void round_began(std::uint64_t round) noexcept {
        for (auto it = pending_.rbegin(); it != pending_.rend() && it->round == 0; ++it) it->round = round;
    }
    /// Sets the index of reads that have none. Called when the leader has committed an entry of its own term: from then
    /// on its commit index covers everything that was ever committed.
    void give_index(log_index commit) noexcept {
        for (auto& read : pending_)
            if (!read.index) read.index = commit;
    }

    /// Removes and returns the reads that may be answered now that a quorum has acknowledged heartbeat `round`.
    std::vector<pending_read> take_proven(std::uint64_t round) {
        return take([&](const pending_read& r) { return r.index && r.round != 0 && r.round <= round; });
    }
    std::vector<pending_read> take_expired(time_point now) {
        return take([&](const pending_read& r) { return r.deadline <= now; });
    }
    std::vector<pending_read> take_key(std::uint64_t key) {
        return take([&](const pending_read& r) { return r.key == key; });
    }
    std::vector<pending_read> take_all() { return std::exchange(pending_, {}); }

    template <class Sink>
    void fingerprint_into(Sink& sink) const {
        sink.number(pending_.size());
        for (const pending_read& r : pending_) {
            sink.number(r.id);
            sink.node(r.origin);
            sink.token(r.key);
            sink.number(r.index ? r.index->value + 1 : 0);
            sink.number(r.round);
        }
    }

    /// Returns the earliest deadline.
    time_point deadline() const noexcept { return pending_.empty() ? never : pending_.front().deadline; }

private:
    template <class Which>
    std::vector<pending_read> take(Which which) {
        std::vector<pending_read> taken;
        std::ranges::copy_if(pending_, std::back_inserter(taken), which);
        std::erase_if(pending_, which);
        return taken;
    }

    std::vector<pending_read> pending_;  // in order of arrival
};

}  // namespace lockstep::raft
