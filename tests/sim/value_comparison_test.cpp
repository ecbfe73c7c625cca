// The comparisons of answers and of states: what they tell apart, and that they compile for awkward types.
#include <tests/catch.hpp>

#include <sim/user_machine/state_comparison.hpp>
#include <sim/user_machine/value_comparison.hpp>

#include <lockstep/base/ids.hpp>

#include <any>
#include <atomic>
#include <chrono>
#include <expected>
#include <filesystem>
#include <flat_map>
#include <flat_set>
#include <limits>
#include <map>
#include <mutex>
#include <queue>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <vector>

namespace value_comparison_test {

using lockstep::sim::detail::seem_equal;

struct plain {
    bool flag = false;
    long number = 0;
};
template <class T>
struct holder {
    char before = 0;
    T held{};
};
struct with_arrays {
    plain cells[2][2];
    unsigned bits : 3 = 0;
};
struct header {
    long id = 0;
};
struct derived : header {
    long number = 0;
};
struct with_nan {
    double mean = std::numeric_limits<double>::quiet_NaN();
    long number = 0;
    bool operator==(const with_nan&) const = default;
};
struct with_cache {
    std::string text;
    long cache = 0;
    bool operator==(const with_cache& other) const { return text == other.text; }
};
struct with_broken_equality {
    std::vector<plain> items;
    bool operator==(const with_broken_equality&) const = default;
};
struct tree {
    std::vector<tree> children;
    std::shared_ptr<tree> link;
};

struct padded_derived : plain {
    std::string text;
};
class with_private_items {
public:
    bool operator==(const with_private_items&) const = default;

private:
    std::vector<plain> items_;
};
struct with_union {
    bool is_real = false;
    union {
        int whole = 0;
        float real;
    };
};
struct needs_argument {
    explicit needs_argument(int) {}
};
struct with_constructed_field {
    int number = 0;
    needs_argument field{1};
};
struct with_reference {
    int number = 0;
    int& alias = number;
};

template <class T>
lockstep::sim::detail::field_findings as_states(const T& a, const T& b) {
    lockstep::sim::detail::field_findings found;
    lockstep::sim::detail::state_comparison::run(a, b, found);
    return found;
}

template <class T>
bool notices(auto change) {
    const holder<T> before;
    holder<T> after;
    CHECK(seem_equal(before, after));
    change(after.held);
    const auto found = as_states(before, after);
    CHECK((found.differing.empty() && found.hidden.empty()) == seem_equal(before, after));
    return !seem_equal(before, after);
}
template <class T>
bool tells_apart(T a, T b) {
    const holder<T> first{0, std::move(a)}, second{0, std::move(b)};
    CHECK(as_states(first, first).differing.empty());
    CHECK(as_states(first, second).differing.size() == 1);
    return seem_equal(first, first) && !seem_equal(first, second);
}
template <class... T>
bool equal_themselves() {
    CHECK((as_states(holder<T>(), holder<T>()).differing.empty() && ...));
    return ((seem_equal(T(), T()) && seem_equal(holder<T>(), holder<T>())) && ...);
}

TEST_CASE("a field that differs is found at any depth, without operator==") {
    const plain one{true, 1}, two{true, 2};
    CHECK(tells_apart(one, two));
    CHECK(tells_apart<std::vector<plain>>({one}, {two}));
    CHECK(tells_apart<std::array<plain, 1>>({one}, {two}));
    CHECK(tells_apart<std::map<int, plain>>({{0, one}}, {{0, two}}));
    CHECK(tells_apart<std::flat_map<int, plain>>({{0, one}}, {{0, two}}));
    CHECK(tells_apart<std::flat_set<int>>({1}, {2}));
    CHECK(tells_apart<std::expected<plain, int>>(one, two));
    CHECK(tells_apart<std::expected<void, plain>>(std::unexpected(one), std::unexpected(two)));
    CHECK(tells_apart<std::optional<plain>>(one, two));
    CHECK(tells_apart<std::variant<int, plain>>(one, two));
    CHECK(tells_apart(std::make_unique<plain>(one), std::make_unique<plain>(two)));
    CHECK(tells_apart<with_broken_equality>({{one}}, {{two}}));
    CHECK(tells_apart<std::vector<bool>>({true}, {false}));
    CHECK(tells_apart(lockstep::log_index(1), {}));
    CHECK(tells_apart(lockstep::shared_bytes::copy_of("a"), {}));
    CHECK(tells_apart(std::chrono::seconds(1), {}));
    CHECK(notices<with_arrays>([](auto& v) { v.cells[1][1].number = 1; }));
    CHECK(notices<with_arrays>([](auto& v) { v.bits = 1; }));
    CHECK(notices<derived>([](auto& v) { v.number = 1; }));
    CHECK(notices<tree>([](auto& v) { v.children.emplace_back(); }));
}

TEST_CASE("a NaN equals a NaN, and hides no other field") {
    CHECK(equal_themselves<with_nan>());
    CHECK_FALSE(seem_equal(with_nan(), with_nan{.number = 1}));
}

TEST_CASE("a field that operator== ignores may differ") {
    CHECK_FALSE(notices<with_cache>([](auto& v) { v.cache = 1; }));
    CHECK(notices<with_cache>([](auto& v) { v.text = "other"; }));
}

TEST_CASE("types whose fields cannot be compared count as equal") {
    CHECK(equal_themselves<padded_derived, with_private_items, with_union, with_constructed_field, with_reference,
                           std::queue<plain>, std::atomic<int>, std::any, std::filesystem::path, std::monostate,
                           std::shared_ptr<void>, std::unique_ptr<int[]>, std::tuple<>, std::mutex,
                           std::function<void()>>());
}

TEST_CASE("each differing field of a state is named, whatever the order of its unordered containers") {
    struct state {
        std::unordered_multimap<int, plain> items;
        std::unordered_set<int> keys;
        std::queue<int> waiting{};
        std::unordered_set<int>::iterator cache = keys.begin();
        with_private_items closed{};
    };
    const state a{{{1, {true, 1}}, {1, {true, 2}}, {2, {}}}, {1, 2}};
    state b{{{2, {}}, {1, {true, 2}}, {1, {true, 1}}}, {2, 1}};
    CHECK(as_states(a, b).differing.empty());
    CHECK(as_states(a, b).hidden == std::set<std::string>{"field 5 of state"});

    b.items.find(2)->second.number = 7;
    b.keys = {1, 3};
    b.waiting.push(1);
    const std::map<std::string, std::string> expected = {{"field 2 of plain", "0 instead of 7"},
                                                         {"field 2 of state", "other keys"},
                                                         {"field 3 of state", "size 0 instead of 1"}};
    CHECK(as_states(a, b).differing == expected);
}

TEST_CASE("the comparison of a cycle of pointers ends") {
    const auto ring = std::make_shared<tree>();
    ring->link = ring;
    CHECK(seem_equal(ring, ring));
    CHECK(as_states(ring, ring).differing.empty());
    ring->link.reset();
}

}  // namespace value_comparison_test
