// Breaks connections while bytes are under way. A step (rare_steps.hpp) is a delivery of a certain size, or a part of
// the handshake. So a snapshot or a backlog is hit about as often as a heartbeat.
#pragma once

#include <sim/faults/awaited_steps.hpp>
#include <sim/faults/fault_log.hpp>
#include <sim/faults/rare_steps.hpp>
#include <sim/faults/struck_faults.hpp>
#include <sim/network/sim_network.hpp>

#include <algorithm>
#include <bit>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>

namespace lockstep::sim {

class link_faults {
public:
    link_faults(world& w, fault_log& log, struck_faults& struck)
        : world_(w), log_(log), struck_(struck), random_(w.fork("link faults")), steps_(random_.fork()) {}

    void begin(node_id node, time_point until) { until_[node] = std::max(until_[node], until); }
    /// Takes a fault with a step. It does not strike at or after `end`.
    void await(const fault& f, time_point end) {
        awaited_.add(f);
        end_ = end;
    }
    std::uint64_t breaks() const noexcept { return breaks_; }

    std::optional<link_break> before(const pending_delivery& d) {
        const std::uint64_t bytes = std::bit_floor(d.bytes);
        if (struck_.is_on()) struck_.counts(d.from, {.bytes = bytes}, d.to);
        std::optional<link_break> fate = awaited_break(d, bytes);
        if (!fate) fate = draw_break(d);
        if (!fate) return std::nullopt;
        ++breaks_;
        for (const node_id end : {d.from, d.to}) log_.add(end, fault_kind::break_links, world_.now() + fate->hangs);
        fault f;
        f.kind = fault_kind::break_links;
        f.who.ids = {d.from};
        f.from_whom.ids = {d.to};
        f.by = static_cast<std::int64_t>(fate->how);
        f.lasts = fate->hangs;
        struck_.strikes_in_step(std::move(f));
        return fate;
    }

private:
    static_assert(std::size(link_break_names) == link_break::kind_count);

    std::optional<link_break> awaited_break(const pending_delivery& d, std::uint64_t bytes) {
        const auto due = awaited_.count(world_.now(), world_.now() < end_, [&](const fault& f) {
            return f.step->bytes == bytes && f.who.ids.contains(d.from) && f.from_whom.ids.contains(d.to);
        });
        if (!due) return std::nullopt;
        return link_break{static_cast<link_break::kind>(due->by), std::min(due->lasts, end_ - world_.now())};
    }

    std::optional<link_break> draw_break(const pending_delivery& d) {
        const std::uint64_t step = step_of({d.is_from_dialler, std::min(d.earlier, opening_deliveries),
                                            std::bit_floor(d.bytes), d.is_crossed, d.holds_up_writer});
        const duration left = std::max(until_[d.from], until_[d.to]) - world_.now();
        const bool is_chosen =
            steps_.chooses(step, first_one_in) || (d.earlier == 0 && random_.one_in(greeting_one_in));
        if (!is_chosen || left <= duration::zero()) return std::nullopt;
        link_break fate{static_cast<link_break::kind>(random_.below(link_break::kind_count))};
        if (fate.how == link_break::kind::after_hanging) fate.hangs = draw(random_, {}, std::min(left, hang_max));
        return fate;
    }

    static constexpr std::uint64_t opening_deliveries = 2;
    static constexpr std::uint64_t first_one_in = 4;
    /// Each break causes a handshake, so those would soon count as frequent. Yet they are the recovery from the fault.
    static constexpr std::uint64_t greeting_one_in = 4;
    static constexpr duration hang_max = std::chrono::seconds(1);

    world& world_;
    fault_log& log_;
    struck_faults& struck_;
    awaited_steps awaited_;
    time_point end_{};
    random_generator random_;
    rare_steps steps_;
    std::map<node_id, time_point> until_;
    std::uint64_t breaks_ = 0;
};

}  // namespace lockstep::sim
