#include <tests/catch.hpp>

#include <lockstep/base/random.hpp>
#include <lockstep/folder/mirror/write/backlog.hpp>

using namespace lockstep;
using sync::backlog;

namespace {

entry_id entry(std::uint64_t number) { return {{node_id(1), 1}, number}; }
using ids = std::vector<entry_id>;
bool none_keeps_place(entry_id, const sync::write_flow&) { return false; }

}  // namespace

TEST_CASE("entries that fail again and again wait behind the others, and take turns") {
    backlog b;
    for (std::uint64_t i = 1; i <= 3; ++i) b.add(entry(i), log_index{i});
    const log_index next{4};
    std::uint64_t batch = 0;
    ids tried;
    for (int i = 0; i < 9; ++i) {
        tried.push_back(b.take(1).at(0));
        b.tried_in_vain(tried.back(), ++batch, next);
        b.tried_in_vain(tried.back(), batch, next);  // a second step of that batch
        b.add(tried.back(), next);
    }
    CHECK(tried == ids{entry(1), entry(1), entry(2), entry(2), entry(3), entry(3), entry(1), entry(2), entry(3)});
    CHECK(b.first() == log_index{1});
}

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
            case 6: (void)b.take_overtaking(2, none_keeps_place); break;
            default: b.add(id, index, {{node_id(index.value % 3), entry(random.below(2))}});
        }
        b.check_invariants();
    }
}

namespace {

const sync::write_flow copying{node_id(1), entry(1000)};

/// Entries 1 to 100, each at the log index of its number.
backlog with_tree(sync::write_flow flow = copying) {
    backlog b;
    for (std::uint64_t n = 1; n <= 100; ++n) b.add(entry(n), log_index{n}, flow);
    return b;
}

}  // namespace

TEST_CASE("an edit overtakes a tree only if it has another author or another top-level directory") {
    backlog b = with_tree();
    b.add(entry(101), log_index{101}, copying);
    b.add(entry(102), log_index{102}, {{node_id(2), copying.top}});
    b.add(entry(103), log_index{103}, {{copying.author, entry(1001)}});
    CHECK(b.take_overtaking(8, [](entry_id, const sync::write_flow&) { return true; }).empty());
    CHECK(b.take_overtaking(8, none_keeps_place) == ids{entry(102), entry(103)});
    CHECK(b.take_overtaking(8, none_keeps_place).empty());
    CHECK(b.take(2) == ids{entry(1), entry(2)});
}

TEST_CASE("an entry that is moved back is planned later, and a barrier still waits for its first change") {
    backlog b;
    for (std::uint64_t n : {1u, 2u, 3u}) b.add(entry(n), log_index{2 * n});
    b.move_back(entry(1), log_index{5});
    b.add(entry(1), log_index{9});
    b.check_invariants();
    CHECK(b.first() == log_index{2});
    CHECK(b.take(9) == ids{entry(2), entry(1), entry(3)});
}

TEST_CASE("an edit that keeps its place holds back the later ones of its directory") {
    backlog b = with_tree();
    for (std::uint64_t n = 101; n <= 103; ++n) b.add(entry(n), log_index{n}, {{copying.author, entry(1001)}});
    const auto keeps_place = [](entry_id id, const sync::write_flow&) { return id == entry(102); };
    CHECK(b.take_overtaking(8, keeps_place) == ids{entry(101)});
}

TEST_CASE("an author's many small directories leave room for another author") {
    backlog b;
    for (std::uint64_t n = 1; n <= 100; ++n) b.add(entry(n), log_index{n}, {{node_id(1), entry(n)}});
    for (std::uint64_t n = 101; n <= 103; ++n) b.add(entry(n), log_index{n}, {{node_id(2), root_entry}});
    CHECK(b.take_overtaking(4, none_keeps_place) == ids{entry(2), entry(3), entry(101), entry(102)});
}

TEST_CASE("no edit overtakes what a snapshot has brought to its directory") {
    backlog b = with_tree({no_node, copying.top});
    b.add(entry(101), log_index{101}, copying);
    b.add(entry(102), log_index{102}, {{copying.author, root_entry}});
    CHECK(b.take_overtaking(8, none_keeps_place) == ids{entry(102)});
}

TEST_CASE("a file that two authors have changed keeps its place among the edits of both") {
    backlog b = with_tree();
    const sync::write_flow other{node_id(2), copying.top};
    b.add(entry(50), log_index{101}, other);
    b.add(entry(102), log_index{102}, other);
    CHECK(b.take_overtaking(8, none_keeps_place).empty());
    CHECK(b.take(50).back() == entry(50));
    CHECK(b.take_overtaking(8, none_keeps_place) == ids{entry(102)});
}
