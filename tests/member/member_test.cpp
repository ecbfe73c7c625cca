// A member by itself: what it reports to the node that is built on it, and what makes it stop.
#include <lockstep/cluster/member/member.hpp>
#include <lockstep/os/posix_file_system.hpp>
#include <lockstep/storage/memory_log.hpp>
#include <lockstep/testing/loopback_streams.hpp>
#include <lockstep/testing/manual_runtime.hpp>
#include <lockstep/transport/stream_transport.hpp>

#include <tests/catch.hpp>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

using namespace lockstep;
using namespace std::chrono_literals;

namespace {

struct reports {
    std::string text;
    void observe(const report& r) { text += r.text + "\n"; }
};

/// All nodes share it. Each watches the lane whose number is its id.
struct hanging_runtime : testing::manual_runtime {
    std::optional<std::uint64_t> progress_of(lane l) const {
        return hanging == node_id(static_cast<std::uint64_t>(l)) ? std::optional<std::uint64_t>(1) : std::nullopt;
    }
    node_id hanging;
};

using network = testing::loopback_network<testing::manual_runtime>;

struct member_test_policies {
    using runtime = hanging_runtime;
    using file_system = os::posix_file_system;
    using byte_streams = network::node;
    using transport = stream_transport<runtime, byte_streams>;
    using log_storage = storage::memory_log<runtime>;
    using observer = reports;
};

/// A minimal node that records the callbacks of its member.
struct plain_node {
    plain_node(hanging_runtime& loop, network& net, os::posix_file_system& fs, const member_options& options)
        : rt(loop), streams(net), part(options, loop, fs, streams, observer, callbacks()) {}

    static member_options options_of(std::uint64_t id, std::uint64_t members) {
        member_options o;
        o.id = node_id(id);
        o.directory = "state" + std::to_string(id);
        o.listen = "node" + std::to_string(id);
        for (std::uint64_t peer = 1; peer <= members; ++peer)
            if (peer != id) o.peers.push_back({node_id(peer), "node" + std::to_string(peer)});
        o.group = group_id(7);
        o.digest_interval = 4;
        o.disk_lanes = {static_cast<lane>(id)};
        return o;
    }
    member_callbacks callbacks() {
        member_callbacks from;
        from.begun = [this] { begun = true; };
        from.apply = [this](const raft::entry& e) -> result<> {
            if (e.kind != raft::entry_kind::command) return {};
            const std::string text(as_text(e.data.view()));
            if (text == "unreadable") return make_error_code(errc::corrupt);
            if (text == "newer") return make_error_code(errc::newer_format);
            applied.push_back(text);
            return {};
        };
        from.digest = [this] { return digest + applied.size(); };
        from.message = [this](node_id from_node, envelope_body& body) {
            if (const auto* problem = std::get_if<problem_report>(&body)) messages[from_node] = problem->text;
        };
        from.peer_up = [this](node_id peer) { up.push_back(peer); };
        from.leader_elected = [] {};
        from.proposals_lost = [] {};
        from.turn = [this] { ++turns; };
        from.failed = [this] { part.stop(); };
        return from;
    }
    void start(bool is_configured = false) {
        part.begin_start([this](start_result r) { started = std::move(r); });
        part.open_log({}, [this, is_configured] {
            member_start with;
            with.identity.node = part.id();
            with.identity.disk = disk_id::from(part.id().value, 1);
            with.identity.configured = is_configured;
            with.write_identity = [](const node_identity&) { return result<>(); };
            with.write_members = [](const raft::configuration_at&) { return result<>(); };
            part.start(std::move(with));
        });
    }
    void propose(const std::string& text) { part.propose({shared_bytes::copy_of(text)}); }

    testing::manual_runtime& rt;
    reports observer;
    network::node streams;
    bool begun = false;
    std::uint64_t digest = 0;
    int turns = 0;
    std::vector<std::string> applied;
    std::vector<node_id> up;
    std::map<node_id, std::string> messages;
    std::optional<start_result> started;
    member<member_test_policies> part;
};

struct cluster {
    explicit cluster(std::uint64_t size, duration rest_after = {}) {
        for (std::uint64_t id = 1; id <= size; ++id) {
            member_options options = plain_node::options_of(id, size);
            options.rest_after = rest_after;
            nodes.push_back(std::make_unique<plain_node>(rt, net, fs, options));
            nodes.back()->start();
        }
        REQUIRE(rt.run_until([&] { return leader() != nullptr; }));
    }
    ~cluster() { nodes.clear(); }
    plain_node* leader() {
        for (auto& n : nodes)
            if (n->part.is_leader()) return n.get();
        return nullptr;
    }
    bool all_applied(std::size_t count) {
        return rt.run_until(
            [&] { return std::ranges::all_of(nodes, [&](const auto& n) { return n->applied.size() == count; }); });
    }

