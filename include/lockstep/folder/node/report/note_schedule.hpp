// Decides when a peer gets a note that only its status uses. Notes are not acknowledged, so they are repeated.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/folder/node/status.hpp>

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// Erases the entries of a map by node whose nodes are not among `peers`.
template <class Map>
void keep_only(const std::vector<peer_status>& peers, Map& by_node) {
    std::erase_if(by_node,
                  [&](const auto& of_peer) { return !std::ranges::contains(peers, of_peer.first, &peer_status::id); });
}

class note_schedule {
public:
    static constexpr duration repeat_after = std::chrono::seconds(5);  ///< for a note that has not changed

    /// Begins a round. Then call is_owed() once for each peer.
    void update(synced_report encoded, const std::vector<peer_status>& peers, time_point now) {
        keep_only(peers, rests_);
        has_changed_ = encoded != encoded_;
        encoded_ = std::move(encoded);
        is_due_ = has_changed_ || now >= repeat_at_;
        if (is_due_) repeat_at_ = now + repeat_after;
    }

    /// A link at rest gets no repetitions. But each rest begins with one, since the link may have been awake for less
    /// than `repeat_after`.
    bool is_owed(node_id peer, bool rests) {
        const bool has_rested = std::exchange(rests_[peer], rests);
        return rests ? has_changed_ || !has_rested : is_due_;
    }

    const synced_report& encoded() const noexcept { return encoded_; }

private:
    std::map<node_id, bool> rests_;  ///< whether the link rested at the last is_owed()
    synced_report encoded_;
    bool has_changed_ = false;  ///< at the last update()
    bool is_due_ = false;
    time_point repeat_at_{};
};

}  // namespace lockstep::detail
