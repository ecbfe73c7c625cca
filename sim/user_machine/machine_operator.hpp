// Simulates the program that changes the members of a cluster of the user's machine. It asks for one change at a time,
// at any member, until that is done or refused. Fails the run if a change is reported as done before it is committed.
// Also fails it if a transfer ends at a deposed leader, or if the only founder starts again without its state.
// A node that starts with `state_moved` must keep its vote.
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/faults/fault_plan.hpp>
#include <sim/faults/restore_faults.hpp>
#include <sim/members/stranded.hpp>
#include <sim/members/unfinished_change.hpp>
#include <sim/user_machine/machine_program.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class machine_operator final : public onlooker {
public:
    /// `restart` carries out hand_over, readdress and lose_store. While `holds_back` returns true, no request is made.
    machine_operator(world& w, const machine_site& site, census& members, fault_plan& plan,
                     std::function<bool(const fault&, node_id)> restart, std::function<bool()> holds_back)
        : onlooker(w), site_(site), members_(members), plan_(plan), restart_(std::move(restart)),
          holds_back_(std::move(holds_back)), random_(w.fork("operator")), last_(members.present().size()),
          last_founder_(last_) {
        for (const auto& m : site.machines) m->set_in_service(members.has_joined(m->id()));
        plan.set_members([this](const fault& f, node_id id) { return carry_out(f, id); });
        plan.disks().set_wiped([this, founders = members.present()](const machine& m) {
            if (founders != std::set{m.id()}) return;
            empty_founder_ = m.id();
            members_.lost(m.id());
        });
    }

    void persisted(const seen_write&) override {
        if (!waiting_.empty() && members_.committed().members.contains(waiting_.front().node))
            members_.joined(waiting_.front().node);
    }

    /// Switches off the members that nobody can reach. An open cluster has no invitation that would bring them back.
    /// With certificates, a node that has no cluster yet admits only the founders.
    void give_up_stranded(bool has_certificates) {
        const auto may_know = [this, has_certificates](node_id id, node_id other) {
            const machine_program* const p = site_.serving(id);
            if (p && !p->core()) return !has_certificates || other <= last_founder_;
            return !p || std::ranges::contains(p->node.status().members, other, &member_info::id);
        };
        const std::set<node_id> stranded = stranded_members(members_, may_know);
        if (stranded == members_.present()) return;
        for (const node_id id : stranded) give_up(id);
    }

    /// The only founder, once it has lost its state; otherwise no_node.
    node_id empty_founder() const noexcept { return empty_founder_; }
    void has_started(node_id id) {
        if (id == empty_founder_) wrong(id, "has lost its state, and founds a second cluster");
        if (has_moved(id) && disk_of(site_.at(id)) != moved_.at(id))
            wrong(id, "gives up its vote after a move of its state");
        moved_.erase(id);
    }
    /// Whether the node must start with `state_moved`.
    bool has_moved(node_id id) const { return moved_.contains(id) && site_.at(id).counts().wiped == 0; }

    /// What is still to be done once the faults are over, or an empty string.
    std::string stuck() const {
        return waiting_.empty() ? unfinished_change(members_) : "a change of members is not done";
    }
    const std::string& last_refusal() const noexcept { return last_refusal_; }

