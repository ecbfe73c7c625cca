// Lets the spare machines join, one at a time and in the order of their numbers. So the leader gives each newcomer the
// number of its machine as its id. A join that fails is repeated, first with the same invitation and then a new one.
#pragma once

#include <sim/members/site.hpp>

#include <cstdint>
#include <deque>
#include <map>
#include <string>

namespace lockstep::sim {

class newcomers {
public:
    /// The machines after the first `founders` are spare.
    newcomers(site& s, std::uint64_t founders) : site_(s), last_(founders) {}

    bool has_spare() const { return last_.value < site_.machines().size(); }
    node_id next_spare() const { return node_id(last_.value + 1); }
    /// Queues the next spare machine. `inviter` and `replaces` may be no_node. Precondition: has_spare().
    void add(node_id inviter, node_id replaces) {
        ++last_.value;
        waiting_.push_back({last_, inviter, replaces});
        if (replaces != no_node) successors_[replaces] = last_;
    }
    bool idle() const noexcept { return waiting_.empty(); }
    /// Whether the machine has had a valid invitation, or is about to get one.
    bool is_invited(node_id id) const { return id <= (idle() ? last_ : waiting_.front().id); }
    /// Whether the machine's present start is an attempt to join.
    bool is_joining(node_id id) const { return trying_ && waiting_.front().id == id; }
    /// For each member whose replacement was asked for, the newcomer.
    const std::map<node_id, node_id>& successors() const noexcept { return successors_; }
    /// An invitation that has certainly admitted a key; empty if there is none.
    const std::string& used_invitation() const noexcept { return used_; }

    void turn() {
        if (idle() || trying_) return;
        join& next = waiting_.front();
        if (site_.at(next.id).in_service() || !site_.at(next.id).is_down()) return;
        if (next.attempts % attempts_an_invitation == 0 && !invite(next)) return;
        ++next.attempts;
        trying_ = true;
        site_.switch_on(next.id);
    }

    /// Precondition of both: is_joining().
    void admitted() {
        const join done = waiting_.front();
        waiting_.pop_front();
        trying_ = false;
        site_.members().joined(done.id);
        // After a second invitation, the node may have been admitted by its key alone.
        if (done.attempts <= attempts_an_invitation) used_ = site_.join_options.at(done.id);
        // Some people leave the option in their service files.
        if (done.id.value % 2 != 0) site_.join_options.erase(done.id);
    }
    void refused(const std::string& why) {
        trying_ = false;
        site_.last_refusal = why;
        site_.switch_off(waiting_.front().id);
    }

private:
    static constexpr std::uint64_t attempts_an_invitation = 2;

    struct join {
        node_id id, inviter, replaces;
        std::uint64_t attempts = 0;
    };

    bool invite(join& next) {
        // If an earlier attempt added the newcomer, the replacement is already under way.
        const bool is_listed = site_.members().committed().members.contains(next.id);
        const bool has_role = !is_listed && next.replaces == no_node;
        const issued_invitation issued =
            site_.invite(std::exchange(next.inviter, {}), is_listed ? no_node : next.replaces,
                         has_role ? site_.members().role_of(next.id) : newcomer_role::member);
        if (!issued.text.empty()) site_.join_options[next.id] = issued.text;
        return !issued.text.empty();
    }

    site& site_;
    node_id last_;  ///< the last machine that is a founder or was queued
    std::deque<join> waiting_;
    bool trying_ = false;
    std::map<node_id, node_id> successors_;
    std::string used_;
};

}  // namespace lockstep::sim