    hanging_runtime rt;
    network net{rt};
    os::posix_file_system fs;
    std::vector<std::unique_ptr<plain_node>> nodes;
};

/// Three voters and a learner, after a long rest.
struct resting_cluster : cluster {
    resting_cluster() : cluster(4, 10s) {
        std::optional<change_result> outcome;
        head.part.changes().change({member_change::what::demote, learner.part.id()}, 1min,
                                   [&](change_result r) { outcome = std::move(r); });
        REQUIRE(rt.run_until([&] { return outcome.has_value(); }));
        REQUIRE(outcome->outcome == change_result::what::done);
        pass(30s);
    }
    /// Each node asks the others for their progress once a second, as those of a folder do.
    void pass(duration time) {
        for (duration passed{}; passed < time; passed += 100ms) {
            for (const auto& n : nodes)
                for (const node_id peer : n->part.members().peers())
                    if (passed % 1s == 0s && !n->part.links().rests(peer)) n->part.send(peer, synced_query{});
            rt.advance(100ms);
        }
    }
    bool reaches_learner() const { return head.part.links().reachable().contains(learner.part.id()); }

    plain_node& head = *leader();
    plain_node& learner = *nodes[head.part.id().value % 4];
    plain_node& follower = *nodes[(head.part.id().value + 1) % 4];
};

}  // namespace

TEST_CASE("members form a cluster, and each applies the commands of all of them") {
    cluster c(3);
    for (auto& n : c.nodes) {
        CHECK(n->begun);
        REQUIRE(n->started);
        CHECK_FALSE(n->started->code);
        CHECK(n->up.size() >= 2);
        CHECK(n->part.links().reachable().size() == 3);
    }
    REQUIRE(c.rt.run_until(
        [&] { return std::ranges::all_of(c.nodes, [](const auto& n) { return n->part.leader() != no_node; }); }));
    for (auto& n : c.nodes) n->propose("by " + std::to_string(n->part.id().value));
    REQUIRE(c.all_applied(3));
    CHECK(c.nodes[1]->applied == c.nodes[0]->applied);
    CHECK(c.nodes[2]->applied == c.nodes[0]->applied);
}

TEST_CASE("a member refuses a peer below the log format that its kind of node has in 0.6") {
    hanging_runtime rt;
    network net(rt);
    os::posix_file_system fs;
    member_options options = plain_node::options_of(2, 3);
    const bool admits_format_5 = GENERATE(false, true);
    if (admits_format_5) options.peer_log_format_min = oldest_log_format;
    plain_node node(rt, net, fs, options);
    node.start(/*is_configured=*/GENERATE(false, true));
    network::node streams(net);
    member_test_policies::transport peer(rt, streams);
    REQUIRE(peer.start({node_id(3), disk_id::from(3, 1), {}, /*log_format=*/5}, "node3", {{node_id(2), "node2"}}, {}));
    rt.advance(2s);
    CHECK(node.up.empty() != admits_format_5);
    CHECK(node.observer.text.contains("upgrade all nodes at once, or to 0.6 first") != admits_format_5);
}

TEST_CASE("a member stops at an entry that its node cannot read, and names it") {
    const auto [command, said] = GENERATE(std::pair("unreadable", " of the Raft log cannot be read, this node stops"),
                                          std::pair("newer", " of the Raft log has a newer format"));
    cluster c(1);
    plain_node& n = *c.nodes.front();
    n.propose("a");
    n.propose(command);
    n.propose("b");
    REQUIRE(c.rt.run_until([&] { return n.part.life().failed(); }));
    c.rt.advance(5s);
    CHECK(n.applied == std::vector<std::string>{"a"});
    CHECK(n.observer.text.find(said) != std::string::npos);
}

