// Simulates the person who changes the members of a cluster. Carries out the scenario's joins, replacements, removals,
// promotions, demotions and transfers with the node's public functions, and repeats each until it succeeds. Fails the run if a stranger is
// admitted, or if a member is demoted or told that it was removed without a request.
#pragma once

#include <sim/faults/fault_plan.hpp>
#include <sim/members/named_changes.hpp>
#include <sim/members/removals.hpp>
#include <sim/members/stranded.hpp>
#include <sim/members/strangers.hpp>
#include <sim/members/unfinished_change.hpp>

#include <chrono>
#include <functional>
#include <string>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class administrator {
public:
    /// With keys, only the first machine is in service at the beginning.
    administrator(site& s, fault_plan& plan, const scenario& what)
        : site_(s), world_(s.in_world()), members_(s.members()), plan_(plan), keys_(what.keys),
          founders_(what.founders), joins_(s, what.keys ? 1 : what.nodes),
          strangers_(s, joins_, what.tuned.node.invitation_lifetime), removals_(s),
          named_(s, founders_of(what).size()) {
        for (const auto& m : s.machines()) m->set_in_service(members_.has_joined(m->id()));
        plan.set_members([this](const fault& f, node_id id) { return carry_out(f, id); });
    }
    administrator(const administrator&) = delete;
    administrator& operator=(const administrator&) = delete;

    /// Called once for each machine whose user's edits no longer reach the cluster.
    std::function<void(node_id)> on_departure;
    std::function<void(node_id)> on_clean_stop = [](node_id) {};
    /// While it returns true, no request is made.
    std::function<bool()> holds_back;

    /// Call when the faults end. What was asked for is still carried out.
    void calm() {
        site_.is_calm = true;
        strangers_.stop();
    }

    /// Adapts the options of a node that lists all other machines as its peers.
    void configure(node_options& options) const {
        for (std::uint64_t id = 1; id <= founders_; ++id)
            options.founders.push_back({node_id(id), machine_address(id)});
        if (founders_ != 0) options.peers.clear();
        options.merge = true;  // users are at work before their machine joins, and after its state was wiped
        if (!keys_) return;
        if (const auto join = site_.join_options.find(options.id); join != site_.join_options.end())
            options.join = join->second;
        options.reader = members_.kind_of(options.id) == member_kind::reader;
        if (options.reader) options.listen.clear();
        options.id = no_node;
        options.peers.clear();
    }

    /// Call after a machine's state was wiped, before its next start.
    void wiped(node_id id) {
        if (!keys_) return;
        depart(id);
        members_.lost(id);
        if (site_.at(id).in_service()) strangers_.wiped(id);
    }

    /// Call with the result of each start. Returns true if the result is a refusal that needs no more attention.
    bool started(node_id id, const start_result& what) {
        if (!what.code) {
            admitted(id, site_.id_at(id));
            return false;
        }
        if (is_told_of_removal(id, what.text)) return true;
        if (what.option != start_option::join) return false;
        if (joins_.is_joining(id)) joins_.refused(what.text);
        else if (strangers_.is_trying(id) || members_.is_removed(id)) strangers_.give_up(id);
        else return false;
        return true;
    }

    /// Call when a node stops itself. Returns true if it has learnt of its removal, and switches it off.
    bool is_told_of_removal(node_id id, const std::string& why) {
        if (!why.contains("was removed from the cluster")) return false;
        if (!members_.is_removed(id)) fail(id, "says that it was removed, but is a member");
        site_.switch_off(id);
        return true;
    }

    /// Returns what is still to be done once the faults are over, or an empty string.
    std::string stuck() const {
        if (!joins_.idle()) return "a newcomer is not admitted";
        if (!removals_.idle()) return "a removal is not done";
        if (!named_.idle()) return "an addition, a promotion, a demotion or the change to keys is not done";
        if (!strangers_.idle()) return "a stranger gets no answer";
        for (const auto& [old, successor] : joins_.successors())
            if (!members_.is_removed(old) && !members_.is_leaving(successor) && !members_.is_lost(successor))
                return "a replaced member is not dropped";
        for (const auto& m : site_.machines())
            if (members_.is_removed(m->id()) && knows_a_member(m->id())) return "a removed node goes on";
        return unfinished_change(members_);
    }

