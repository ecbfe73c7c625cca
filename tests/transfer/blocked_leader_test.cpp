// When a leader that lost a content steps down. A fake host supplies the log and the stored contents.
#include <lockstep/folder/transfer/blocked_leader.hpp>

#include <tests/catch.hpp>
#include <tests/member/idle_member.hpp>
#include <tests/transfer/chunked_command.hpp>

#include <set>
#include <string>

using namespace lockstep;
using namespace std::chrono_literals;

namespace {

/// Stands in for a member.
struct log_host : member_doubles::idle_member {
    log_host& log() { return *this; }
    bool is_leader() const { return leads; }
    log_index commit_index() const { return commit; }
    log_index last_index() const { return log_index(entries.size()); }
    void read(log_index from, log_index to, std::size_t, unique_function<void(std::vector<raft::entry>)> done) {
        done({entries.begin() + static_cast<std::ptrdiff_t>(from.value - 1),
              entries.begin() + static_cast<std::ptrdiff_t>(to.value)});
    }
    void yield_leadership() {
        ++yielded;
        leads = false;
    }

    bool leads = true;
    log_index commit;
    std::vector<raft::entry> entries;
    int yielded = 0;
};

/// Stands in for a content exchange.
struct wish_list {
    using id = int;
    int ensure(const shared_bytes& manifest, node_id, unique_function<void()> done) {
        if (here.contains(sha256(manifest.view()))) return done(), 0;
        wishes.emplace(++last, std::move(done));
        return last;
    }
    void expect(const content_hash&, const content::file_label&) {}
    void cancel(int wish) { REQUIRE(wishes.erase(wish) == 1); }

    std::set<content_hash> here;
    std::map<int, unique_function<void()>> wishes;
    int last = 0;
};

struct leading {
    leading() {
        host.entries = {test::naming(1, 1), test::naming(2, 2)};
        exchange.here.insert(sha256(test::manifest_of(1).view()));
        host.commit = log_index(1);
    }
    /// Advances time by enough for several checks.
    void go_on() {
        for (int i = 0; i < 10; ++i) watch.turn(now += 2s);
    }

    log_host host;
    wish_list exchange;
    blocked_leader<log_host, wish_list> watch{host, exchange};
    time_point now{1h};
};

}  // namespace

TEST_CASE("a leader steps down if it lacks a content of its log and commits nothing") {
    leading l;
    l.watch.doubt();
    l.go_on();
    CHECK(l.host.yielded == 1);
    CHECK(l.exchange.wishes.empty());
}

TEST_CASE("a leader does not step down") {
    leading l;
    SECTION("if it found no damage") {}
    SECTION("if it has all contents of its log") {
        l.watch.doubt();
        l.exchange.here.insert(sha256(test::manifest_of(2).view()));
    }
    SECTION("if its whole log is committed") {
        l.watch.doubt();
        l.host.commit = log_index(2);
    }
    l.go_on();
    CHECK(l.host.yielded == 0);
    CHECK(l.exchange.wishes.empty());
}

TEST_CASE("a leader does not step down if a missing content arrives or is committed in time") {
    leading l;
    l.watch.doubt();
    for (int i = 0; i < 4 && l.exchange.wishes.empty(); ++i) l.watch.turn(l.now += 5s);
    REQUIRE(l.exchange.wishes.size() == 1);
    SECTION("the content arrives") {
        auto done = std::move(l.exchange.wishes.begin()->second);
        l.exchange.wishes.clear();
        done();
    }
    SECTION("the entry is committed") {}
    l.host.commit = log_index(2);
    l.go_on();
    CHECK(l.host.yielded == 0);
    CHECK(l.exchange.wishes.empty());
}
