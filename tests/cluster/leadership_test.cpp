// A program learns when its node leads, and when that ends.
#include <tests/cluster/leaders.hpp>

using namespace cluster_test;

TEST_CASE("async_lead completes on the leader alone, with its term") {
    nodes n(3);
    const term first = start_led_by_first(n);
    CHECK(first == n.status(1).term);
    auto second_leads = n[2].async_lead(use_future);
    auto first_ends = n[1].async_deposed(first, use_future);
    n.write(2, "line");
    CHECK(is_waiting(n[2], second_leads));
    CHECK(is_waiting(n[1], first_ends));
    get(n[2].async_deposed(first, use_future));

    get(n[1].async_transfer_leadership(node_id(2), use_future));
    get(std::move(first_ends));
    const term second = get(std::move(second_leads));
    CHECK(second > first);
    CHECK(second == n.status(2).term);
}

TEST_CASE("a node that leads again is still deposed from its earlier term") {
    nodes n(3);
    const term first = start_led_by_first(n);
    make_leader(n[2]);
    const term again = make_leader(n[1]);
    get(n[1].async_deposed(first, use_future));
    get(n[1].async_deposed(again + 1, use_future));
    CHECK(is_waiting(n[1], n[1].async_deposed(again, use_future)));
}

TEST_CASE("a leader that loses its majority is deposed") {
    nodes n(3);
    const term mine = start_led_by_first(n);
    auto deposed = n[1].async_deposed(mine, use_future);
    n.destroy(2);
    n.destroy(3);
    get(std::move(deposed));
    CHECK(is_waiting(n[1], n[1].async_lead(use_future)));
}

TEST_CASE("async_lead waits until the commands of earlier terms are applied") {
    nodes n(1);
    n.start(1);
    n.write(1, "wait");
    n.destroy(1);
    remove_outcomes(n.directory(1));
    apply_gate.close();
    auto leads = n.start(1).async_lead(use_future);
    get(n[1].async_wait_status([](const cluster_status& s) { return s.leader == s.id; }, use_future));
    apply_gate.await_visitors(1);
    CHECK(is_waiting(n[1], leads));
    apply_gate.open();
    CHECK(get(std::move(leads)) == n.status(1).log_end.term);
}

TEST_CASE("the waits for leadership can be cancelled, have a limit, and end with a stop") {
    nodes n(1);
    auto& node = n.start(1);
    const term mine = get(node.async_lead(use_future));
    CHECK(error_of_cancelled([&](auto token) { node.async_deposed(mine, token); }) == asio::error::operation_aborted);
    std::vector<std::future<void>> waits(1024);
    for (auto& wait : waits) wait = node.async_deposed(mine, use_future);
    CHECK(error_of(node.async_deposed(mine, use_future)) == errc::would_block);
    CHECK(get(node.async_lead(use_future)) == mine);
    get(node.async_stop(use_future));
    CHECK(error_of(std::move(waits.front())) == errc::halted);
    CHECK(error_of(std::move(waits.back())) == errc::halted);
    CHECK(error_of(node.async_lead(use_future)) == errc::halted);

    nodes pair(2);
    auto& alone = pair.start(1);
    CHECK(error_of_cancelled([&](auto token) { alone.async_lead(token); }) == asio::error::operation_aborted);
    auto leads = alone.async_lead(use_future);
    pair.destroy(1);
    CHECK(error_of(std::move(leads)) == errc::halted);
}

TEST_CASE("a deposed leader's command in its term ends with not_leader, and is never applied") {
    nodes n(3);
    const term first = start_led_by_first(n);
    CHECK(get(n[1].async_apply("in time", in_term(first), use_future)) == 1);
    const term second = make_leader(n[2]);
    CHECK(error_of(n[1].async_apply("deposed", in_term(first), use_future)) == errc::not_leader);
    CHECK(error_of(n[2].async_apply("too early", in_term(second + 1), use_future)) == errc::not_leader);
    const term again = make_leader(n[1]);
    CHECK(error_of(n[1].async_apply("leads again", within(60s), in_term(first), use_future)) == errc::not_leader);
    CHECK(get(n[1].async_apply("new term", within(60s), in_term(again), use_future)) == 2);

    n.destroy(3);
    n.start(led_by_first(n, 3));
    for (std::uint64_t id = 1; id <= 3; ++id) CHECK(lines_of(n[id]) == std::vector<std::string>{"in time", "new term"});
    CHECK(get(n[2].async_metrics(use_future)).commands_applied == 2);
}

TEST_CASE("of the commands that race with a change of leader, exactly the answered ones are applied") {
    nodes n(3);
    const term first = start_led_by_first(n);
    std::vector<std::string> answered;
    std::future<void> transfer;
    error_code error;
    while (!error) {
        if (answered.size() == 3) transfer = n[2].async_transfer_leadership(node_id(2), use_future);
        const std::string line = std::to_string(answered.size());
        error = error_of(n[1].async_apply(line, in_term(first), use_future));
        if (!error) answered.push_back(line);
    }
    CHECK(error == errc::not_leader);
    get(std::move(transfer));
    CHECK(lines_of(n[3]) == answered);
}
