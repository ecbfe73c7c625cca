// What a barrier waits for, and which failures it reports.
#include <tests/catch.hpp>

#include <lockstep/folder/mirror/barrier/barriers.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

using namespace lockstep;
using namespace std::chrono_literals;

namespace {

struct fake_host;
using fake_barriers = barriers<fake_host, fake_host, fake_host>;

struct fake_mirror {
    void flush(unique_function<void()> done, std::shared_ptr<const time_point> until, const covered_edits&) {
        flushes.push_back(std::move(done));
        ends.push_back(std::move(until));
    }
    left_out edits_left_out() const {
        left_out edits;
        for (const auto& path : unreadable) edits.add(path, barrier_failure::unreadable, "this node cannot read it");
        return edits;
    }
    void retry_writes() { ++retries; }

    int retries = 0;
    std::set<std::string> unreadable;
    bool secure_records(log_index) const { return has_durable_records; }

    bool has_durable_records = true;
    std::vector<unique_function<void()>> flushes;
    std::vector<std::shared_ptr<const time_point>> ends;  // deadlines of all requested flushes
};

/// The member, runtime and disk of node 1 of three, by default their leader. The test supplies the others' answers.
struct fake_host : fake_mirror {
    fake_barriers make_barriers() { return {*this, *this, *this, 200ms}; }

    time_point now() const { return at; }
    static void post(const unique_function<void()>& f) { f(); }

    static node_id id() { return node_id(1); }
    static void turn_soon() {}
    node_id leader() const { return leads; }
    bool is_leader() const { return leads == id(); }
    static std::set<node_id> data_peers() { return {node_id(2), node_id(3)}; }
    static member_kind kind() { return member_kind::data; }
    static std::set<node_id> peers_of(member_kind) { return {}; }
    static duration round_trip(node_id) { return {}; }
    std::set<node_id> reachable() const { return in_reach; }
    const fake_host& links() const { return *this; }
    const fake_host& members() const { return *this; }
    std::set<node_id> joining() const { return newcomers; }
    void send(node_id to, const envelope_body& m, channel) { sent.emplace_back(to, m); }
    void read_barrier(const unique_function<void(bool, log_index)>& done) { done(true, log_index(10 + ++confirmed)); }

    fake_mirror* mirror() const { return running; }
    static std::string undecided() { return "undecided"; }
    std::string waiting_for() const { return waits; }
    static bool has_top_edit() { return false; }
    log_index synced_index() const { return synced; }
    bool has_written(log_index index, const std::string& path) const {
        return synced >= index || (!unwritable.empty() && !folder::overlaps(unwritable, path));
    }
    std::string unwritable_at(log_index, const std::string&) const { return unwritable; }
    std::string finally_unwritable_at(log_index, const std::string&) const { return unwritable; }

    fake_mirror* running = this;
    node_id leads{1};
    std::set<node_id> in_reach{node_id(1), node_id(2), node_id(3)};
    std::set<node_id> newcomers;
    std::uint64_t confirmed = 0;
    log_index synced{100};
    std::string unwritable;
    std::string waits;
    std::vector<std::pair<node_id, envelope_body>> sent;
    time_point at = time_point(1h);
};

struct asked {
    explicit asked(barrier_scope scope = barrier_scope::reachable_nodes, node_id leader = node_id(1),
                   const std::string& path = {}) {
        host.leads = leader;
        id = barriers_.add(host.at + 30s, [this](barrier_result r) { results.push_back(std::move(r)); }, scope, {path});
        flushed();
    }
    void flushed() {
        for (auto& done : std::exchange(host.flushes, {})) done();
        barriers_.turn();
    }
    /// The id of the leader's latest query to the other nodes.
    std::uint64_t number() const {
        for (auto at = host.sent.rbegin(); at != host.sent.rend(); ++at)
            if (const auto* q = std::get_if<synced_query>(&at->second)) return q->id;
        return 0;
    }
    void report(std::uint64_t node, log_index synced, const std::string& unwritable = {}) {
        barriers_.handle(node_id(node), synced_report{number(), synced, unwritable});
        barriers_.turn();
    }

    void pass(duration time) {
        host.at += time;
        barriers_.turn();
    }

