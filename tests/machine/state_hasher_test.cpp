// The hash of a state tells different states apart, and never equal ones.
#include <lockstep/cluster/machine/archives.hpp>
#include <lockstep/cluster/machine/outcomes/hash_budget.hpp>

#include <tests/catch.hpp>

#include <cereal/types/map.hpp>
#include <cereal/types/memory.hpp>
#include <cereal/types/queue.hpp>
#include <cereal/types/string.hpp>
#include <cereal/types/unordered_map.hpp>
#include <cereal/types/unordered_set.hpp>
#include <cereal/types/utility.hpp>
#include <cereal/types/vector.hpp>

#include <algorithm>
#include <limits>
#include <numeric>

using namespace lockstep;

namespace {

state_hash hash_of(const auto& state) {
    state_hasher hasher;
    byte_sink to(hasher, std::numeric_limits<std::uint64_t>::max());
    archives::write_value(to, state, 1);
    return hasher.finish();
}
bool differ(const auto& a, const auto& b) { return states_differ(hash_of(a), hash_of(b)); }

/// The same items in two tables that iterate differently.
template <class Table>
std::pair<Table, Table> reordered(const auto& item_of) {
    Table a, b;
    b.reserve(1000);
    for (int i = 0; i < 50; ++i) {
        a.insert(item_of(i));
        b.insert(item_of(49 - i));
    }
    REQUIRE_FALSE(std::ranges::equal(a, b, [](const auto& x, const auto& y) { return x == y; }));
    return {a, b};
}

struct pair_of_numbers {
    int first = 0, second = 0;
    void serialize(auto& ar) { ar(first, second); }
    friend bool operator==(const pair_of_numbers&, const pair_of_numbers&) = default;
};
struct renamed_and_nested {
    struct part {
        int id = 0;
        void serialize(auto& ar) { ar(CEREAL_NVP(id)); }
    } left, right;
    void serialize(auto& ar) { ar & left & right; }
};
struct with_class_version {
    int number = 0;
    template <class Archive>
    void serialize(Archive& ar, std::uint32_t) {
        ar(number);
    }
    friend bool operator==(const with_class_version&, const with_class_version&) = default;
};
struct listed_by_hand {
    std::unordered_set<int> numbers;
    void save(auto& ar) const { ar(std::vector(numbers.begin(), numbers.end())); }
};

struct partly_computed {
    pair_of_numbers plain;
    void save(auto& ar) const { ar(plain.first + plain.second, plain); }
};

}  // namespace

TEST_CASE("a state's hash sees each value and its place") {
    CHECK(differ(pair_of_numbers{1, 2}, pair_of_numbers{1, 3}));
    CHECK(differ(pair_of_numbers{1, 2}, pair_of_numbers{2, 1}));
    using balances = std::unordered_map<std::string, int>;
    CHECK(differ(balances{{"a", 90}, {"b", 110}}, balances{{"a", 110}, {"b", 90}}));
    std::vector<int> numbers(5000);
    std::ranges::iota(numbers, 0);
    std::vector<int> swapped = numbers;
    std::swap_ranges(swapped.begin() + 1022, swapped.begin() + 2046, swapped.begin() + 2046);  // two whole blocks
    CHECK(differ(numbers, swapped));
    CHECK(differ(partly_computed{{1, 2}}, partly_computed{{2, 1}}));
    CHECK(differ(listed_by_hand{{1, 2}}, listed_by_hand{{1, 3}}));
}

TEST_CASE("a state's hash ignores names, nesting and the choice of a container") {
    CHECK(hash_of(pair_of_numbers{1, 2}) == hash_of(renamed_and_nested{{1}, {2}}));
    CHECK_FALSE(differ(std::map<int, int>{{1, 2}, {3, 4}}, std::unordered_map<int, int>{{1, 2}, {3, 4}}));
    const std::map<int, int> tree{{1, 2}, {3, 4}};
    const std::unordered_map<int, int> table(tree.begin(), tree.end());
    CHECK_FALSE(differ(std::pair(tree, table), std::pair(table, tree)));
    const double nan = std::numeric_limits<double>::quiet_NaN();
    CHECK(hash_of(std::vector{nan}) == hash_of(std::vector{-nan}));
}

TEST_CASE("a state's hash ignores the order of unordered containers, however they are written") {
    const auto [a, b] = reordered<std::unordered_set<int>>([](int i) { return i * 7919; });
    CHECK(hash_of(a) == hash_of(b));
    CHECK_FALSE(differ(listed_by_hand{a}, listed_by_hand{b}));

    const auto [c, d] = reordered<std::unordered_map<int, with_class_version>>(
        [](int i) { return std::pair(i, with_class_version{i}); });
    CHECK(hash_of(c) == hash_of(d));

    const std::vector shared{std::make_shared<int>(1), std::make_shared<int>(2), std::make_shared<int>(3)};
    const auto [e, f] = reordered<std::unordered_map<int, std::shared_ptr<int>>>(
        [&](int i) { return std::pair(i, shared[static_cast<std::size_t>(i % 7 % 3)]); });
    CHECK_FALSE(differ(e, f));

    std::priority_queue<int> rising, falling;
    for (int i = 0; i < 9; ++i) {
        rising.push(i);
        falling.push(8 - i);
    }
    CHECK_FALSE(differ(rising, falling));
}

TEST_CASE("hashing keeps to its share of the time, however long one hash takes") {
    using namespace std::chrono_literals;
    const duration cost = GENERATE(duration(1ms), duration(7s));
    time_share share(25);
    const time_point begin(1h);
    duration spent{};
    time_point now = begin;
    for (; now < begin + 10h; now += 10ms) {
        if (!share.allows(now)) continue;
        spent += cost;
        now += cost;
        share.spend(cost, now);
    }
    CHECK(spent > (now - begin) / 30);
    CHECK(spent < (now - begin) / 24);
}
