// When a leader that lost a content steps down. A fake host supplies the log and the stored contents.
#include <lockstep/folder_transfer/blocked_leader.hpp>

#include <tests/catch.hpp>
#include <tests/transfer/chunked_command.hpp>

#include <set>
#include <string>

using namespace lockstep;
using namespace std::chrono_literals;

namespace {

/// Stands in for a member and a content exchange.
struct log_host {
    using id = int;
    bool is_leader() const { return leads; }
    log_index commit_index() const { return commit; }
    log_index log_end() const { return log_index(log.size()); }
    void read_log(log_index from, log_index to, std::size_t, unique_function<void(std::vector<raft::entry>)> done) {
        done({log.begin() + static_cast<std::ptrdiff_t>(from.value - 1),
              log.begin() + static_cast<std::ptrdiff_t>(to.value)});
    }
    int ensure(const shared_bytes& manifest, node_id, unique_function<void()> done) {
        if (here.contains(sha256(manifest.view()))) return done(), 0;
        wishes.emplace(++last, std::move(done));
        return last;
    }
    void expect(const content_hash&, const content::file_label&) {}
    void cancel(int wish) { REQUIRE(wishes.erase(wish) == 1); }
    void yield_leadership() {
        ++yielded;
        leads = false;
    }

    bool leads = true;
    log_index commit;
    std::vector<raft::entry> log;
    std::set<content_hash> here;
    std::map<int, unique_function<void()>> wishes;
    int last = 0;
    int yielded = 0;
};

struct leading {
    leading() {
        host.log = {test::naming(1, 1), test::naming(2, 2)};
        host.here.insert(sha256(test::manifest_of(1).view()));
        host.commit = log_index(1);
    }
    /// Advances time by enough for several checks.
    void go_on() {
        for (int i = 0; i < 10; ++i) watch.turn(now += 2s);
    }

    log_host host;
    blocked_leader<log_host, log_host> watch{host, host};
    time_point now{1h};
};

}  // namespace

TEST_CASE("a leader steps down if it lacks a content of its log and commits nothing") {
    leading l;
    l.watch.doubt();
    l.go_on();
    CHECK(l.host.yielded == 1);
    CHECK(l.host.wishes.empty());
}

TEST_CASE("a leader does not step down") {
    leading l;
    SECTION("if it found no damage") {}
    SECTION("if it has all contents of its log") {
        l.watch.doubt();
        l.host.here.insert(sha256(test::manifest_of(2).view()));
    }
    SECTION("if its whole log is committed") {
        l.watch.doubt();
        l.host.commit = log_index(2);
    }
    l.go_on();
    CHECK(l.host.yielded == 0);
    CHECK(l.host.wishes.empty());
}

TEST_CASE("a leader does not step down if a missing content arrives or is committed in time") {
    leading l;
    l.watch.doubt();
    for (int i = 0; i < 4 && l.host.wishes.empty(); ++i) l.watch.turn(l.now += 5s);
    REQUIRE(l.host.wishes.size() == 1);
    SECTION("the content arrives") {
        auto done = std::move(l.host.wishes.begin()->second);
        l.host.wishes.clear();
        done();
    }
    SECTION("the entry is committed") {}
    l.host.commit = log_index(2);
    l.go_on();
    CHECK(l.host.yielded == 0);
    CHECK(l.host.wishes.empty());
}