private:
    static constexpr duration look_every = std::chrono::milliseconds(100);
    static constexpr duration transfer_timeout = std::chrono::seconds(3);
    /// How long the whole cluster gets after the faults, and after each remedy, to settle by itself.
    static constexpr duration patience = std::chrono::seconds(15);

    /// `id` is the fault's target, or no_node. Returns whether the fault has an effect.
    bool carry_out(const fault& f, node_id id) {
        if (!std::exchange(is_looking_, true)) world_.schedule({}, trace_kind::user, nullptr, 0, [this] { look(); });
        switch (f.kind) {
            case fault_kind::invite:
                if (!has_spare_for(no_node)) return false;
                add(id, no_node);
                return true;
            case fault_kind::replace:
                if (!has_spare_for(id) || !ask_to_leave(id)) return false;
                add(no_node, id);
                return true;
            case fault_kind::promote: return change_role(member_change::what::promote, id);
            case fault_kind::demote: return change_role(member_change::what::demote, id);
            case fault_kind::secure: named_.secure(); return true;
            case fault_kind::remove:
                if (!has_another_voter(id) || !ask_to_leave(id)) return false;
                removals_.add(id);
                return true;
            case fault_kind::transfer: return transfer(id);
            case fault_kind::hand_over: return hand_over(id, f.lasts);
            case fault_kind::destroy: return destroy(site_.at(id));
            case fault_kind::hang_disk:
            case fault_kind::kill_disk: return break_disk(f, site_.at(id));
            case fault_kind::intrude: strangers_.add(static_cast<bad_invitation>(f.by), id); return true;
            case fault_kind::come_back: return come_back();
            default: return false;
        }
    }

    void look() {
        for (const auto& m : site_.machines())
            if (members_.is_removed(m->id())) depart(m->id());
        check_voters();
        if (!holds_back()) {
            joins_.turn();
            strangers_.turn();
            removals_.turn();
            named_.turn();
        }
        if (!site_.is_calm || holds_back()) remedy_at_ = world_.now() + patience;
        if (keys_ && world_.now() >= remedy_at_) invite_stranded();
        world_.after(look_every, trace_kind::user, nullptr, 0, [this] { look(); });
    }

    /// Restarts one stranded member with a new invitation, as the manual says. It then tells the others that know it.
    void invite_stranded() {
        remedy_at_ = world_.now() + patience;
        const auto stranded = stranded_members(members_, [this](node_id a, node_id b) { return site_.lists(a, b); });
        if (stranded.empty()) return;
        const node_id id = *stranded.begin();
        for (const node_id inviter : members_.present()) {
            if (!members_.knows_members(inviter) || !site_.node_at(inviter) || !members_.has_data(inviter)) continue;
            site_.join_options[id] = site_.invite(inviter).text;
            site_.at(id).crash(crash_kind::process);
            return site_.start(id);
        }
    }

    void check_voters() {
        for (const auto& [id, disk] : members_.committed().voters) voted_.insert(id);
        for (const node_id id : voted_)
            if (!members_.committed().voters.contains(id) && !members_.may_lose_vote(id))
                fail(id, "was demoted unasked");
        for (const node_id id : departed_)
            if (members_.is_removed(id) && !members_.is_leaving(id)) fail(id, "was dropped unasked");
    }

    void admitted(node_id id, node_id own_id) {
        world_.judged(checker_id::administrator);
        if (strangers_.is_trying(id)) return fail(id, "was admitted without a valid invitation");
        if (own_id != id) return fail(id, "has got the id " + std::to_string(own_id.value));
        if (!joins_.is_joining(id)) return;
        if (!members_.committed().members.contains(id)) return fail(id, "was admitted before its entry was committed");
        joins_.admitted();
    }

    /// A replacement has the role of the old member, and only a replacement can be a second witness.
    bool has_spare_for(node_id replaced) const {
        if (!keys_) return named_.has_spare();
        if (!joins_.has_spare()) return false;
        const newcomer_role role = members_.role_of(joins_.next_spare());
        if (replaced != no_node) return role == members_.role_of(replaced);
        for (node_id id(1); id < joins_.next_spare(); ++id)
            if (role == newcomer_role::witness && members_.role_of(id) == role && !members_.is_removed(id))
                return false;
        return true;
    }
    void add(node_id inviter, node_id replaces) {
        if (keys_) joins_.add(inviter, replaces);
        else named_.add(replaces);
    }
    bool change_role(member_change::what kind, node_id id) {
        if (!members_.is_present(id) || !plan_.atlas().can_demote(id)) return false;
        members_.asked_for_role(id);
        named_.change_role(kind, id);
        return true;
    }

    bool ask_to_leave(node_id id) {
        if (!members_.has_joined(id) || members_.is_leaving(id)) return false;
        if (!plan_.atlas().can_demote(id) && !has_only_broken_disks()) return false;
        members_.asked_to_leave(id);
        return true;
    }
    /// A broken disk stores no goal, so the leader itself must keep the majority from depending on it. It cannot know of
    /// other damage.
    bool has_only_broken_disks() const {
        return std::ranges::all_of(members_.voters().possible, [this](node_id id) {
            return !plan_.atlas().is_damaged(id) || broken_.contains(id);
        });
    }
    /// The last voter cannot be removed.
    bool has_another_voter(node_id id) const {
        return std::ranges::any_of(members_.committed().voters, [&](const auto& voter) {
            return voter.first != id && members_.has_data(voter.first) && !members_.is_leaving(voter.first);
        });
    }

    bool transfer(node_id to) {
        const node_id asked = site_.some_member();
        if (asked == no_node) return false;
        site_.node_at(asked)->change_members({member_change::what::transfer, to}, transfer_timeout,
                                             [](const change_result&) {});
        return true;
    }

    /// Stops a node as SIGTERM does. If the faults end meanwhile, the node starts again at once.
    bool hand_over(node_id id, duration down) {
        node_type* const node = site_.node_at(id);
        if (!node) return false;
        node->hand_over([this, id, down, who = site_.at(id).system()->who] {
            world_.schedule({}, trace_kind::fault, who, id.value, [this, id, down] {
                if (node_type* const stopping = site_.node_at(id)) {
                    stopping->stop();
                    on_clean_stop(id);
                }
                if (world_.now() >= plan_.end()) return site_.at(id).crash_loop(1, duration(1), crash_kind::process);
                site_.at(id).crash(crash_kind::process);
                site_.start_after(id, down);
            });
        });
        return true;
    }

    bool destroy(machine& m) {
        if (members_.is_lost(m.id()) || !plan_.disks().may_damage(m)) return false;
        depart(m.id());
        members_.lost(m.id());
        m.set_in_service(false);
        m.crash(crash_kind::power);
        return true;
    }

    /// The node goes on answering for as long as it can. After `f.lasts` the administrator notices the broken disk.
    bool break_disk(const fault& f, machine& m) {
        const node_id id = m.id();
        if (!members_.is_present(id) || members_.is_leaving(id) || !plan_.disks().may_damage(m)) return false;
        depart(id);
        members_.lost(id);
        members_.asked_to_leave(id);
        broken_.insert(id);
        m.set_in_service(false);
        const duration left = plan_.end() - world_.now();
        if (f.kind == fault_kind::hang_disk) m.stall_disk(left);
        else m.kill_disk();
        auto notice = [this, &m, replaces = f.by == 1] {
            m.crash(crash_kind::power);
            if (replaces && has_spare_for(m.id())) add(no_node, m.id());
            else removals_.add(m.id());
        };
        world_.after(std::min(f.lasts, left - duration(1)), trace_kind::fault, nullptr, id.value, notice);
        return true;
    }

    bool come_back() {
        bool any = false;
        for (const auto& m : site_.machines()) {
            if (!members_.is_removed(m->id()) || members_.is_lost(m->id()) || m->in_service()) continue;
            site_.switch_on(m->id());
            any = true;
        }
        return any;
    }

    /// Whether a running node lists a present member, which can tell it of its removal.
    bool knows_a_member(node_id id) const {
        return site_.node_at(id) && std::ranges::any_of(members_.present(), [&](node_id member) {
                   return members_.has_data(member) && site_.lists(id, member);
               });
    }

    void depart(node_id id) {
        if (departed_.insert(id).second) on_departure(id);
    }
    void fail(node_id id, const std::string& what) {
        world_.fail(exit_class::correctness, "node " + std::to_string(id.value) + " " + what);
    }

    site& site_;
    world& world_;
    census& members_;
    fault_plan& plan_;
    bool keys_;
    std::uint64_t founders_;
    newcomers joins_;
    strangers strangers_;
    removals removals_;
    named_changes named_;
    time_point remedy_at_{};
    bool is_looking_ = false;  ///< a run without changes has no events of the administrator
    std::set<node_id> voted_;  ///< the voters of the committed configurations so far
    std::set<node_id> departed_;
    std::set<node_id> broken_;  ///< the machines whose disks hang or fail for good
};

}  // namespace lockstep::sim
