// Asks running members to remove others. Repeats each request, at any member, until one reports that it is done.
#pragma once

#include <sim/members/site.hpp>

#include <chrono>
#include <map>
#include <string>

namespace lockstep::sim {

class removals {
public:
    explicit removals(site& s) : site_(s) {}

    void add(node_id id) { next_request_.emplace(id, site_.in_world().now()); }
    bool idle() const noexcept { return next_request_.empty(); }

    void turn() {
        const time_point now = site_.in_world().now();
        for (auto& [id, due] : next_request_) {
            const node_id asked = due <= now ? site_.some_member() : no_node;
            if (asked == no_node) continue;
            due = now + 2 * timeout;  // a process that ends gives no answer
            site_.node_at(asked)->change_members(
                {member_change::what::remove, id}, timeout, [this, whom = id](const change_result& r) {
                    site_.in_world().schedule({}, trace_kind::user, nullptr, whom.value,
                                              [this, whom, r] { answered(whom, r); });
                });
        }
    }

private:
    static constexpr duration timeout = std::chrono::seconds(3);

    void answered(node_id id, const change_result& r) {
        if (r.outcome != change_result::what::done) {
            site_.last_refusal = r.text;
            if (next_request_.contains(id)) next_request_[id] = site_.in_world().now();
            return;
        }
        next_request_.erase(id);
        site_.in_world().judged(checker_id::removals);
        if (!site_.members().is_removed(id))
            site_.in_world().fail(exit_class::correctness, "the removal of node " + std::to_string(id.value) +
                                                               " is reported as done, but is not committed");
    }

    site& site_;
    std::map<node_id, time_point> next_request_;
};

}  // namespace lockstep::sim