    std::uint64_t id = 0;
    fake_host host;
    fake_barriers barriers_ = host.make_barriers();
    std::vector<barrier_result> results;
};

constexpr log_index all{100};

}  // namespace

TEST_CASE("a barrier passes once every reachable node is in sync") {
    asked a;
    a.report(2, all);
    CHECK(a.results.empty());
    a.report(3, all);
    REQUIRE(a.results.size() == 1);
    CHECK(a.results[0].ok);
    CHECK(a.results[0].not_waited_for.empty());
}

TEST_CASE("a node answers a barrier only once its records are durable") {
    fake_host host;
    host.leads = node_id(2);
    host.synced = all;
    host.has_durable_records = false;
    fake_barriers own = host.make_barriers();
    own.handle(node_id(2), synced_query{1, all});
    own.turn();
    CHECK(host.sent.empty());
    host.has_durable_records = true;
    own.turn();
    CHECK(host.sent.size() == 1);
}

TEST_CASE("a barrier names the node that it did not wait for") {
    asked a;
    a.host.in_reach.erase(node_id(3));
    SECTION("when it passes") { a.report(2, all); }
    SECTION("when a path is unwritable") { a.report(2, log_index(1), "f: permission denied"); }
    REQUIRE(a.results.size() == 1);
    CHECK(a.results[0].not_waited_for == std::vector{node_id(3)});
}

TEST_CASE("a barrier for all members waits for an unreachable node") {
    asked a(barrier_scope::all_members);
    a.host.in_reach.erase(node_id(3));
    a.report(2, all);
    a.pass(5s);
    CHECK(a.results.empty());
    SECTION("until it is in sync") {
        a.host.in_reach.insert(node_id(3));
        a.report(2, all);
        a.report(3, all);
        REQUIRE(a.results.size() == 1);
        CHECK(a.results[0].ok);
    }
    SECTION("until the time is over") {
        a.pass(30s);
        REQUIRE(a.results.size() == 1);
        CHECK_FALSE(a.results[0].ok);
        CHECK(a.results[0].missing == "node 3 is unreachable or not in sync yet");
    }
}

TEST_CASE("a follower learns from the leader's answer which nodes are in sync") {
    fake_host host;
    host.in_reach.erase(node_id(3));
    fake_barriers leads = host.make_barriers();
    leads.handle(node_id(2), barrier_query{7, log_index(5)});
    leads.handle(node_id(2), synced_report{std::get<synced_query>(host.sent.at(0).second).id, all, {}});
    leads.turn();
    CHECK(std::get<barrier_answer>(host.sent.back().second) == barrier_answer{7, true, "1 2"});

    asked a(barrier_scope::reachable_nodes, node_id(2));
    a.barriers_.handle(node_id(2), barrier_answer{a.id, true, "1 2"});
    REQUIRE(a.results.size() == 1);
    CHECK(a.results[0].not_waited_for == std::vector{node_id(3)});
}

TEST_CASE("a barrier waits for its own node, even if the leader has not") {
    asked a(barrier_scope::reachable_nodes, node_id(2));
    a.barriers_.handle(node_id(2), barrier_answer{a.id, true, "2 3"});
    a.pass(5s);
    CHECK(a.results.empty());
    CHECK(std::holds_alternative<barrier_query>(a.host.sent.back().second));
    a.barriers_.handle(node_id(2), barrier_answer{a.id, true, "1 2 3"});
    REQUIRE(a.results.size() == 1);
    CHECK(a.results[0].ok);
}

TEST_CASE("a follower asks the nodes itself if the leader's answer does not list them") {
    const barrier_scope scope = GENERATE(barrier_scope::reachable_nodes, barrier_scope::all_members);
    asked a(scope, node_id(2));
    a.barriers_.handle(node_id(2), barrier_answer{a.id, true, ""});
    a.report(2, all);
    a.report(3, log_index(1), "f: permission denied");
    CHECK(a.results.empty());
    a.pass(fake_barriers::direct_answers_wait);
    if (scope == barrier_scope::all_members) {
        CHECK(a.results.empty());
        a.report(3, all);
    }
    REQUIRE(a.results.size() == 1);
    CHECK(a.results[0].ok);
    CHECK(a.results[0].not_waited_for.size() == (scope == barrier_scope::all_members ? 0u : 1u));
}

