// The events of a node lead from each status to the next, for any number of readers at any pace.
#include <tests/cluster/leaders.hpp>

#include <lockstep/cluster/node/report/cluster_event_feed.hpp>
#include <lockstep/testing/manual_runtime.hpp>

#include <set>

using namespace cluster_test;

namespace {

using kind = cluster_event::kind;

/// The fields of a status that events describe.
std::string text_of(const cluster_status& s) {
    std::string text;
    for (const std::uint64_t number :
         {s.leader.value, s.term.value, s.snapshot.value, s.installs, std::uint64_t{s.version}, s.diverged.value})
        text += std::to_string(number) + ' ';
    for (const member_info& m : s.members)
        text += std::to_string(m.id.value) + (m.votes ? "+" : "-") + (m.reachable ? "up " : "down ");
    return text;
}

void fold(cluster_status& s, const cluster_event& e) {
    const auto member = std::ranges::lower_bound(s.members, e.node, {}, &member_info::id);
    switch (e.what) {
        case kind::leader_changed: std::tie(s.leader, s.term) = std::tie(e.node, e.term); break;
        case kind::member_added: s.members.insert(member, {e.node, "", e.votes, e.node == s.id}); break;
        case kind::member_removed: s.members.erase(member); break;
        case kind::role_changed: member->votes = e.votes; break;
        case kind::peer_up: member->reachable = true; break;
        case kind::peer_down: member->reachable = false; break;
        case kind::snapshot_saved: s.snapshot = e.index; break;
        case kind::snapshot_installed: ++s.installs; break;
        case kind::version_reached: s.version = e.version; break;
        case kind::diverged: s.diverged = e.index; break;
    }
}

/// Keeps a status from events alone, and compares it with the node's after each read.
template <class Machine>
class reader {
public:
    explicit reader(cluster<Machine>& node) : node_(node) {
        const cluster_events first = get(node.async_events(0, use_future));
        CHECK(first.missed);
        CHECK(first.events.empty());
        cursor_ = first.cursor;
        folded = first.status;
    }
    /// Returns the next such event. It passes over all others.
    cluster_event next(kind what, node_id node) {
        for (;; ++taken_) {
            if (taken_ == seen.size()) read();
            if (seen[taken_].what == what && seen[taken_].node == node) return seen[taken_++];
        }
    }

    std::vector<cluster_event> seen;
    cluster_status folded;

private:
    void read() {
        const cluster_events news = get(node_.async_events(cursor_, use_future));
        REQUIRE(!news.missed);
        REQUIRE(!news.events.empty());
        cursor_ = news.cursor;
        for (const cluster_event& e : news.events) fold(folded, e);
        seen.insert(seen.end(), news.events.begin(), news.events.end());
        CHECK(text_of(folded) == text_of(news.status));
    }

    cluster<Machine>& node_;
    std::uint64_t cursor_ = 0;
    std::size_t taken_ = 0;
};

struct staged_node {
    cluster_status status() const { return now; }
    cluster_status brief_status() const {
        ++looks;
        return now;
    }
    cluster_status now;
    mutable int looks = 0;
};

/// A feed whose node changes as the test says.
struct staged_feed {
    cluster_events read(std::uint64_t cursor) {
        cluster_events found;
        feed.add(1, cursor, [&found](error_code, cluster_events news) { found = std::move(news); });
        return found;
    }

    staged_node node;
    lockstep::testing::manual_runtime rt;
    cluster_event_feed<staged_node, lockstep::testing::manual_runtime> feed{node, rt};
};

}  // namespace

TEST_CASE("events tell of founders, leaders, members, votes and connections") {
    nodes n(3);
    reader first(n.start(led_by_first(n, 1)));
    for (const std::uint64_t id : {2U, 3U}) n.start(led_by_first(n, id));
    CHECK(first.next(kind::member_added, node_id(3)).votes);
    const term began = first.next(kind::leader_changed, node_id(1)).term;
    CHECK(began == get(n[1].async_lead(use_future)));

    n.start(led_by_first(n, 4));
    get(n[1].async_add_member({node_id(4), n.address(4)}, use_future));
    CHECK(!first.next(kind::member_added, node_id(4)).votes);
    first.next(kind::peer_up, node_id(4));
    get(n[1].async_promote(node_id(4), use_future));
    CHECK(first.next(kind::role_changed, node_id(4)).votes);
    get(n[1].async_demote(node_id(4), use_future));
    CHECK(!first.next(kind::role_changed, node_id(4)).votes);
    get(n[1].async_remove_member(node_id(4), use_future));
    first.next(kind::peer_down, node_id(4));
    first.next(kind::member_removed, node_id(4));

    const term later = make_leader(n[2]);
    CHECK(first.next(kind::leader_changed, node_id(2)).term == later);
    n.destroy(3);
    first.next(kind::peer_down, node_id(3));
    n.destroy(2);
    first.next(kind::leader_changed, no_node);
}

