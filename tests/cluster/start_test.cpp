// What a cluster accepts as its options and its directory.
#include <tests/cluster/nodes.hpp>
#include <tests/skip.hpp>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <functional>

using namespace cluster_test;

TEST_CASE("a wrong option fails the start with its name, and creates nothing") {
    using change = std::function<void(cluster_options&)>;
    const std::vector<std::pair<std::string, change>> cases{
        {"id", [](auto& o) { o.id = no_node; }},
        {"directory", [](auto& o) { o.directory.clear(); }},
        {"listen", [](auto& o) { o.listen = "nowhere"; }},
        {"listen", [](auto& o) { o.listen.clear(); }},
        {"founders", [](auto& o) { o.founders.push_back(o.founders[1]); }},
        {"founders", [](auto& o) { o.founders[1].node = no_node; }},
        {"founders", [](auto& o) { o.founders[1].address = "nowhere"; }},
        {"founders", [](auto& o) { o.founders[1].address = o.founders[2].address; }},
        {"founders", [](auto& o) { o.founders.resize(11); }},
        {"addresses", [](auto& o) { o.addresses.push_back({node_id(2), "nowhere"}); }},
        {"founding_wait", [](auto& o) { o.founding_wait = -1s; }},
        {"stop_timeout", [](auto& o) { o.stop_timeout = -1s; }},
        {"timeout", [](auto& o) { o.timeout = {}; }},
        {"log_bytes_max", [](auto& o) { o.log_bytes_max = 0; }},
        {"sessions_max", [](auto& o) { o.sessions_max = 0; }},
        {"command_bytes_max", [](auto& o) { o.command_bytes_max = 1 << 30; }},
        {"proposals_max", [](auto& o) { o.proposals_max = 0; }},
        {"reads_max", [](auto& o) { o.reads_max = 0; }},
        {"raft.election_timeout_min", [](auto& o) { o.raft.heartbeat_interval = 10s; }},
        {"raft.lease_drift_ppm", [](auto& o) { o.raft.lease_drift_ppm = 1'000'000; }},
        {"join", [](auto& o) { o.join = "an invitation"; }},
        {"certificates",
         [](auto& o) { o.certificates.authority = o.certificates.certificate = o.certificates.key = "a"; }},
    };
    nodes n(3);
    for (const auto& [name, spoil] : cases) {
        auto options = n.options(1);
        spoil(options);
        const auto node = n.make(options);
        INFO(name);
        CHECK(error_of(node->async_start(use_future)) == errc::invalid_argument);
        CHECK_THAT(node->failure(), Catch::Matchers::StartsWith(name + ": "));
        CHECK(error_of(node->async_stopped(use_future)) == errc::invalid_argument);
        CHECK(!std::filesystem::exists(n.directory(1)));
    }
}

TEST_CASE("a port or a directory that is in use fails the start, and is free after a stop") {
    nodes n(1);
    n.start(1);
    const auto refusal = [&](const cluster_options& o) {
        const auto node = n.make(o);
        const error_code error = error_of(node->async_start(use_future));
        return std::pair(error, node->failure().substr(0, node->failure().find(':')));
    };
    auto options = n.options(1);
    CHECK(refusal(options) == std::pair<error_code, std::string>(errc::busy, "directory"));
    options.directory = n.directory(2);
    CHECK(refusal(options) == std::pair<error_code, std::string>(errc::address_in_use, "listen"));
    options.directory = n.directory(1) + "/identity/below";
    CHECK(refusal(options) == std::pair<error_code, std::string>(errc::not_a_directory, "directory"));
    get(n[1].async_stop(use_future));
    CHECK(n.started(n.options(1)));
}

TEST_CASE("root's node runs on a volume of another user") {
    nodes n(1);
    std::filesystem::create_directories(n.directory(1));
    if (::chown(n.directory(1).c_str(), 65534, 65534) != 0) return report_skip("it needs root");
    n.start(1);
    CHECK(n.write(1, "line") == 1);
}

TEST_CASE("a node that runs alone needs neither a port nor founders") {
    nodes n(1);
    const cluster_options options{.id = node_id(1), .directory = n.directory(1)};
    n.start(options);
    CHECK(n.write(1, "line") == 1);
    n.destroy(1);
    CHECK(lines_of(n.start(options)).size() == 1);
}

