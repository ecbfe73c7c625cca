// The test for CI that docs/running_a_service.md shows.
#include <manual/bank.hpp>

#include <tests/manual/lone_node.hpp>

TEST_CASE("the recipe for CI passes on the directory of its own machine, and fails on that of another") {
    struct generous_bank : bank {
        answer apply(const command& c) { return {true, balances[c.account] += c.amount, ++receipts}; }
    };
    const auto passes = [](auto&& site) {
        site.apply({"alice", -5});
        site.node.reset();
        const program_test::arguments copy{(site.files.path / "node").string()};
        return program_test::process(site.files, copy, {}, LOCKSTEP_CHECK_RELEASE).wait().code == 0;
    };
    CHECK(passes(lone_node<bank>()));
    CHECK(!passes(lone_node<generous_bank>()));
}
