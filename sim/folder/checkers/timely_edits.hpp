// Checks that the trouble of a minority does not hold up the others. A content that is closed on an untroubled member
// must be committed within a time limit, if a majority of the voters is untroubled too. A scenario asks for this with
// `set commit-within`, which needs quick links and no faults by chance.
// Source: README, "What it promises".
#pragma once

#include <sim/faults/fault_log.hpp>
#include <sim/folder/users/edit_history.hpp>
#include <sim/folder/users/private_names.hpp>
#include <sim/members/census.hpp>

#include <functional>
#include <map>
#include <utility>

namespace lockstep::sim {

class timely_edits final : public checker {
public:
    timely_edits(duration limit, const edit_history& history, const census& members, const fault_log& faults,
                 std::function<bool(std::uint64_t content_key)> is_committed)
        : limit_(limit), history_(history), members_(members), faults_(faults), is_committed_(std::move(is_committed)) {
    }

    void after_event(world& w) override {
        const time_point due = w.now() - limit_;
        if (due < judged_until_ + check_every) return;
        for (const node_id id : members_.present()) member_since_.emplace(id, w.now());
        for (const auto& [key, c] : history_.contents()) {
            if (c.at < judged_until_ || c.at >= due || !is_covered(c)) continue;
            w.judged(checker_id::timely_edits);
            if (is_committed_(key)) continue;
            w.fail(exit_class::liveness, "an edit is not committed in time: " + c.path + " of " + node_name(c.node) +
                                             ", although a majority has no fault");
        }
        judged_until_ = due;
    }

private:
    static constexpr duration check_every = std::chrono::milliseconds(500);

    bool is_covered(const edit_history::closed_content& c) const {
        const auto is_well = [&](node_id id) {
            return members_.is_present(id) && member_since_.at(id) < c.at && !faults_.troubles(id, c.at);
        };
        if (c.given_up || c.moved_at != time_point{} || is_private(c.path)) return false;
        return is_well(c.node) && is_quorum_of(members_.committed(), is_well);
    }

    duration limit_;
    const edit_history& history_;
    const census& members_;
    const fault_log& faults_;
    std::function<bool(std::uint64_t)> is_committed_;
    std::map<node_id, time_point> member_since_;
    time_point judged_until_{-limit_};
};

}  // namespace lockstep::sim
