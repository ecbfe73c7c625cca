#include <lockstep/base/thin_algorithms.hpp>
#include <lockstep/base/thin_deque.hpp>
#include <lockstep/base/thin_map.hpp>
#include <lockstep/base/thin_shared.hpp>

#include <tests/catch.hpp>

#include <algorithm>
#include <deque>
#include <map>
#include <random>
#include <stdexcept>
#include <string>

namespace thin = lockstep::thin;

namespace {

/// A number, and a pointer whose use count tells how many such items live.
using counted_item = std::pair<unsigned, std::shared_ptr<int>>;

/// Makes the same change to either kind of map, and returns what the map answered.
template <class Map>
std::size_t change_map(Map& map, std::size_t choice, std::size_t key, const counted_item& item) {
    switch (choice) {
        case 0: return map.erase(key);
        case 1: return std::exchange(map[key], item).first;
        case 2: return erase_if(map, [&](const auto& each) { return each.first % 50 == key; });
        case 3: return map.contains(key) ? map.at(key).first : map.find(key) == map.end();
        case 4: return (map = Map(map)).size();
        case 5: return map.empty() ? 0 : std::prev(map.end())->first;
        case 6: {
            auto at = map.lower_bound(key);
            if (at != map.end()) at = map.erase(at);
            return at == map.end() ? 0 : at->first;
        }
        case 7: {
            auto taken = map.extract(key);
            const std::size_t value = taken ? ++taken.mapped().first : 0;
            if (value % 2 == 1) map.insert(std::move(taken));
            return value;
        }
        default: return map.emplace(key, item).second;
    }
}

template <class Deque>
void change_deque(Deque& deque, std::size_t choice, std::size_t count, const counted_item& item) {
    if (choice == 0) deque = Deque(deque);
    if (choice == 1 && count < 10) deque.clear();
    for (unsigned i = 0; i < count; ++i) {
        if (choice == 2 && !deque.empty()) deque.pop_front();
        if (choice == 3 && !deque.empty()) deque.pop_back();
        if (choice > 3) deque.push_back({item.first + i, item.second});
    }
}

}  // namespace

TEST_CASE("a thin map behaves as std::map under random changes", "[base]") {
    std::mt19937 random(1);
    const auto alive = std::make_shared<int>();
    thin::map<std::size_t, counted_item> tested;
    std::map<std::size_t, counted_item> model;
    const auto same = [](const auto& a, const auto& b) { return a.first == b.first && a.second == b.second; };
    for (unsigned step = 0; step < 5000; ++step) {
        const std::size_t choice = random() % 11;
        const std::size_t key = random() % (1 + step / 25);
        REQUIRE(change_map(tested, choice, key, {step, alive}) == change_map(model, choice, key, {step, alive}));
        REQUIRE(std::equal(tested.begin(), tested.end(), model.begin(), model.end(), same));
        REQUIRE(static_cast<std::size_t>(alive.use_count()) == 1 + 2 * tested.size());
    }
    tested.clear();
    model.clear();
    CHECK(alive.use_count() == 1);
}

TEST_CASE("a thin deque behaves as std::deque under random changes", "[base]") {
    std::mt19937 random(1);
    const auto alive = std::make_shared<int>();
    thin::deque<counted_item> tested;
    std::deque<counted_item> model;
    for (unsigned step = 0; step < 2000; ++step) {
        const std::size_t choice = random() % 6;
        const std::size_t count = random() % 100;
        change_deque(tested, choice, count, {step, alive});
        change_deque(model, choice, count, {step, alive});
        REQUIRE(std::equal(tested.begin(), tested.end(), model.begin(), model.end()));
        REQUIRE(static_cast<std::size_t>(alive.use_count()) == 1 + 2 * tested.size());
        if (count < model.size()) REQUIRE((tested[count] == model[count] && tested.back() == model.back()));
    }
}

TEST_CASE("an item of a thin deque stays at its address", "[base]") {
    thin::deque<int> numbers;
    numbers.push_back(1);
    const int* const first = &numbers.front();
    for (int i = 0; i < 10'000; ++i) numbers.push_back(i);
    CHECK(first == &numbers.front());
}

TEST_CASE("a thin shared object ends with its last owner, also while it is watched", "[base]") {
    const auto alive = std::make_shared<int>();
    auto owner = thin::make_shared<const counted_item>(7u, alive);
    const std::weak_ptr<const counted_item> watcher = owner;
    CHECK(watcher.lock()->first == 7);
    owner.reset();
    CHECK(watcher.expired());
    CHECK(alive.use_count() == 1);
}

TEST_CASE("thin::make_shared serves objects that throw, are aligned, or know their owner", "[base]") {
    struct throwing {
        throwing() { throw std::runtime_error("not constructed"); }
        ~throwing() { FAIL_CHECK("destroyed"); }
    };
    struct alignas(256) aligned {};
    struct knowing : std::enable_shared_from_this<knowing> {};
    CHECK_THROWS_AS(thin::make_shared<throwing>(), std::runtime_error);
    CHECK(reinterpret_cast<std::uintptr_t>(thin::make_shared<aligned>().get()) % 256 == 0);
    CHECK_FALSE(thin::make_shared<knowing>()->weak_from_this().expired());
}

TEST_CASE("thin::erase_if keeps the other items of a vector in order", "[base]") {
    std::vector<std::string> words{"a", "", "b", "", "", "c", ""};
    CHECK(thin::erase_if(words, [](const std::string& word) { return word.empty(); }) == 4);
    CHECK(words == std::vector<std::string>{"a", "b", "c"});
}
