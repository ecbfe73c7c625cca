#include <lockstep/base/persistent_index.hpp>
#include <lockstep/base/random.hpp>
#include <lockstep/base/shared_record.hpp>

#include <tests/catch.hpp>

#include <map>
#include <set>
#include <utility>
#include <vector>

namespace {

using lockstep::random_generator;

struct item {
    int key;
    int value;
};

/// Counts how often a key is read.
struct key_of_item {
    static inline int reads = 0;
    int operator()(const item& i) const noexcept {
        ++reads;
        return i.key;
    }
};

using index_type = lockstep::persistent_index<lockstep::shared_record<item>, key_of_item>;
using model_type = std::map<int, int>;

void put(index_type& index, int key, int value) { index.put(lockstep::make_record(item{key, value})); }

index_type ascending(int count) {
    index_type index;
    for (int key = 0; key < count; ++key) put(index, key, key);
    return index;
}

bool same_items(const index_type& index, const model_type& model) {
    std::vector<std::pair<const int, int>> items;
    index.for_each([&](const item& i) { items.emplace_back(i.key, i.value); });
    return index.size() == model.size() && std::ranges::equal(items, model);
}

}  // namespace

TEST_CASE("a persistent index behaves like std::map while it grows to three levels and shrinks to nothing") {
    random_generator random(1);
    index_type index;
    model_type model;
    for (int step = 0; step < 8000 || !model.empty(); ++step) {
        int key = static_cast<int>(random.below(5000));
        const auto next = model.lower_bound(key);
        const item* const first = index.first_from(key);
        REQUIRE((first ? first->key : -1) == (next == model.end() ? -1 : next->first));
        if (step >= 8000) key = (next == model.end() ? model.begin() : next)->first;
        if (step >= 8000 || random.one_in(4)) {
            REQUIRE(index.erase(key) == (model.erase(key) == 1));
        } else {
            put(index, key, step);
            model[key] = step;
        }
        const item* const found = index.find(key);
        REQUIRE((found ? found->value : -1) == (model.contains(key) ? model[key] : -1));
        if (step % 500 == 0) REQUIRE(same_items(index, model));
    }
    CHECK(index.empty());
    CHECK(index.bytes() == 0);
}

TEST_CASE("copies of a persistent index that are made, changed and dropped at random stay independent") {
    random_generator random(1);
    std::vector<std::pair<index_type, model_type>> versions(4);
    for (int step = 0; step < 30'000; ++step) {
        auto& [index, model] = versions[random.below(versions.size())];
        const int key = static_cast<int>(random.below(2000));
        if (random.one_in(200)) {
            REQUIRE(same_items(index, model));
            versions[random.below(versions.size())] = {index, model};
        } else if (random.below(10) < (step < 15'000 ? 2 : 9)) {
            REQUIRE(index.erase(key) == (model.erase(key) == 1));
        } else {
            put(index, key, step);
            model[key] = step;
        }
    }
    for (const auto& [index, model] : versions) REQUIRE(same_items(index, model));
}

TEST_CASE("a persistent index releases the records that it replaces and erases") {
    index_type index = ascending(3000);
    std::vector<lockstep::shared_record<item>> records;
    index.for_each([&](const auto& record) { records.emplace_back(&record); });
    for (int key = 0; key < 3000; ++key) {
        if (key % 10 == 0) put(index, key, -1);
        else index.erase(key);
    }
    for (const auto& record : records) REQUIRE(record->use_count() == 1);
}

TEST_CASE("a visit starts at any key and goes on to the end") {
    int expected = 1234;
    ascending(5000).visit_from(1234, [&](const item& i) { return i.key == expected++; });
    CHECK(expected == 5000);
}

TEST_CASE("a persistent index takes few bytes for a record, in whatever order the keys come and go") {
    constexpr std::size_t count = 20'000;
    index_type rising = ascending(count), falling;
    for (int key = count; key > 0; --key) put(falling, key, key);
    CHECK(rising.bytes() < 10 * count);
    CHECK(falling.bytes() < 20 * count);
    for (int key = 0; key < int{count}; ++key)
        if (key % 20 != 0) rising.erase(key);
    CHECK(rising.bytes() < 32 * rising.size());
}

TEST_CASE("the difference of two indexes lists all changes in order of keys") {
    for (std::uint64_t seed = 0; seed < 20; ++seed) {
        random_generator random(seed);
        index_type before;
        for (std::uint64_t i = 0; i < 100 * seed; ++i) put(before, static_cast<int>(random.below(3000)), 0);
        index_type after = before;
        if (seed % 2 == 1) {  // the same records in other nodes
            after = {};
            before.for_each([&](const auto& record) { after.put(&record); });
        }
        std::set<int> touched;
        for (int i = 0; i < 80; ++i) {
            const int key = static_cast<int>(random.below(3000));
            if (random.one_in(2)) after.erase(key);
            else put(after, key, 1);
            touched.insert(key);
        }
        std::erase_if(touched, [&](int key) { return before.find(key) == after.find(key); });
        std::vector<int> listed;
        diff(before, after, [&](const item* a, const item* b) {
            listed.push_back((a ? a : b)->key);
            REQUIRE(a == before.find(listed.back()));
            REQUIRE(b == after.find(listed.back()));
        });
        REQUIRE(std::ranges::equal(listed, touched));
    }
}

TEST_CASE("a lookup and the difference of two versions read few keys of a large index") {
    const index_type before = ascending(50'000);
    index_type after = before;
    put(after, 20'000, -1);
    after.erase(30'000);
    put(after, 200'000, 1);
    key_of_item::reads = 0;
    CHECK(after.find(12'345)->value == 12'345);
    CHECK(key_of_item::reads <= 20);
    int seen = 0;
    diff(before, after, [&](const item*, const item*) { ++seen; });
    CHECK(seen == 3);
    CHECK(key_of_item::reads < 50);
}