TEST_CASE("a member whose digest the majority contradicts stops") {
    cluster c(3);
    c.nodes[1]->digest = 1000;
    for (int i = 0; i < 8; ++i) c.leader()->propose(std::to_string(i));
    CHECK(c.rt.run_until([&] { return c.nodes[1]->part.life().failed(); }));
    CHECK_FALSE(c.nodes[0]->part.life().failed());
    CHECK_FALSE(c.nodes[2]->part.life().failed());
}

TEST_CASE("a member passes messages that it does not handle to its node") {
    cluster c(3);
    REQUIRE(c.nodes[0]->part.send(node_id(2), problem_report{"for the node"}));
    CHECK(c.rt.run_until([&] { return c.nodes[1]->messages.contains(node_id(1)); }));
}

TEST_CASE("a late copy of a demotion does not undo the promotion that followed it") {
    cluster c(3);
    auto& leader = c.leader()->part;
    const node_id other(leader.id().value % 3 + 1);
    for (const auto kind : {member_change::what::demote, member_change::what::promote}) {
        std::optional<change_result> outcome;
        leader.changes().change({kind, other}, 1min, [&](change_result r) { outcome = std::move(r); });
        REQUIRE(c.rt.run_until([&] { return outcome.has_value(); }));
        REQUIRE(outcome->outcome == change_result::what::done);
    }
    leader.changes().handle(other, change_request{.kind = change_request::what::demote, .node = other});
    c.rt.advance(10s);
    CHECK(leader.members().voters().contains(other));
}

TEST_CASE("a member whose disk hangs stops leading, and leads again only after the disk has answered") {
    cluster c(3);
    plain_node& hung = *c.leader();
    c.rt.hanging = hung.part.id();
    c.rt.advance(hanging_disk::hang_after + 1s);
    CHECK_FALSE(hung.part.is_leader());
    CHECK(hung.part.condition().waiting_for().ends_with("which hangs"));
    for (int i = 0; i < 5; ++i) {
        REQUIRE(c.rt.run_until([&] { return c.leader() != nullptr; }));
        REQUIRE(c.leader() != &hung);
        c.rt.advance(500ms);
        c.leader()->part.yield_leadership();
    }
    c.rt.hanging = no_node;
    for (int i = 0; i < 50 && c.leader() != &hung; ++i) {
        if (c.leader()) c.leader()->part.yield_leadership();
        c.rt.advance(2s);
    }
    CHECK(hung.part.is_leader());
}

TEST_CASE("a learner at rest gets few heartbeats, keeps its leader, and counts as reachable") {
    resting_cluster c;
    const transport_counters before = c.learner.part.links().transport().counters();
    const std::uint64_t to_follower = c.follower.part.links().transport().counters().frames_received;
    const int turns = c.learner.turns;
    for (int i = 0; i < 600; ++i) {
        c.pass(100ms);
        REQUIRE(c.learner.part.leader() == c.head.part.id());
        for (const auto& n : c.nodes) REQUIRE(n->part.links().reachable().size() == 4);
    }
    const transport_counters after = c.learner.part.links().transport().counters();
    CHECK(after.frames_received - before.frames_received <= 31);
    CHECK(after.connects == before.connects);
    CHECK(c.learner.turns - turns <= 61);
    CHECK(c.follower.part.links().transport().counters().frames_received - to_follower >= 599);
}

TEST_CASE("a command ends a rest, and waits for no timer") {
    resting_cluster c;
    (GENERATE(true, false) ? c.learner : c.follower).propose("edit");
    c.rt.advance(10ms);
    for (const auto& n : c.nodes) {
        CHECK(n->applied.size() == 1);
        CHECK_FALSE(n->part.is_at_rest());
    }
}

TEST_CASE("a leader notices a learner that falls silent at rest, and sooner once it needs it") {
    resting_cluster c;
    const bool is_needed = GENERATE(true, false);
    c.net.strand();
    c.net.stall(true);
    if (is_needed) c.head.propose("edit");
    CHECK(c.reaches_learner());
    c.rt.advance(is_needed ? 1200ms : 3200ms);
    CHECK_FALSE(c.reaches_learner());
}

TEST_CASE("the voters replace a leader that ends at rest within an election time-out") {
    resting_cluster c;
    c.head.part.stop();
    c.rt.advance(1100ms);
    CHECK(c.learner.part.leader() != no_node);
    CHECK(c.learner.part.leader() != c.head.part.id());
}
