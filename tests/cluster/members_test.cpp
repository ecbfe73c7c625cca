// Members come and go by calls, and one directory can found a new cluster.
#include <tests/cluster/nodes.hpp>

#include <filesystem>

using namespace cluster_test;

namespace {

/// Such as "1+2+4-": each member, and whether it votes.
std::string roles(const cluster_status& status) {
    std::string text;
    for (const member_info& m : status.members) text += std::to_string(m.id.value) + (m.votes ? "+" : "-");
    return text;
}

}  // namespace

TEST_CASE("a dead member is replaced from a snapshot, with the sessions of clients") {
    nodes n(3);
    n.start_all();
    const client_id client = get(n[3].async_open_session(use_future));
    CHECK(get(n[3].async_apply_once({client, 1}, "once", use_future)) == 1);
    n.destroy(3);
    n.write(1, "later");
    for (const std::uint64_t id : {1U, 2U}) leave_behind(n[id], node_id(3));

    n.start(4);
    get(n[2].async_replace_member(node_id(3), {node_id(4), n.address(4)}, use_future));
    CHECK(roles(n.status(2)) == "1+2+4+");
    get(n[1].async_replace_member(node_id(3), {node_id(4), n.address(4)}, use_future));
    n.destroy(1);
    CHECK(get(n[4].async_apply_once({client, 1}, "once", use_future)) == 1);
    CHECK(lines_of(n[4]) == std::vector<std::string>{"once", "later"});
    CHECK(n.status(4).installs > 0);
    CHECK(error_of(n.start(3).async_stopped(use_future)) == errc::removed);
}

TEST_CASE("a member is demoted and promoted, and a change that cannot work is refused with a reason") {
    nodes n(2);
    n.start_all();
    get(n[1].async_demote(node_id(2), use_future));
    CHECK(roles(n.status(1)) == "1+2-");
    CHECK(n.write(2, "from a learner") == 1);
    CHECK(error_of(n[2].async_remove_member(node_id(1), use_future)) == errc::refused);
    CHECK(n.reported("node 1 is the last voter"));
    CHECK(error_of(n[1].async_promote(node_id(7), use_future)) == errc::refused);
    CHECK(error_of(n[1].async_invite(use_future)) == errc::refused);
    get(n[2].async_promote(node_id(2), use_future));
    CHECK(roles(n.status(2)) == "1+2+");
}

TEST_CASE("a leader hands over when it is asked to, and when it is stopped") {
    nodes n(3);
    for (std::uint64_t id = 1; id <= 3; ++id) {
        auto options = n.options(id);
        options.raft.election_timeout_min = options.raft.election_timeout_max = id == 1 ? 5s : 1h;
        n.start(options);
    }
    for (std::uint64_t id = 1; id <= 3; ++id) n.write(id, "line");
    REQUIRE(n.status(1).leader == node_id(1));
    CHECK(error_of(n[1].async_transfer_leadership(node_id(7), use_future)) == errc::refused);
    get(n[3].async_transfer_leadership(node_id(3), use_future));
    REQUIRE(n.status(3).leader == node_id(3));
    for (std::uint64_t id = 1; id <= 3; ++id) n.write(id, "line");
    get(n[1].async_transfer_leadership(node_id(1), use_future));
    REQUIRE(n.status(1).leader == node_id(1));
    get(n[1].async_stop(use_future));
    CHECK(n.write(2, "line") == 7);
}