TEST_CASE("the threads of a node block the program's signals, and the caller's thread does not") {
    const auto blocks = [](int number) {
        sigset_t mask;
        ::pthread_sigmask(SIG_BLOCK, nullptr, &mask);
        return sigismember(&mask, number) == 1;
    };
    const auto is_shielded = [&](const auto&) { return blocks(SIGTERM) && blocks(SIGRTMIN) && !blocks(SIGSEGV); };
    nodes n(1);
    auto& node = n.start(1);
    CHECK(!blocks(SIGTERM));
    CHECK(get(node.async_read_local(is_shielded, use_future)));
    bool on_loop = false;
    const auto look = [&](const cluster_status& s) {
        on_loop = is_shielded(s);
        return true;
    };
    get(node.async_wait_status(look, use_future));
    CHECK(on_loop);
}

TEST_CASE("without may_found, only a founder with an empty directory is refused") {
    nodes n(GENERATE(1U, 2U));
    const auto start = [&](std::uint64_t id, bool may_found) {
        auto options = n.options(id);
        options.may_found = may_found;
        return error_of(n.make(options)->async_start(use_future));
    };
    CHECK(start(1, false) == errc::wrong_cluster);
    CHECK(!std::filesystem::exists(n.directory(1)));
    CHECK(!start(1, true));
    CHECK(!start(1, false));
    CHECK(!start(3, false));
}

TEST_CASE("a sole founder that has lost its directory does not start while a member dials it") {
    nodes n(1);
    auto options = n.options(1);
    options.founding_wait = 100ms;
    n.start(2);
    get(n.start(options).async_add_member({node_id(2), n.address(2)}, use_future));
    n.destroy(1);
    std::filesystem::remove_all(n.directory(1));
    options.founding_wait = cluster_options().founding_wait;
    CHECK(error_of(n.make(options)->async_start(use_future)) == errc::wrong_cluster);
    CHECK(!std::filesystem::exists(n.directory(1)));
}

TEST_CASE("founders that have all lost their directories found no cluster while a later member dials them") {
    nodes n(2);
    n.start_all();
    n.start(3);
    get(n[1].async_add_member({node_id(3), n.address(3)}, use_future));
    lines_of(n[3]);
    for (const std::uint64_t id : {1U, 2U, 3U}) n.destroy(id);
    for (const std::uint64_t id : {1U, 2U}) {
        std::filesystem::remove_all(n.directory(id));
        auto options = n.options(id);
        options.founding_wait = 1h;
        n.start(options);
    }
    CHECK(error_of(n[1].async_apply("to an empty cluster", within(1500ms), use_future)));
    n.start(3);
    get(n[1].async_wait_status([](const cluster_status& s) { return s.members.size() == 3; }, use_future));
}

TEST_CASE("a node that restarts without a majority shows what it had applied, and catches up later") {
    nodes n(2);
    n.start_all();
    n.write(1, "first");
    if (GENERATE(false, true)) get(n[1].async_snapshot(use_future));
    n.write(1, "second");
    for (const std::uint64_t id : {1U, 2U}) n.destroy(id);
    const bool is_damaged = GENERATE(false, true);
    if (is_damaged) std::ofstream(n.directory(1) + "/applied") << std::string(100, 'x');
    const bool has_outcomes = GENERATE(false, true);
    if (!has_outcomes) remove_outcomes(n.directory(1));

    const auto has_both = [](const diary<>& d) { return d.lines.size() == 2; };
    CHECK(get(n.start(1).async_read_local(has_both, use_future)) == (has_outcomes || !is_damaged));
    CHECK(!n.status(1).caught_up);
    n.start(2);
    get(n[1].async_wait_status([](const cluster_status& s) { return s.caught_up; }, use_future));
    CHECK(get(n[1].async_read_local(has_both, use_future)));
}

TEST_CASE("a running node notes its applied entry, so a kill does not take its local reads far back") {
    nodes n(2);
    n.start_all();
    n.write(1, "line");
    n.destroy(2);
    const log_index applied = n.status(1).applied;
    const std::string note = n.directory(1) + "/applied";
    const auto is_noted = [&](const cluster_status&) {
        constexpr int index_offset = 24;
        return std::cmp_greater_equal(std::ifstream(note).seekg(index_offset).get(), applied.value);
    };
    get(n[1].async_wait_status(is_noted, use_future));
}

TEST_CASE("a founder that has only its key left counts as empty") {
    nodes n(1);
    cluster_options o = n.options(1);
    o.may_found = false;
    std::filesystem::create_directories(o.directory);
    std::ofstream(o.directory + "/key") << "kept";
    CHECK(error_of(n.make(o)->async_start(use_future)) == errc::wrong_cluster);
}