TEST_CASE("a barrier reports an unwritable path once the other nodes are in sync") {
    asked a;
    a.report(2, log_index(1), "d/f: permission denied");
    CHECK(a.results.empty());
    a.report(3, all);
    REQUIRE(a.results.size() == 1);
    CHECK_FALSE(a.results[0].ok);
    CHECK(a.results[0].why == barrier_failure::unwritable);
    CHECK(a.results[0].missing == "node 2 cannot write d/f: permission denied");
}

TEST_CASE("a barrier that times out says what its own node waits for") {
    asked a;
    a.host.waits = "a leader";
    a.host.at += 31s;
    a.barriers_.turn();
    REQUIRE(a.results.size() == 1);
    CHECK(a.results[0].missing == "this node waits for a leader");
}

TEST_CASE("a barrier that times out names the late nodes and the unwritable paths") {
    asked a;
    a.report(2, log_index(1), "d/f: permission denied");
    a.host.at += 31s;
    a.barriers_.turn();
    REQUIRE(a.results.size() == 1);
    CHECK(a.results[0].why == barrier_failure::late);
    CHECK(a.results[0].missing == "node 3 is not in sync yet; node 2 lacks d/f: permission denied");
}

TEST_CASE("a barrier reports an unreadable file once all other edits are replicated") {
    asked a;
    a.host.unreadable = {"secret"};
    a.barriers_.add(a.host.at + 30s, [&](barrier_result r) { a.results.push_back(std::move(r)); });
    a.flushed();
    for (std::uint64_t node : {2u, 3u}) a.report(node, all);
    // The first barrier began before the file was unreadable.
    REQUIRE(a.results.size() == 1);
    CHECK_FALSE(a.results[0].ok);
    CHECK(a.results[0].why == barrier_failure::unreadable);
    CHECK(a.results[0].missing.starts_with("secret: "));
}

TEST_CASE("a barrier waits for a file that becomes readable before the other edits are replicated") {
    fake_host host;
    host.unreadable = {"a", "b"};
    fake_barriers asks = host.make_barriers();
    std::vector<barrier_result> results;
    asks.add(host.at + 30s, [&](barrier_result r) { results.push_back(std::move(r)); });
    const auto flush = [&] {
        for (auto& done : std::exchange(host.flushes, {})) done();
        asks.turn();
    };
    const auto in_step = [&] {
        std::uint64_t number = 0;
        for (const auto& [to, m] : host.sent)
            if (const auto* q = std::get_if<synced_query>(&m)) number = q->id;
        for (std::uint64_t node : {2u, 3u}) asks.handle(node_id(node), synced_report{number, all, {}});
        asks.turn();
    };
    flush();
    host.unreadable = {"b", "later"};
    in_step();
    CHECK(results.empty());
    REQUIRE(host.flushes.size() == 1);
    flush();
    SECTION("only files that have been unreadable since the start are reported") {
        in_step();
        REQUIRE(results.size() == 1);
        CHECK(results[0].missing.starts_with("b: "));
        CHECK(results[0].missing.find("later") == std::string::npos);
    }
    SECTION("all of those files become readable") {
        host.unreadable = {"later"};
        in_step();
        flush();
        in_step();
        REQUIRE(results.size() == 1);
        CHECK(results[0].ok);
    }
}

TEST_CASE("a cancelled barrier sends no more queries, and its flush ends") {
    fake_host host;
    host.unreadable = {"a"};
    fake_barriers asks = host.make_barriers();
    std::vector<barrier_result> results;
    const auto keep = [&](barrier_result r) { results.push_back(std::move(r)); };
    const std::uint64_t first = asks.add(host.at + 1h, keep);
    const std::uint64_t second = asks.add(host.at + 1h, keep);
    CHECK(first != second);
    for (auto& done : std::exchange(host.flushes, {})) done();
    asks.turn();

    asks.give_up(first);
    REQUIRE(host.ends.size() == 2);
    CHECK(*host.ends[0] <= host.at);
    CHECK(*host.ends[1] == host.at + 1h);
    asks.give_up(second);
    asks.give_up(second);
    host.sent.clear();
    host.at += 2h;
    asks.turn();
    CHECK(host.sent.empty());
    CHECK(results.empty());
}

