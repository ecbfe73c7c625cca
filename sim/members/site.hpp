// The machines as the administrator reaches them: to switch them on and off, and to give commands to their nodes.
#pragma once

#include <sim/folder/folder_program.hpp>
#include <sim/members/census.hpp>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// An invitation, and the process that gave it.
struct issued_invitation {
    std::string text;
    node_id inviter;
    std::uint64_t start = 0;  ///< machine::starts() of the inviter
    time_point at{};          ///< on the inviter's monotonic clock
};

/// Lifetime: outlives the events of the world.
class site {
public:
    /// `node` returns null for a machine that is not running.
    site(world& w, census& members, const std::vector<std::unique_ptr<machine>>& machines,
         std::function<node_type*(node_id)> node)
        : world_(w), census_(members), machines_(machines), node_(std::move(node)), random_(w.fork("administrator")) {}
    site(const site&) = delete;
    site& operator=(const site&) = delete;

    world& in_world() const noexcept { return world_; }
    census& members() const noexcept { return census_; }
    const std::vector<std::unique_ptr<machine>>& machines() const noexcept { return machines_; }
    machine& at(node_id id) const { return *machines_.at(id.value - 1); }
    /// The id that the machine's running node has taken.
    node_id id_at(node_id id) const { return node_(id)->id(); }
    /// Null unless the machine runs a node that has opened its log.
    node_type* node_at(node_id id) const {
        node_type* const node = node_(id);
        return node && node->core() && !node->failed() ? node : nullptr;
    }

    /// Whether the machine runs a node that knows of `member`.
    bool lists(node_id id, node_id member) const {
        const node_type* const node = node_(id);
        return node && std::ranges::contains(node->status().members.list, member, &member_status::id);
    }

    /// Returns `wanted` if that member takes commands, else any member that does, else no_node.
    node_id some_member(node_id wanted = no_node) {
        std::vector<node_id> running;
        for (const node_id id : census_.present()) {
            if (!node_at(id) || !census_.has_data(id)) continue;
            if (id == wanted) return id;
            running.push_back(id);
        }
        return running.empty() ? no_node : running[static_cast<std::size_t>(random_.below(running.size()))];
    }

    /// The text is empty if no member gives an invitation now.
    issued_invitation invite(node_id wanted, node_id replaces = no_node, newcomer_role role = newcomer_role::member) {
        const node_id id = some_member(wanted);
        if (id == no_node) return {};
        invite_result answer = node_at(id)->invite(replaces, role);
        if (answer.invitation.empty()) last_refusal = std::move(answer.refusal);
        return {std::move(answer.invitation), id, at(id).starts(), at(id).clock().now()};
    }

    void switch_on(node_id id) {
        at(id).set_in_service(true);
        start(id);
    }
    /// May be called from within a call of the machine's node.
    void switch_off(node_id id) {
        machine& m = at(id);
        m.set_in_service(false);
        world_.schedule(world_.now(), trace_kind::fault, nullptr, id.value, [&m] { m.crash(crash_kind::process); });
    }
    /// Starts a machine that is in service, as soon as its last process is destroyed and its directory is there.
    void start(node_id id) {
        machine& m = at(id);
        if (m.in_service() && !m.running() && !m.start())
            world_.after(std::chrono::milliseconds(20), trace_kind::fault, nullptr, id.value,
                         [this, id] { start(id); });
    }

    /// Starts a machine after `down`. From the end of the faults on, the fault plan decides which machines run.
    void start_after(node_id id, duration down) {
        world_.after(down, trace_kind::fault, nullptr, id.value, [this, id] {
            if (!is_calm) start(id);
        });
    }

    bool is_calm = false;                         ///< the faults are over
    std::map<node_id, std::string> join_options;  ///< node_options::join of each machine's next start
    std::string last_refusal;                     ///< why the last command or join failed, for reports

private:
    world& world_;
    census& census_;
    const std::vector<std::unique_ptr<machine>>& machines_;
    std::function<node_type*(node_id)> node_;
    random_generator random_;
};

}  // namespace lockstep::sim
