// A single core whose members can change, and the configurations that its tests share.
#pragma once

#include <tests/raft/bench.hpp>
#include <tests/raft/configurations.hpp>

#include <set>
#include <utility>
#include <vector>

namespace lockstep::raft::test {

inline constexpr node_id fourth_node(4), fifth_node(5);
inline const disk_id new_disk = disk_id::from(99, 2);

/// Node 1, whose log of term 1 has an empty entry and then the configurations `later`, from index 2 on.
inline initial_state state_of(const configuration& founding, const std::vector<configuration>& later = {}) {
    initial_state s;
    s.self = self;
    s.disk = first_disk(self);
    s.configuration = configuration_at{{}, founding};
    s.hard = {term(1), no_node};
    s.runs = {{log_index(1), term(1)}};
    s.last_index = log_index(1);
    for (const configuration& c : later) s.later_configurations.push_back({++s.last_index, c});
    return s;
}

/// A core to which the nodes 2 to 5 have connected with their first disks.
struct member_bench : bench {
    explicit member_bench(initial_state s, options o = {}) : bench(std::move(s), o) {
        for (node_id id = second_node; id <= fifth_node; ++id) connect(id, first_disk(id));
    }

    void connect(node_id peer, disk_id disk) { step(input::peer_standing{.peer = peer, .disk = disk}); }
    void change(const configuration& next) {
        step(input::change_configuration{next});
        finish_writes();
    }
    void grant(ids voters, bool pre) {
        const std::uint64_t t = raft.current_term().value + (pre ? 1 : 0);
        for (const std::uint64_t id : voters) from(node_id(id), t, vote_reply{pre, true});
        finish_writes();
    }
    void elect(ids voters) {
        time_out();
        grant(voters, /*pre=*/true);
        grant(voters, /*pre=*/false);
        REQUIRE(raft.state_role() == role::leader);
    }
    /// The peers acknowledge the log as it is now.
    void replicate(ids peers) {
        const append_reply reply{.index = raft.last_index()};
        for (const std::uint64_t id : peers) from(node_id(id), raft.current_term().value, reply);
        finish_writes();
    }
    void settle(ids voters) {
        elect(voters);
        replicate(voters);
        REQUIRE(raft.may_change_configuration());
        sent.clear();
    }
    template <class Body>
    std::set<node_id> receivers() {
        std::set<node_id> all;
        for (const auto& one : take<Body>()) all.insert(one.first.to);
        return all;
    }
    const configuration& members() const { return raft.configuration().value; }
};

inline const configuration three = configuration_of(3, {1, 2, 3});
inline const configuration three_and_learners = configuration_of(5, {1, 2, 3});
inline const configuration moving = configuration_of(5, {1, 4, 5}, {1, 2, 3});
inline const configuration moved = configuration_of(5, {1, 4, 5});

}  // namespace lockstep::raft::test
