// One queue of waiting work for each flow. A flow is the work of one user: the changes below one top-level directory.
// Work keeps its order within a flow, and a short flow may overtake a long one. Does no I/O.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace lockstep::sync::detail {

/// The size of a turn for which others wait.
constexpr std::size_t short_turn(std::size_t usual) noexcept {
    return std::min(usual, std::max<std::size_t>(4, usual / 8));
}

/// The smallest `Item` of a flow is its oldest. An item may be in several flows.
template <class Flow, class Item>
class flow_queues {
public:
    void insert(const Flow& flow, const Item& item) {
        change(flow, [&](std::set<Item>& queue) { queue.insert(item); });
    }
    void erase(const Flow& flow, const Item& item) {
        change(flow, [&](std::set<Item>& queue) { queue.erase(item); });
    }

    /// Whether a flow other than `except` has an older item.
    bool has_older(const Item& item, const Flow& except) const {
        const auto head = std::ranges::find_if(heads_, [&](const auto& h) { return h.second != except; });
        return head != heads_.end() && head->first < item;
    }
    bool empty() const noexcept { return queues_.empty(); }
    std::size_t length(const Flow& flow) const { return queues_.contains(flow) ? queues_.at(flow).size() : 0; }
    /// Precondition: the flow has an item.
    const Item& oldest(const Flow& flow) const { return *queues_.at(flow).begin(); }

    /// Up to `count_max` items: the head of the shortest flow, and further flows that fit whole. An item for which
    /// `may_overtake(item)` is false holds the rest of its flow back. Looks at `count_max` + 1 flows at most.
    template <class F>
    std::vector<Item> shortest(std::size_t count_max, F may_overtake) const {
        std::vector<Item> items;
        std::size_t flows = 0;
        for (const auto& [length, flow] : by_length_) {
            if (flows > count_max || (!items.empty() && items.size() + length > count_max)) break;
            ++flows;
            for (const Item& item : queues_.at(flow)) {
                if (items.size() == count_max || !may_overtake(item)) break;
                items.push_back(item);
            }
        }
        return items;
    }

private:
    template <class F>
    void change(const Flow& flow, F edit) {
        const auto at = queues_.try_emplace(flow).first;
        std::set<Item>& queue = at->second;
        if (!queue.empty()) {
            by_length_.erase({queue.size(), flow});
            heads_.erase({*queue.begin(), flow});
        }
        edit(queue);
        if (queue.empty()) {
            queues_.erase(at);
            return;
        }
        by_length_.emplace(queue.size(), flow);
        heads_.emplace(*queue.begin(), flow);
    }

    std::map<Flow, std::set<Item>> queues_;
    std::set<std::pair<std::size_t, Flow>> by_length_;
    std::set<std::pair<Item, Flow>> heads_;
};

}  // namespace lockstep::sync::detail
