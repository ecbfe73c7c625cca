// Until when the simulator has troubled each node. Checkers take their excuses from here, and not from the nodes.
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/faults/fault.hpp>

#include <algorithm>
#include <array>
#include <initializer_list>
#include <map>

namespace lockstep::sim {

/// Each end of a process counts as a crash, which lasts until the next start.
class fault_log final : public onlooker {
public:
    using onlooker::onlooker;

    void add(node_id node, fault_kind kind, time_point until) {
        end_of(node, kind) = std::max(end_of(node, kind), until);
    }
    void mended(node_id node, fault_kind kind) { end_of(node, kind) = world_.now(); }
    void started(node_id node, log_position) override { mended(node, fault_kind::crash); }
    void ended(node_id node) override { add(node, fault_kind::crash, never); }

    /// Whether any fault of the node has lasted beyond `time`.
    bool troubles(node_id node, time_point time) const {
        return ends_.contains(node) && is_after(std::ranges::max(ends_.at(node)), time);
    }
    /// The same for these kinds.
    bool troubles(node_id node, time_point time, std::initializer_list<fault_kind> kinds) const {
        return ends_.contains(node) && std::ranges::any_of(kinds, [&](fault_kind kind) {
                   return is_after(ends_.at(node)[static_cast<std::size_t>(kind)], time);
               });
    }

private:
    static bool is_after(time_point end, time_point time) noexcept { return end != time_point{} && end > time; }
    time_point& end_of(node_id node, fault_kind kind) { return ends_[node][static_cast<std::size_t>(kind)]; }

    std::map<node_id, std::array<time_point, fault_kind_count>> ends_;
};

/// For this long after a full disk has room again, its node may still act as if it had none.
inline constexpr duration room_noticed_within = std::chrono::seconds(11);

}  // namespace lockstep::sim