TEST_CASE("events tell of snapshots and versions") {
    nodes n(1);
    n.start(1);
    reader old(n[1]);
    n.write(1, "line");
    const log_index saved = get(n[1].async_snapshot(use_future));
    CHECK(old.next(kind::snapshot_saved, node_id(1)).index == saved);

    const auto newcomer = n.started<diary<2>>(n.options(2));
    reader upgraded(*newcomer);
    leave_behind(n[1], node_id(2));
    get(n[1].async_add_member({node_id(2), n.address(2)}, use_future));
    CHECK(upgraded.next(kind::snapshot_installed, node_id(2)).index >= saved);
    n.destroy(1);
    const auto founder = n.started<diary<2>>(n.options(1));
    CHECK(upgraded.next(kind::version_reached, node_id(2)).version == 2);
}

TEST_CASE("a late reader gets the leader, and readers take no events from each other") {
    nodes n(3);
    const term first = start_led_by_first(n);
    reader quick(n[1]), slow(n[1]);
    CHECK(quick.folded.leader == node_id(1));
    CHECK(quick.folded.term == first);
    const std::uint64_t cursor = get(n[1].async_events(0, use_future)).cursor;
    std::array waiting{n[1].async_events(cursor, use_future), n[1].async_events(cursor, use_future)};

    for (const std::uint64_t id : {2U, 1U, 3U}) {
        const term next = make_leader(n[id]);
        CHECK(quick.next(kind::leader_changed, node_id(id)).term == next);
    }
    slow.next(kind::leader_changed, node_id(3));
    CHECK(std::equal(quick.seen.begin(), quick.seen.end(), slow.seen.begin()));
    for (auto& call : waiting) CHECK(get(std::move(call)).events.at(0) == quick.seen.at(0));
}

TEST_CASE("the predicate of async_wait_status sees the status of every event") {
    nodes n(3);
    start_led_by_first(n);
    reader events(n[1]);
    const auto tested = std::make_shared<std::set<std::pair<node_id, term>>>();
    const auto note = [tested](const cluster_status& s) {
        tested->emplace(s.leader, s.term);
        return s.leader == node_id(3);
    };
    auto third_leads = n[1].async_wait_status(note, use_future);
    for (const std::uint64_t id : {2U, 1U, 2U, 1U, 2U, 1U, 3U}) make_leader(n[id]);
    get(std::move(third_leads));
    events.next(kind::leader_changed, node_id(3));
    for (const cluster_event& e : events.seen)
        if (e.what == kind::leader_changed) CHECK(tested->contains({e.node, e.term}));
}

TEST_CASE("readers of events can be cancelled, have a limit, and end with a stop") {
    nodes n(2);
    auto& node = n.start(1);
    const std::uint64_t cursor = get(node.async_events(0, use_future)).cursor;
    CHECK(error_of_cancelled([&](auto token) { node.async_events(cursor, token); }) == asio::error::operation_aborted);
    std::vector<std::future<cluster_events>> readers(1024);
    for (auto& call : readers) call = node.async_events(cursor, use_future);
    CHECK(error_of(node.async_events(cursor, use_future)) == errc::would_block);
    get(node.async_stop(use_future));
    CHECK(error_of(std::move(readers.front())) == errc::halted);
    CHECK(error_of(std::move(readers.back())) == errc::halted);
    CHECK(error_of(node.async_events(0, use_future)) == errc::halted);

    n.destroy(1);
    CHECK(get(n.start(1).async_events(cursor, use_future)).missed);
}

TEST_CASE("a reader that is more than 1,024 events behind starts again from the status") {
    staged_feed s;
    const std::uint64_t start = s.read(0).cursor;
    for (int i = 0; i < 1025; ++i) {
        ++s.node.now.term;
        s.feed.look();
    }
    const cluster_events missed = s.read(start);
    CHECK(missed.missed);
    CHECK(missed.events.empty());
    CHECK(missed.status.term == term(1025));
    const cluster_events all = s.read(start + 1);
    REQUIRE(all.events.size() == 1024);
    CHECK(all.events.front().term == term(2));
    CHECK(all.cursor == missed.cursor);
    CHECK(s.read(all.cursor + 1).missed);
}

TEST_CASE("the feed does no work before its first reader, and then tells of a divergence") {
    staged_feed s;
    s.feed.look();
    CHECK(s.node.looks == 0);
    const std::uint64_t start = s.read(0).cursor;
    s.node.now.diverged = log_index(7);
    CHECK(s.read(start).events == std::vector<cluster_event>{{.what = kind::diverged, .index = log_index(7)}});
}