TEST_CASE("an unwritable path is recognised from the state in a leader's verdict, whatever its text") {
    fake_host host;
    host.leads = node_id(2);
    fake_barriers asks = host.make_barriers();
    std::vector<barrier_result> results;
    asks.add(host.at + 30s, [&](barrier_result r) { results.push_back(std::move(r)); });
    for (auto& done : std::exchange(host.flushes, {})) done();
    asks.turn();
    const auto id = std::get<barrier_query>(host.sent.at(0).second).id;
    asks.handle(node_id(2), barrier_verdict{id, barrier_state::unwritable, "words that may change"});
    host.at += fake_barriers::direct_answers_wait;
    asks.turn();
    REQUIRE(results.size() == 1);
    CHECK(results[0].why == barrier_failure::unwritable);
    CHECK(results[0].missing == "words that may change");
}

TEST_CASE("a leader names an unwritable path only once the other nodes are in sync") {
    fake_host host;
    fake_barriers leads = host.make_barriers();
    leads.handle(node_id(2), barrier_query{7, log_index(5)});
    leads.turn();
    std::uint64_t number = 0;
    for (const auto& [to, m] : host.sent)
        if (const auto* q = std::get_if<synced_query>(&m)) number = q->id;
    const auto answer = [&] { return std::get<barrier_answer>(host.sent.back().second); };
    leads.handle(node_id(3), synced_report{number, log_index(1), "f: permission denied"});
    leads.turn();
    CHECK(answer().missing.find("cannot write") == std::string::npos);
    leads.handle(node_id(2), synced_report{number, all, {}});
    leads.turn();
    CHECK(answer() == barrier_answer{7, false, "node 3 cannot write f: permission denied"});
    const auto& verdict = host.sent.at(host.sent.size() - 2);
    CHECK(verdict == std::pair(node_id(2), envelope_body(barrier_verdict{7, barrier_state::unwritable,
                                                                         "node 3 cannot write f: permission denied"})));
}

TEST_CASE("a node that is asked for its progress answers at once, with what it waits for") {
    fake_host host;
    host.synced = log_index(3);
    host.waits = "its directory, which is gone";
    fake_barriers answers = host.make_barriers();
    answers.handle(node_id(2), progress_query{});
    REQUIRE(host.sent.size() == 1);
    CHECK(host.sent[0] == std::pair(node_id(2), envelope_body(to_wire(progress_report{log_index(3), host.waits}))));
}

TEST_CASE("a node tries an unwritable path once more before it names the path to a barrier") {
    fake_host host;
    host.synced = log_index(1);
    host.unwritable = "f: permission denied";
    fake_barriers answers = host.make_barriers();
    answers.handle(node_id(2), synced_query{7, all});
    CHECK(host.sent.empty());
    host.at += 200ms;
    answers.handle(node_id(2), synced_query{7, all});
    CHECK(host.retries == 1);
    REQUIRE(host.sent.size() == 1);
    CHECK(std::get<synced_report>(host.sent[0].second).unwritable == host.unwritable);
}

TEST_CASE("a node that is behind forgets the queries that the leader no longer repeats") {
    fake_host host;
    host.leads = node_id(2);
    host.synced = log_index(1);
    fake_barriers follower = host.make_barriers();
    for (std::uint64_t number = 1; number <= 100; ++number) follower.handle(host.leads, synced_query{number, all});
    host.at += 1min;
    follower.handle(host.leads, synced_query{100, all});
    host.synced = all;
    follower.turn();
    REQUIRE(host.sent.size() == 1);
    CHECK(std::get<synced_report>(host.sent[0].second).id == 100);
}

TEST_CASE("a barrier names a newcomer without waiting for its first copy") {
    asked a;
    a.host.newcomers = {node_id(3)};
    a.report(2, all);
    REQUIRE(a.results.size() == 1);
    CHECK(a.results[0].ok);
    CHECK(a.results[0].not_waited_for == std::vector{node_id(3)});
}

TEST_CASE("a newcomer's own barrier waits for its first copy") {
    barrier_desk desk;
    const std::set both{node_id(1), node_id(3)};
    desk.report(node_id(1), desk.ask(node_id(3), 7, all, {}), all, {});
    CHECK(desk.verdicts(both, {}, {node_id(3)}).at(0).what == barrier_state::waits);
}

