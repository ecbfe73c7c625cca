// Checks that members change one step at a time, so that any two quorums that may be in use overlap. A leader writes a
// configuration only after it has committed the previous one and an entry of its own term. Voters change only through
// a joint configuration. An id is given out once, and a member keeps its key and, while it votes, its disk.
// Source: Ongaro 4.1, 4.3; docs/internals/traps.md 25 (camunda #60086), 31.
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/raft_record.hpp>

#include <algorithm>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sim {

class one_change final : public onlooker {
public:
    one_change(world& w, const raft_record& record) : onlooker(w), record_(record) {}

    void persisted(const seen_write& w) override {
        for (const auto& [index, next] : w.what.configurations) {
            const lockstep::term t = *w.log.term_at(index);
            const auto term_before = w.log.term_at(index - 1);
            if (!seen_.insert({t, index}).second || !term_before) continue;
            const raft::configuration_at& before = record_.configurations().at({index - 1, *term_before});
            world_.judged(checker_id::one_change);
            std::string why;
            if (*term_before != t || record_.committed().term < t) why = "before its leader has committed an entry";
            else if (record_.committed().index < before.index) why = "before the previous one is committed";
            else why = wrong_step(before.value, next);
            if (!why.empty()) wrong(w.node, "holds a configuration" + in_term(t) + " " + why + ",", index);
        }
    }

private:
    /// The founders' disk ids are not known, and match any.
    static bool is_same(const raft::voter_set& before, const raft::voter_set& now) {
        return std::ranges::equal(before, now, [](const auto& a, const auto& b) {
            return a.first == b.first && (a.second.empty() || a.second == b.second);
        });
    }

    static std::string wrong_step(const raft::configuration& before, const raft::configuration& next) {
        const bool enters_joint = !before.is_joint() && next.is_joint();
        if (!is_same(before.voters, enters_joint ? next.outgoing : next.voters))
            return "that changes the voters without a joint step";
        if (before.is_joint() && next.is_joint() && !is_same(before.outgoing, next.outgoing))
            return "that changes the outgoing voters";
        for (const auto& [id, disk] : next.voters)
            if (next.outgoing.contains(id) && next.outgoing.at(id) != disk) return "that gives a voter two disks";
        if (next.highest < before.highest) return "that lowers the highest id";
        if (before.keyed && !next.keyed) return "that gives up the keys";
        for (const auto& [id, member] : next.members) {
            if (before.has_removed(id) || id > next.highest) return "that lists an id which is used up or too high";
            const auto old = before.members.find(id);
            if (old != before.members.end() && !old->second.key.empty() && old->second.key != member.key)
                return "that changes the key of a member";
        }
        return {};
    }

    const raft_record& record_;
    std::set<std::pair<lockstep::term, log_index>> seen_;
};

}  // namespace lockstep::sim
