// A group that fails, hangs or ends harms no other. All groups end with their host.
#include <tests/groups/hosts.hpp>

#include <filesystem>

using namespace groups_test;

TEST_CASE("a machine that throws stops only its group", "[groups]") {
    hosts net(1);
    net.start_hosts();
    net.found(2);
    CHECK(error_of(net.at(1, 1).async_apply("throw", use_future)));
    CHECK(error_of(net.at(1, 1).async_stopped(use_future)) == errc::machine_failed);
    CHECK(net.reports_soon("group 1: " + net.at(1, 1).failure()));
    CHECK(add_line(net.at(1, 2), "well") == 1);
}

TEST_CASE("a stuck machine holds one thread, also while its group stops", "[groups]") {
    hosts net(1);
    group_host_options two_threads = net.host_options(1);
    two_threads.machine_threads = 2;
    net.start_host(two_threads);
    cluster_options impatient = net.options(1);
    impatient.stop_timeout = {};
    apply_gate.close();
    auto first = net.start(1, 1, impatient).async_apply("wait", use_future);
    apply_gate.await_visitors(1);
    auto stopped = net.at(1, 1).async_stop(use_future);
    CHECK(add_line(net.start(1, 2), "passes") == 1);

    auto second = net.at(1, 2).async_apply("wait", use_future);
    CHECK(net.reports_soon("hold all machine_threads: 1 2"));
    CHECK(stopped.wait_for(0s) == std::future_status::timeout);
    apply_gate.open();
    get(std::move(stopped));
    CHECK(error_of(std::move(first)) == errc::outcome_unknown);
    CHECK(get(std::move(second)) == 2);
}

TEST_CASE("a failed log ends the host and all its groups", "[groups]") {
    hosts net(1);
    net.start_hosts();
    net.found(2);
    std::filesystem::remove_all(net.directory(1) + "/log");
    CHECK(error_of(net.at(1, 1).async_apply("unsafe", use_future)));
    CHECK(error_of(net.host(1).async_stopped(use_future)) == errc::not_found);
    CHECK(error_of(net.at(1, 2).async_stopped(use_future)) == errc::not_found);
    CHECK(net.at(1, 2).failure() == "the host has stopped: " + net.host(1).failure());
}

TEST_CASE("every call completes if a host ends while groups start and stop", "[groups]") {
    const bool is_destroyed = GENERATE(false, true);
    hosts net(1);
    for (std::size_t awaited = 0; awaited < 24; awaited += 5) {
        net.start_host(1);
        const auto unstarted = net.make(1, 99);
        std::vector<std::unique_ptr<group>> members;
        std::vector<std::future<void>> starts, others;
        for (std::uint64_t id = 1; id <= 24; ++id) {
            group& member = *members.emplace_back(net.make(1, id));
            starts.push_back(member.async_start(use_future));
            others.push_back(member.async_read([](const diary<>&) {}, use_future));
        }
        starts[awaited].wait();
        others.push_back(members[awaited]->async_stop(use_future));
        const std::jthread destroyer([first = std::move(members.front())]() mutable { first.reset(); });
        if (!is_destroyed) get(net.host(1).async_stop(use_future));
        net.destroy_host(1);

        std::ranges::move(starts, std::back_inserter(others));
        for (auto& pending : others)
            if (const error_code error = error_of(std::move(pending))) CHECK(error == errc::halted);
        CHECK(error_of(unstarted->async_start(use_future)) == errc::halted);
    }
}

TEST_CASE("a group may be destroyed on the thread of its host", "[groups]") {
    hosts net(1);
    net.start_hosts();
    std::unique_ptr<group> doomed = started(net.make(1, 2));
    auto ended = doomed->async_stopped(use_future);
    const auto destroy = [&](const cluster_status&) {
        doomed.reset();
        return true;
    };
    get(net.start(1, 1).async_wait_status(destroy, use_future));
    CHECK(!error_of(std::move(ended)));
}

TEST_CASE("a group may be destroyed by its own read", "[groups]") {
    hosts net(1);
    net.start_hosts();
    std::unique_ptr<group> doomed = started(net.make(1, 1));
    auto ended = doomed->async_stopped(use_future);
    apply_gate.close();
    const auto destroy = [&](const diary<>&) {
        apply_gate.pass();
        doomed.reset();
    };
    doomed->async_read(destroy, [](error_code) {});
    apply_gate.open();
    CHECK(!error_of(std::move(ended)));
}

TEST_CASE("a group stops while its snapshot waits for a thread", "[groups]") {
    hosts net(1);
    group_host_options one_thread = net.host_options(1);
    one_thread.snapshot_threads = 1;
    net.start_host(one_thread);
    net.found(2);
    for (const std::uint64_t id : {1U, 2U}) add_line(net.at(1, id), "saved");
    save_gate.close();
    auto slow = net.at(1, 1).async_snapshot(use_future);
    save_gate.await_visitors(1);
    auto waiting = net.at(1, 2).async_snapshot(use_future);
    CHECK(waiting.wait_for(500ms) == std::future_status::timeout);
    get(net.at(1, 2).async_stop(use_future));
    CHECK(error_of(std::move(waiting)) == errc::halted);
    save_gate.open();
    get(std::move(slow));
}