private:
    using what = member_change::what;
    static constexpr duration look_every = std::chrono::milliseconds(100);
    static constexpr duration timeout = std::chrono::seconds(2);

    void give_up(node_id id) {
        members_.lost(id);
        site_.at(id).set_in_service(false);
        site_.at(id).crash(crash_kind::process);
    }

    /// `id` is the fault's target, or no_node. Returns whether the fault has an effect.
    bool carry_out(const fault& f, node_id id) {
        switch (f.kind) {
            case fault_kind::invite: return add(no_node);
            case fault_kind::replace: return may_lose_vote(id) && add(id);
            case fault_kind::remove:
                if (!may_lose_vote(id)) return false;
                members_.asked_to_leave(id);
                return queue({what::remove, id});
            case fault_kind::promote:
            case fault_kind::demote:
                if (!may_lose_vote(id)) return false;
                members_.asked_for_role(id);
                return queue({f.kind == fault_kind::promote ? what::promote : what::demote, id});
            case fault_kind::copy_host: return move_state(site_.at(id));
            case fault_kind::transfer: return transfer(id);
            case fault_kind::hand_over:
            case fault_kind::lose_store:
            case fault_kind::readdress: return restart_(f, id);
            default: return false;
        }
    }
    static disk_id disk_of(machine& m) {
        return identity_on(m.disk(), m.options().state).value_or(node_identity{}).disk;
    }
    bool move_state(machine& m) {
        const machine_program* const p = site_.serving(m.id());
        if (!p || !p->core() || plan_.atlas().is_damaged(m.id())) return false;
        if (m.disk().find(m.options().state + "/moved")) return false;  // the option acts once
        moved_[m.id()] = disk_of(m);
        restore_faults::reveal_copy(m);
        m.crash_loop(1, duration(1), crash_kind::process);
        return true;
    }

    bool may_lose_vote(node_id id) const {
        return members_.is_present(id) && !members_.is_leaving(id) && plan_.atlas().can_demote(id);
    }

    bool add(node_id replaces) {
        if (last_.value == site_.machines.size()) return false;
        if (replaces != no_node) members_.asked_to_leave(replaces);
        machine& spare = site_.at(++last_);
        spare.set_in_service(true);
        spare.start();
        return queue(
            {replaces == no_node ? what::add : what::replace, last_, false, machine_address(last_.value), replaces});
    }

    bool transfer(node_id to) {
        term newest{};
        for (const auto& m : site_.machines) newest = std::max(newest, term_led_by(m->id()).value_or(term{}));
        return ask({what::transfer, to}, [this, to, newest](const change_result& r) {
            if (r.outcome != change_result::what::done || to == no_node) return;
            if (term_led_by(to).value_or(newest) < newest)
                wrong(to, "is reported as the leader, but had a successor before the request");
        });
    }
    /// Empty unless the node believes that it leads.
    std::optional<term> term_led_by(node_id id) const {
        const machine_program* const p = site_.serving(id);
        if (!p || !p->core() || p->core()->state_role() != raft::role::leader) return std::nullopt;
        return p->core()->current_term();
    }

    bool queue(member_change change) {
        waiting_.push_back(std::move(change));
        if (!std::exchange(is_looking_, true)) look();
        return true;
    }
    void look() {
        is_looking_ = !waiting_.empty();
        if (!is_looking_) return;
        world_.after(look_every, trace_kind::user, nullptr, 0, [this] { look(); });
        if (members_.is_lost(waiting_.front().node)) return next();
        if (world_.now() < due_ || holds_back_()) return;
        // A process that ends gives no answer.
        if (ask(waiting_.front(), [this, number = ended_](const change_result& r) { answered(number, r); }))
            due_ = world_.now() + timeout;
    }

    bool ask(const member_change& change, unique_function<void(change_result)> done) {
        const node_id id = site_.serving_from(node_id(random_.between(1, site_.machines.size())));
        if (id == no_node || !members_.is_present(id) || !site_.serving(id)->core()) return false;
        site_.serving(id)->node.change_members(change, timeout, std::move(done));
        return true;
    }

    void answered(std::uint64_t number, const change_result& r) {
        if (number != ended_) return;
        const member_change& change = waiting_.front();
        const bool is_done = r.outcome == change_result::what::done;
        if (is_done) world_.judged(checker_id::machine_operator);
        if (is_done && !is_committed(change))
            wrong(change.node, "has a change that is reported as done, but not committed");
        if (!is_done) last_refusal_ = r.text;
        // An addition must succeed, or the run does not settle.
        if (!is_done && (r.outcome != change_result::what::refused || !change.address.empty())) return;
        next();
    }
    void next() {
        waiting_.pop_front();
        ++ended_;
        due_ = {};
    }
    bool is_committed(const member_change& change) const {
        const raft::configuration& c = members_.committed();
        if (change.kind == what::remove) return c.has_removed(change.node);
        if (members_.is_leaving(change.node)) return true;  // a refused removal may arrive late
        if (change.kind == what::promote) return c.voters.contains(change.node);
        if (change.kind == what::demote) return !c.is_voter(change.node);
        return c.members.contains(change.node) && (change.replaces == no_node || c.has_removed(change.replaces));
    }

    const machine_site& site_;
    census& members_;
    fault_plan& plan_;
    std::function<bool(const fault&, node_id)> restart_;
    std::function<bool()> holds_back_;
    random_generator random_;
    node_id last_;  ///< the last computer that is a founder or was switched on
    const node_id last_founder_;
    node_id empty_founder_;
    std::map<node_id, disk_id> moved_;  ///< until the next start has succeeded
    std::deque<member_change> waiting_;
    std::uint64_t ended_ = 0;  ///< the number of the first waiting change; answers to earlier ones are ignored
    time_point due_{};
    bool is_looking_ = false;
    std::string last_refusal_;
};

}  // namespace lockstep::sim
