#include <lockstep/cluster/member/start/membership.hpp>

#include <tests/catch.hpp>

#include <deque>
#include <memory>

using namespace lockstep;

namespace {

disk_id disk_of(std::uint64_t node, std::uint64_t life = 1) { return disk_id::from(node, life); }
hello hello_of(std::uint64_t node, std::uint64_t life = 1) { return {node_id(node), disk_of(node, life), {}}; }

struct cluster;

struct member {
    member(cluster& c, std::uint64_t id, std::vector<std::uint64_t> others)
        : all(c), self(node_id(id)), part(self, addresses(others), "state " + std::to_string(id), callbacks()) {
        identity.node = self;
        identity.disk = disk_of(id);
    }
    static std::vector<peer_address> addresses(const std::vector<std::uint64_t>& ids) {
        std::vector<peer_address> out;
        for (const auto id : ids) out.push_back({node_id(id), ""});
        return out;
    }
    std::string open() { return part.open(identity, {}, {}); }

    membership_callbacks callbacks() {
        membership_callbacks from;
        from.send = [this](node_id to, const envelope_body& m) { send(to, m); };
        from.persist = [this](founding_record record, unique_function<void()> done) {
            identity.founding = std::move(record);
            kept = std::move(done);
        };
        from.begin = [this] { ++begun; };
        from.tell = [this](raft::input::peer_standing s) { told.push_back(s); };
        from.fail = [this](std::string why) { failed = std::move(why); };
        from.warn = [this](std::string text) { warnings.push_back(std::move(text)); };
        from.changed = [](bool) {};
        from.fresh_cluster = [this] { return cluster_id::from(7, self.value); };
        return from;
    }
    void send(node_id to, const envelope_body& m);
    /// Completes the pending write of the founding record.
    void write_done() {
        if (kept) std::exchange(kept, {})();
    }

    cluster& all;
    node_id self;
    node_identity identity;
    membership part;
    unique_function<void()> kept;
    int begun = 0;
    std::vector<raft::input::peer_standing> told;
    std::string failed;
    std::vector<std::string> warnings;
};

struct cluster {
    member& add(std::uint64_t id, std::vector<std::uint64_t> others) {
        auto& m = *(members[node_id(id)] = std::make_unique<member>(*this, id, std::move(others)));
        CHECK(m.open().empty());
        return m;
    }
    void introduce() {
        for (auto& [a, m] : members)
            for (auto& [b, other] : members)
                if (m->part.peers().contains(b) && other->part.peers().contains(a))
                    m->part.connected({b, other->identity.disk, {}});
    }
    void run() {
        while (!mail.empty()) {
            auto f = std::move(mail.front());
            mail.pop_front();
            f();
        }
    }
    std::map<node_id, std::unique_ptr<member>> members;
    std::deque<unique_function<void()>> mail;
};

void member::send(node_id to, const envelope_body& m) {
    if (!all.members.contains(to) || !all.members.at(to)->part.peers().contains(self)) return;
    all.mail.push_back([this, to, m] {
        auto& peer = all.members.at(to)->part;
        if (const auto* query = std::get_if<founding_query>(&m)) peer.handle(self, *query);
        else if (const auto* state = std::get_if<founding_state>(&m)) peer.handle(self, *state);
        else peer.handle(self, std::get<founding_wish>(std::get<member_message>(m).body));
    });
}

founding_record record_of(std::vector<std::uint64_t> nodes) {
    founding_record record{cluster_id::from(3, 3), {}};
    for (const auto n : nodes) record.members.emplace_back(node_id(n), disk_of(n));
    return record;
}

}  // namespace

TEST_CASE("the lowest member founds the cluster once all answer, and each begins once its record is durable") {
    cluster c;
    auto& one = c.add(1, {2, 3});
    auto& two = c.add(2, {1, 3});
    c.introduce();
    c.run();
    CHECK_FALSE(one.kept);
    CHECK(one.part.waiting_for() == "an answer from node 3");
    auto& three = c.add(3, {1, 2});
    c.introduce();
    c.run();
    REQUIRE(one.kept);
    CHECK_FALSE(two.kept);
    CHECK(one.begun == 0);
    one.write_done();
    CHECK(one.begun == 1);
    c.run();
    for (auto* m : {&two, &three}) {
        CHECK(m->begun == 0);
        m->write_done();
        CHECK(m->begun == 1);
        CHECK(m->part.cluster() == one.part.cluster());
        CHECK(m->part.voters() == std::set{node_id(1), node_id(2), node_id(3)});
    }
}

