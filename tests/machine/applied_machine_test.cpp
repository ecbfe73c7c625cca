// How long committed entries wait for more, while no caller waits for them.
#include <lockstep/cluster/machine/applied_machine.hpp>

#include <lockstep/testing/manual_runtime.hpp>
#include <tests/catch.hpp>
#include <tests/member/idle_member.hpp>

using namespace lockstep;

namespace {

struct turn_counter : member_doubles::idle_member {
    turn_counter& life() { return *this; }
    turn_counter& log() { return *this; }
    void turn_soon() { ++turns; }
    int turns = 0;
};

}  // namespace

TEST_CASE("entries gather only after a recent batch, and up to a time and a number") {
    using machine_type = applied_machine<turn_counter, testing::manual_runtime>;
    testing::manual_runtime rt;
    rt.hold(machine_type::machine_lane);
    turn_counter member;
    machine_type machine(member, rt, {}, 1, {});
    machine.add({raft::entry{}});
    CHECK_FALSE(machine.gathers());
    CHECK_FALSE(machine.has_gathered());
    machine.flush();
    machine.add({raft::entry{}});
    CHECK(machine.gathers());

    SECTION("the time") {
        rt.advance(machine_type::gather_time_max);
        CHECK(member.turns == 1);
    }
    SECTION("the number") {
        for (std::size_t i = 1; i < machine_type::gathered_entries_max; ++i) machine.add({raft::entry{}});
    }
    CHECK_FALSE(machine.gathers());
    CHECK(machine.has_gathered());
    machine.flush();
    CHECK_FALSE(machine.has_gathered());
}
