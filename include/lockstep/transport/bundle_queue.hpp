// Holds the signals and frames that wait for one host on one channel, and lets the groups take turns. No I/O.
#pragma once

#include <lockstep/transport/group_bundle.hpp>
#include <lockstep/transport/send_queue.hpp>

#include <algorithm>
#include <deque>
#include <memory>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// The frames of one link on one channel. The sending member owns the queue, and drops it with the link.
struct link_queue {
    group_id group;
    link_number link;
    framing::send_queue frames;
    bool is_in_line = false;  ///< it waits for its turn in a bundle_queue
};

class bundle_queue {
public:
    /// A bundle ends with the item that reaches this size.
    static constexpr std::size_t bundle_bytes = 256u << 10;
    /// The turn of a link ends with the frame that reaches this size.
    static constexpr std::size_t turn_bytes = 64u << 10;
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
        if (!queue->is_in_line) line_.push_back(queue);
        queue->is_in_line = true;
    }

    /// Removes the items of the next bundle. Signals come first. Closed links yield nothing.
    load take() {
        load next;
        for (; !signals_.empty() && next.bytes < bundle_bytes; signals_.pop_front())
            add(next, std::move(signals_.front()));
        for (; !line_.empty() && next.bytes < bundle_bytes; line_.pop_front())
            if (const auto queue = line_.front().lock()) take_turn(next, queue);
        return next;
    }

private:
    static void add(load& to, bundle_item item) {
        to.bytes += item.encoded_bytes();
        to.items.push_back(std::move(item));
    }

    void take_turn(load& next, const std::shared_ptr<link_queue>& queue) {
        const std::size_t end = std::min(next.bytes + turn_bytes, bundle_bytes);
        while (!queue->frames.empty() && next.bytes < end)
            add(next, {bundle_item_kind::frame, queue->group, queue->link, queue->frames.pop()});
        queue->frames.written();
        if (queue->frames.take_drained()) next.drained.emplace_back(queue->group, queue->link);
        queue->is_in_line = false;
        if (!queue->frames.empty()) line_up(queue);
    }

    std::deque<bundle_item> signals_;
    std::deque<std::weak_ptr<link_queue>> line_;
};

}  // namespace lockstep::detail