TEST_CASE("nodes whose lists of peers differ found nothing, and found a cluster once the lists are the same") {
    using ids = std::vector<std::uint64_t>;
    const auto [wrong, its_peers] = GENERATE(std::pair(1u, ids{2}), std::pair(2u, ids{3}), std::pair(2u, ids{1}),
                                             std::pair(3u, ids{2}), std::pair(3u, ids{1, 2, 4}));
    const std::map<std::uint64_t, ids> right{{1, {2, 3}}, {2, {1, 3}}, {3, {1, 2}}};
    cluster c;
    for (const auto& [id, peers] : right) c.add(id, id == wrong ? its_peers : peers);
    c.introduce();
    c.run();
    for (const auto& [id, m] : c.members) CHECK_FALSE(m->identity.founding);
    CHECK_FALSE(c.members.at(node_id(wrong))->warnings.empty());

    c.add(wrong, right.at(wrong));
    c.introduce();
    c.run();
    CHECK(c.members.at(node_id(1))->identity.founding);
}

TEST_CASE("a node says once how the lists of peers differ, and names them as what it waits for") {
    cluster c;
    auto& one = c.add(1, {2});
    c.add(2, {1, 3});
    c.introduce();
    one.part.turn();
    c.run();
    const std::string how = "this node expects nodes 1 and 2; node 2 expects nodes 1, 2 and 3";
    CHECK(one.part.waiting_for() == "the lists of peers to agree: " + how);
    REQUIRE(one.warnings.size() == 1);
    CHECK(one.warnings.front().find(how) != std::string::npos);
}

TEST_CASE("a start with other members than the recorded ones is refused, and the error lists both sets") {
    cluster c;
    member m(c, 1, {2});
    m.identity.founding = record_of({1, 2, 3});
    CHECK(m.open() == "this node is configured for a cluster of nodes 1 and 2, but the state in state 1 belongs to a "
                      "cluster of nodes 1, 2 and 3. Start the node with its original peers");
}

TEST_CASE("a peer without its founding disk does not count for a quorum, and each change of disk is reported") {
    cluster c;
    member m(c, 1, {2, 3});
    m.identity.founding = record_of({1, 2, 3});
    REQUIRE(m.open().empty());
    CHECK_FALSE(m.part.follows_only());
    m.part.connected(hello_of(2));
    CHECK(m.part.counts(node_id(2)));
    m.part.connected(hello_of(2, 8));
    CHECK_FALSE(m.part.counts(node_id(2)));
    m.part.connected(hello_of(2, 9));
    m.part.connected(hello_of(2, 9));
    REQUIRE(m.told.size() == 4);
    CHECK((m.told[0].counts && !m.told[0].another_disk));
    CHECK((!m.told[1].counts && m.told[1].another_disk));
    CHECK((!m.told[2].counts && m.told[2].another_disk));
    CHECK((!m.told[3].counts && !m.told[3].another_disk));
    member wiped(c, 3, {1, 2});
    wiped.identity.founding = record_of({1, 2, 3});
    wiped.identity.disk = disk_of(3, 5);
    REQUIRE(wiped.open().empty());
    CHECK(wiped.part.follows_only());
    const raft::initial_state initial = wiped.part.initial({}, {}, 1);
    CHECK_FALSE(initial.configuration->value.is_voter(initial.self, initial.disk));
}

TEST_CASE("a start fails if so many peers belong to another cluster that no majority is left") {
    cluster c;
    member m(c, 1, {2, 3});
    m.identity.founding = record_of({1, 2, 3});
    REQUIRE(m.open().empty());
    m.part.met_another_cluster(node_id(2));
    CHECK(m.failed.empty());
    SECTION("it fails if both peers do") {
        m.part.met_another_cluster(node_id(3));
        CHECK(m.failed == "this node is not in the same cluster as nodes 2 and 3: its state directory state 1 belongs "
                          "to another cluster. Check that path and the addresses of the peers");
    }
    SECTION("it continues if one peer is back in this cluster") {
        m.part.connected(hello_of(2));
        m.part.met_another_cluster(node_id(3));
        CHECK(m.failed.empty());
    }
    SECTION("it continues if the node has already worked with its cluster") {
        m.part.worked();
        m.part.met_another_cluster(node_id(3));
        CHECK(m.failed.empty());
    }
}

TEST_CASE("membership can be queried before it is open, and reports no cluster") {
    cluster all;
    member m(all, 1, {2, 3});
    CHECK(!m.part.is_open());
    CHECK(!m.part.founded());
    CHECK(!m.part.proven(m.self));
    REQUIRE(m.open().empty());
    CHECK(!m.part.founded());
}

TEST_CASE("a new node waits for its addition, although the founders have raised their log format") {
    cluster c;
    member& m = c.add(4, {3});
    const founding_record record = record_of({1, 2, 3});
    raft::configuration committed = founding_configuration(record);
    const auto hears = [&](std::uint64_t index) {
        m.part.handle(node_id(3), members_notice{{log_index(index), committed}, ""});
        m.part.handle(node_id(3), founding_state{false, record});
        m.write_done();
    };
    m.part.connected(hello_of(3));  // node 3 has logged the addition

    committed.log_format = shapes_log_format;
    hears(5);
    CHECK(m.failed.empty());
    CHECK(!m.part.founded());

    committed.members[node_id(4)].address = "four:1";
    hears(9);
    CHECK(m.failed.empty());
    CHECK(m.begun == 1);
}
