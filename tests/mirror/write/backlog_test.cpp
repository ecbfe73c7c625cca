#include <tests/catch.hpp>

#include <lockstep/base/random.hpp>
#include <lockstep/mirror/write/backlog.hpp>

using namespace lockstep;
using sync::backlog;

namespace {

entry_id entry(std::uint64_t number) { return {{node_id(1), 1}, number}; }
using ids = std::vector<entry_id>;

}  // namespace

TEST_CASE("the entry that has been behind longest is planned first, however often others change") {
    backlog b;
    b.add(entry(9), log_index{1});
    b.add(entry(1), log_index{2});
    b.add(entry(5), log_index{3});
    CHECK(b.take(2) == ids{entry(9), entry(1)});
    b.add(entry(1), log_index{7});
    CHECK(b.take(9) == ids{entry(1), entry(5)});
    CHECK_FALSE(b.has_ready());
    CHECK(b.size() == 3);
    CHECK(b.first() == log_index{1});
    b.done(entry(9));
    CHECK(b.first() == log_index{2});
}

TEST_CASE("after an entry is written, it is behind only from the next log index on") {
    backlog b;
    b.add(entry(1), log_index{5});
    b.add(entry(2), log_index{6});
    b.add(entry(1), log_index{900});
    b.reached(entry(1), log_index{800});
    CHECK(b.since(entry(1)) == log_index{801});
    CHECK(b.first() == log_index{6});
    CHECK(b.take(9) == ids{entry(2), entry(1)});
    b.reached(entry(1), log_index{3});
    CHECK(b.since(entry(1)) == log_index{801});
    CHECK_FALSE(b.has_ready());
}

TEST_CASE("ready_all makes deferred entries ready, but not suspended ones") {
    backlog b;
    b.add(entry(1), log_index{1});
    b.add(entry(2), log_index{2});
    b.defer(entry(1));
    CHECK(b.has_deferred());
    CHECK(b.take(9) == ids{entry(2)});
    b.ready_all();
    CHECK_FALSE(b.has_deferred());
    CHECK(b.take(9) == ids{entry(1)});
    b.suspend(entry(2));
    b.ready_all();
    CHECK_FALSE(b.has_ready());
    b.defer(entry(3));
    CHECK_FALSE(b.has_deferred());
    b.done(entry(1));
    b.done(entry(2));
    CHECK(b.empty());
    CHECK_FALSE(b.first());
}

TEST_CASE("a backlog keeps its invariants through any order of calls") {
    random_generator random(1);
    backlog b;
    for (int i = 0; i < 2000; ++i) {
        const entry_id id = entry(random.below(8));
        const log_index index{1 + random.below(20)};
        switch (random.below(8)) {
            case 0: b.defer(id); break;
            case 1: b.suspend(id); break;
            case 2: b.ready_all(); break;
            case 3: b.done(id); break;
            case 4: b.reached(id, index); break;
            case 5:
                for (const entry_id taken : b.take(2)) REQUIRE(b.since(taken));
                break;
            default: b.add(id, index);
        }
        b.check_invariants();
    }
}
