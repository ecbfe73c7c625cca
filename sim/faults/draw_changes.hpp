// Draws a run's changes of members. It follows the members that the changes lead to if all succeed, so that most
// requests make sense when their time comes. The administrator skips the others.
#pragma once

#include <sim/core/world.hpp>
#include <sim/faults/fault.hpp>

#include <algorithm>
#include <chrono>
#include <map>
#include <vector>

namespace lockstep::sim {

struct drawn_changes {
    std::vector<fault> faults;  ///< sorted by time
    std::uint64_t machines = 0;
    std::map<node_id, duration> arrivals;  ///< when each spare machine is invited; the last one may have no entry
};

/// Draws a power failure or a partition for one step of the change that begins at `at`. A leader that is cut off is
/// replaced, and loses the configuration from its log. So does a member that is cut off with it.
inline fault draw_fault_at_change(random_generator& random, duration at, node_id some_member) {
    fault f;
    f.at = at;
    f.kind = random.one_in(2) ? fault_kind::crash_changing : fault_kind::cut_changing;
    f.by = static_cast<std::int64_t>(random.between(1, 5));
    f.lasts = draw(random, std::chrono::milliseconds(1), std::chrono::seconds(3));
    if (random.one_in(3)) f.who.ids = {some_member};
    f.who.leader = f.who.ids.empty() || f.kind == fault_kind::cut_changing;
    if (f.kind == fault_kind::crash_changing && random.one_in(4)) f.who = {.ids = {}, .others = true};
    return f;
}

class change_drawer {
public:
    /// An open cluster has `nodes` founders, and can only shrink. One with keys first grows to `nodes` members.
    change_drawer(const world& w, std::uint64_t nodes, bool keys, duration end)
        : random_(w.fork("changes of members")), nodes_(nodes), keys_(keys), end_(end),
          machines_max_(std::min<std::uint64_t>(nodes + spares_max, nodes_max)) {}

    drawn_changes draw() {
        out_.machines = keys_ ? 1 : nodes_;
        for (std::uint64_t id = 1; id <= out_.machines; ++id) members_.push_back(node_id(id));
        while (out_.machines < nodes_) {
            now_ += within(std::chrono::milliseconds(600));
            invite();
        }
        const duration pause_max = std::chrono::seconds(random_.between(2, 10));
        for (now_ += within(pause_max); now_ < end_; now_ += within(pause_max)) change();
        if (random_.one_in(2)) repeat(std::chrono::seconds(6), [this] { transfer(); });
        if (random_.one_in(2)) repeat(std::chrono::seconds(8), [this] { add(fault_kind::come_back); });
        if (keys_ && out_.machines < nodes_max && random_.one_in(2)) {
            ++out_.machines;
            repeat(std::chrono::seconds(5), [this] { add(fault_kind::intrude).by = number(0, 3); });
        }
        std::erase_if(out_.faults, [this](const fault& f) { return f.at >= end_; });
        order_by_time(out_.faults);
        return std::move(out_);
    }

private:
    /// Each machine that joins makes a run dearer.
    static constexpr std::uint64_t spares_max = 3;
    static constexpr std::uint64_t nodes_max = 9;  ///< of a scenario

    duration within(duration most) { return sim::draw(random_, std::chrono::milliseconds(1), most); }
    std::int64_t number(std::uint64_t low, std::uint64_t high) {
        return static_cast<std::int64_t>(random_.between(low, high));
    }
    node_id any_member() { return members_[static_cast<std::size_t>(random_.below(members_.size()))]; }

    fault& add(fault_kind kind, node_id who = no_node) {
        fault& f = out_.faults.emplace_back();
        f.at = now_;
        f.kind = kind;
        if (who != no_node) f.who.ids = {who};
        return f;
    }
    template <class F>
    void repeat(duration pause_max, F f) {
        for (now_ = within(pause_max); now_ < end_; now_ += within(pause_max)) f();
    }

    /// Adds a member, or takes one away. The member that goes may have lost its machine or its state just before.
    void change() {
        if (members_.size() >= 3 && random_.one_in(5)) break_disk();
        const bool has_spare = keys_ && out_.machines < machines_max_;
        if (has_spare && random_.one_in(4)) return invite();
        if (!keys_ && random_.one_in(3)) return wipe_and_promote();
        const bool replaces = has_spare && (members_.size() <= 3 ? !random_.one_in(4) : random_.one_in(2));
        if (!replaces && members_.size() == 1) return;
        const node_id gone = any_member();
        const bool is_hit = random_.one_in(2);
        if (is_hit) hit(gone);
        aim_at_a_step();
        fault& f = add(replaces ? fault_kind::replace : fault_kind::remove, gone);
        if (!is_hit && random_.one_in(3)) f.who = {.ids = {}, .leader = true};
        else std::erase(members_, gone);
        if (replaces) arrive();
    }
    void invite() {
        aim_at_a_step();
        add(fault_kind::invite);
        arrive();
    }
    void arrive() {
        members_.push_back(node_id(++out_.machines));
        out_.arrivals[members_.back()] = now_;
    }

    /// The next request meets a member that answers and stores nothing.
    void break_disk() {
        const node_id id = any_member();
        const fault_kind kind = random_.one_in(2) ? fault_kind::hang_disk : fault_kind::kill_disk;
        // A node notices a hang after ten seconds.
        add(kind, id).lasts = within(std::chrono::seconds(kind == fault_kind::hang_disk ? 20 : 8));
        std::erase(members_, id);
        now_ += within(std::chrono::seconds(1));
    }

    void hit(node_id id) {
        constexpr fault_kind kinds[] = {fault_kind::destroy, fault_kind::destroy, fault_kind::wipe, fault_kind::crash};
        fault& f = add(kinds[random_.below(std::size(kinds))], id);
        if (f.kind != fault_kind::destroy) f.lasts = within(std::chrono::seconds(f.kind == fault_kind::wipe ? 1 : 10));
        now_ += within(std::chrono::seconds(1));
    }

    void aim_at_a_step() {
        if (random_.one_in(2)) out_.faults.push_back(draw_fault_at_change(random_, now_, any_member()));
    }

    /// A voter of an open cluster loses its state, comes back with a new disk, and is given its vote again.
    void wipe_and_promote() {
        const node_id id = any_member();
        add(fault_kind::wipe, id).lasts = within(std::chrono::seconds(1));
        now_ += within(std::chrono::seconds(3));
        aim_at_a_step();
        add(fault_kind::promote, id);
    }

    void transfer() {
        if (random_.one_in(2)) {
            add(fault_kind::transfer, random_.one_in(2) ? node_id(random_.between(1, out_.machines)) : no_node);
            return;
        }
        fault& f = add(fault_kind::hand_over);
        f.who.leader = true;
        f.lasts = within(std::chrono::seconds(3));
    }

    random_generator random_;
    std::uint64_t nodes_;
    bool keys_;
    duration end_;
    std::uint64_t machines_max_;  ///< without the one for strangers
    duration now_{};
    std::vector<node_id> members_;
    drawn_changes out_;
};

}  // namespace lockstep::sim
