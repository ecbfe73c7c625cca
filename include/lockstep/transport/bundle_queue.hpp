// Holds the signals and frames that wait for one host on one channel, and lets the groups take turns. No I/O.
//
// This is fair queueing by bytes. Each link counts its bytes, and an idle link is moved up to the count of the busy ones.
// The frame that would end at the lowest count leaves first. So a small frame does not wait for a round of large ones.
#pragma once

#include <lockstep/transport/group_bundle.hpp>
#include <lockstep/transport/send_queue.hpp>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <limits>
#include <memory>
#include <queue>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// The frames of one link on one channel. The sending member owns the queue, and drops it with the link.
struct link_queue {
    group_id group;
    link_number link;
    framing::send_queue frames;
    bool is_in_line = false;  ///< it waits for its turn in a bundle_queue
    std::uint64_t count = 0;  ///< where its last turn has ended
};

class bundle_queue {
public:
    /// A bundle ends with the item that reaches this size.
    static constexpr std::size_t bundle_bytes = 256u << 10;
    static constexpr std::size_t any_room = std::numeric_limits<std::size_t>::max();
    /// Further signals are dropped. Repeated greetings and later frames make up for any lost signal.
    static constexpr std::size_t signals_max = 32768;
    static_assert(bundle_bytes / bundle_item_header_bytes < bundle_items_max);

    struct load {
        std::vector<bundle_item> items;
        std::size_t bytes = 0;
        std::vector<std::pair<group_id, link_number>> drained;  ///< these refused a frame, and have room again
    };

    bool empty() const noexcept { return signals_.empty() && line_.empty(); }

    void add_signal(bundle_item signal) {
        if (signals_.size() < signals_max) signals_.push_back(std::move(signal));
    }

    /// Call after a frame was added to `queue`.
    void line_up(const std::shared_ptr<link_queue>& queue) {
        if (queue->is_in_line) return;
        const std::size_t bytes = bundle_item_header_bytes + queue->frames.front().size();
        line_.push({std::max(count_, queue->count) + bytes, ++last_serial_, bytes, queue});
        queue->is_in_line = true;
    }

    /// Removes the items of the next bundle. Signals come first. Closed links yield nothing. A bundle is delivered
    /// as a whole, so a frame that exceeds `room` joins no other items.
    load take(std::size_t room = any_room) {
        load next;
        for (; !signals_.empty() && next.bytes < bundle_bytes; signals_.pop_front())
            add(next, std::move(signals_.front()));
        while (!line_.empty() && next.bytes < bundle_bytes) {
            if (!next.items.empty() && next.bytes + line_.top().bytes > room) break;
            take_turn(next);
        }
        return next;
    }

private:
    /// The next frame of a link.
    struct turn {
        std::uint64_t end = 0;
        std::uint64_t serial = 0;  ///< breaks ties
        std::size_t bytes = 0;
        std::weak_ptr<link_queue> queue;

        bool operator>(const turn& other) const { return std::pair(end, serial) > std::pair(other.end, other.serial); }
    };

    static void add(load& to, bundle_item item) {
        to.bytes += item.encoded_bytes();
        to.items.push_back(std::move(item));
    }

    void take_turn(load& next) {
        const turn due = line_.top();
        line_.pop();
        const auto queue = due.queue.lock();
        if (!queue) return;
        // A link owes nothing for a frame that has kept no other link waiting.
        count_ = std::max(count_, line_.empty() ? due.end : due.end - due.bytes);
        queue->count = due.end;
        add(next, {bundle_item_kind::frame, queue->group, queue->link, queue->frames.pop()});
        queue->frames.written();
        if (queue->frames.take_drained()) next.drained.emplace_back(queue->group, queue->link);
        queue->is_in_line = false;
        if (!queue->frames.empty()) line_up(queue);
    }

    std::deque<bundle_item> signals_;
    std::priority_queue<turn, std::vector<turn>, std::greater<>> line_;
    std::uint64_t count_ = 0;  ///< where the turn of an idle link starts
    std::uint64_t last_serial_ = 0;
};

}  // namespace lockstep::detail