TEST_CASE("the backup of one node founds a new cluster, which grows again") {
    nodes n(3);
    n.start_all();
    n.write(2, "in the snapshot");
    if (GENERATE(false, true)) get(n[2].async_snapshot(use_future));
    n.write(2, "in the log");
    for (const std::uint64_t id : {1U, 2U, 3U}) n.destroy(id);
    auto options = n.options(2);
    options.directory = n.directory(20);
    options.found_anew = "from the backup";
    std::filesystem::copy(n.directory(2), options.directory, std::filesystem::copy_options::recursive);

    n.start(options);
    CHECK(n.write(2, "new") == 3);
    CHECK(roles(n.status(2)) == "2+");
    auto newcomer = n.options(4);
    newcomer.founders = {{node_id(2), n.address(2)}};
    n.start(newcomer);
    get(n[2].async_add_member({node_id(4), n.address(4)}, use_future));
    n.destroy(2);
    n.start(options);
    CHECK(n.write(4, "newer") == 4);
}

TEST_CASE("the third member votes when its addition completes") {
    nodes n(1);
    const auto start = [&](std::uint64_t id) {
        auto options = n.options(id);
        options.raft.election_timeout_max = 1h;  // a learner that is silent for longer would not be counted on
        n.start(options);
    };
    start(1);
    for (const std::uint64_t id : {2U, 3U}) {
        start(id);
        get(n[1].async_add_member({node_id(id), n.address(id)}, use_future));
        CHECK(roles(n.status(1)) == (id == 2 ? "1+2-" : "1+2+3+"));
    }
}

TEST_CASE("a node that restarts without a majority shows how far its log reaches") {
    nodes n(2);
    n.start_all();
    n.write(1, "line");
    const cluster_status before = n.status(1);
    n.destroy(2);
    n.destroy(1);
    n.start(1);
    CHECK(n.status(1).log_end.index >= before.applied);
    CHECK(n.status(1).log_end.term > term{});
}

TEST_CASE("members find each other at their given addresses, or else at the stored ones") {
    nodes n(3);
    n.start_all();
    n.write(1, "line");
    using places = std::vector<std::uint64_t>;
    const auto list = GENERATE(&cluster_options::founders, &cluster_options::addresses);
    const auto restart = [&](const places& real, const places& given) {
        for (std::uint64_t id = 1; id <= 3; ++id) n.destroy(id);
        for (std::uint64_t id = 1; id <= 3; ++id) {
            auto options = n.options(id);
            options.listen = n.address(real[id - 1]);
            options.*list = options.founders;
            for (peer_address& peer : options.*list) peer.address = n.address(given[peer.node.value - 1]);
            n.start(options);
        }
        for (std::uint64_t id = 1; id <= 3; ++id) CHECK(lines_of(n[id]).size() == 1);
        const auto shows_it = [at = n.address(real[1])](const cluster_status& s) { return s.members[1].address == at; };
        for (const std::uint64_t id : {1U, 2U}) get(n[id].async_wait_status(shows_it, use_future));
    };
    restart({4, 5, 6}, {4, 5, 6});
    restart({2, 3, 1}, {2, 3, 1});
    restart({1, 2, 3}, {4, 5, 6});
}

TEST_CASE("a stop waits for a command under way, unless the majority is gone") {
    nodes n(2);
    for (const std::uint64_t id : {1U, 2U}) {
        auto options = n.options(id);
        options.timeout = options.stop_timeout = duration::max();
        n.start(options);
    }
    const std::uint64_t id = GENERATE(1U, 2U);
    n.write(id, "first");
    SECTION("with a majority") {
        apply_gate.close();
        auto call = n[id].async_apply("wait", use_future);
        apply_gate.await_visitors(1);
        auto stop = n[id].async_stop(use_future);
        auto late = n[id].async_apply("late", use_future);
        CHECK(call.wait_for(200ms) == std::future_status::timeout);
        apply_gate.open();
        CHECK(get(std::move(call)) == 2);
        CHECK(error_of(std::move(late)) == errc::halted);
        get(std::move(stop));
    }
    SECTION("without one") {
        n.destroy(3 - id);
        auto call = n[id].async_apply("alone", use_future);
        CHECK(call.wait_for(20ms) == std::future_status::timeout);
        get(n[id].async_stop(use_future));
        CHECK(error_of(std::move(call)).failed());
    }
}