TEST_CASE("a leader says that a barrier waits once for each request, and when the reason changes") {
    fake_host host;
    fake_barriers leads = host.make_barriers();
    const auto answers_after_turns = [&] {
        for (int turn = 0; turn < 3; ++turn) leads.turn();
        return std::ranges::count_if(host.sent,
                                     [](const auto& m) { return std::holds_alternative<barrier_answer>(m.second); });
    };
    leads.handle(node_id(2), barrier_query{7, log_index(5)});
    const std::uint64_t number = std::get<synced_query>(host.sent.at(0).second).id;
    CHECK(answers_after_turns() == 1);
    leads.handle(node_id(3), synced_report{number, all, {}});
    CHECK(answers_after_turns() == 2);
    leads.handle(node_id(2), barrier_query{7, log_index(5)});
    CHECK(answers_after_turns() == 3);
}

TEST_CASE("a node that stays without a leader says so when it is asked for its progress") {
    fake_host host;
    fake_barriers answers = host.make_barriers();
    const auto waits_after = [&](duration time) {
        host.at += time;
        answers.turn();
        answers.handle(node_id(2), progress_query{});
        return std::get<synced_report>(host.sent.back().second).unwritable;
    };
    host.leads = no_node;
    CHECK(waits_after(1h).empty());
    CHECK(waits_after(fake_barriers::leaderless_max / 2).empty());
    CHECK(waits_after(fake_barriers::leaderless_max / 2) == "a leader");
    host.leads = node_id(3);
    CHECK(waits_after(1ms).empty());
}

TEST_CASE("a barrier with a path fails only for unreadable paths at, above or below it") {
    const auto passes_beside = [](const std::string& unreadable) {
        fake_host host;
        host.in_reach = {node_id(1)};
        host.unreadable = {unreadable};
        fake_barriers own = host.make_barriers();
        std::optional<bool> ok;
        own.add(host.at + 30s, [&](const barrier_result& r) { ok = r.ok; }, barrier_scope::reachable_nodes,
                {"site/logs"});
        host.flushes.at(0)();
        own.turn();
        return ok.value();
    };
    for (const char* path : {"spool", "site/log", "site/logs2"}) CHECK(passes_beside(path));
    for (const char* path : {"", "site", "site/logs", "site/logs/today"}) CHECK_FALSE(passes_beside(path));
}

TEST_CASE("a follower answers for the path that the leader has sent ahead of its query") {
    asked a(barrier_scope::reachable_nodes, node_id(1), "site");
    a.report(3, all);  // an answer for the whole directory covers the path
    fake_host host;
    host.leads = node_id(2);
    host.synced = log_index(1);
    host.unwritable = "spool/queue";
    fake_barriers follower = host.make_barriers();
    const auto deliver = [](fake_barriers& to, const synced_report& wire) {
        from_wire(wire, [&](const auto& m) {
            if constexpr (requires { to.handle(node_id(2), m); }) to.handle(node_id(2), m);
        });
    };
    const auto& note = std::get<synced_report>(a.host.sent.at(0).second);
    const auto& query = std::get<synced_query>(a.host.sent.at(1).second);

    follower.handle(node_id(2), query);
    CHECK(host.sent.empty());
    deliver(follower, note);
    follower.handle(node_id(2), query);
    deliver(a.barriers_, std::get<synced_report>(host.sent.at(0).second));
    a.barriers_.turn();
    REQUIRE(a.results.size() == 1);
    CHECK(a.results[0].ok);
}

TEST_CASE("the arrival of a path counts for no barrier with another path, with none, or with a later index") {
    const auto passes = [](const std::string& path, log_index index) {
        asked a(barrier_scope::reachable_nodes, node_id(1), path);
        a.report(3, all);
        a.barriers_.handle(node_id(2), path_arrival{index, "site"});
        a.barriers_.turn();
        return !a.results.empty();
    };
    CHECK(passes("site", all));
    CHECK_FALSE(passes("site", log_index(1)));
    CHECK_FALSE(passes("spool", all));
    CHECK_FALSE(passes("", all));
}
