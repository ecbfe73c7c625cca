// The archives for the user's types: what they can hold, and what damaged bytes can do.
#include <lockstep/cluster/machine/replicable.hpp>

#include <tests/catch.hpp>

#include <cereal/types/array.hpp>
#include <cereal/types/base_class.hpp>
#include <cereal/types/deque.hpp>
#include <cereal/types/forward_list.hpp>
#include <cereal/types/list.hpp>
#include <cereal/types/map.hpp>
#include <cereal/types/memory.hpp>
#include <cereal/types/optional.hpp>
#include <cereal/types/queue.hpp>
#include <cereal/types/set.hpp>
#include <cereal/types/string.hpp>
#include <cereal/types/tuple.hpp>
#include <cereal/types/unordered_map.hpp>
#include <cereal/types/unordered_set.hpp>
#include <cereal/types/variant.hpp>
#include <cereal/types/vector.hpp>

#include <flat_map>
#include <flat_set>

using namespace lockstep;

namespace {

template <class T>
shared_bytes written(const T& value, std::uint32_t version = 1) {
    byte_sink to;
    archives::write_value(to, value, version);
    return shared_bytes(std::move(to.held()));
}
template <class T>
T read_back(const shared_bytes& bytes, std::uint32_t version = 1) {
    T value{};
    archives::read_value(bytes, value, version);
    return value;
}

enum class colour : std::int8_t { red = -1, green = 4 };

struct nothing {
    void serialize(auto&) {}
    friend bool operator==(const nothing&, const nothing&) = default;
};

struct everything {
    std::int16_t small = 0;
    double real = 0;
    colour tint = colour::green;
    log_index index;
    shared_bytes bytes;
    std::u32string wide;
    std::vector<bool> flags;
    std::vector<float> reals;
    std::array<std::int32_t, 2> pair{};
    std::deque<std::string> texts;
    std::list<std::optional<char>> letters;
    std::map<std::string, std::set<int>> sets;
    std::unordered_map<int, std::variant<std::monostate, std::string>> hashed;
    std::tuple<bool, std::uint8_t> tuple;

    void serialize(auto& ar) {
        ar(CEREAL_NVP(small), real, tint, index, bytes, wide, flags, reals, pair, texts, letters, sets, hashed, tuple);
    }
    friend bool operator==(const everything&, const everything&) = default;
};

everything sample() {
    return {-2,
            0.25,
            colour::red,
            log_index(9),
            shared_bytes::copy_of("raw"),
            U"wide",
            {true, false},
            {1.5F, -3},
            {7, -8},
            {"a", ""},
            {'x', std::nullopt},
            {{"s", {1, 2}}},
            {{1, "one"}, {2, std::monostate{}}},
            {true, 200}};
}

/// Counts the objects that a load creates.
struct counted {
    static inline std::size_t made = 0;
    counted() { ++made; }
    std::array<std::uint64_t, 64> fields{};
    void serialize(auto& ar) { ar(fields); }
};

struct growing {
    int old_field = 0;
    int new_field = -1;
    void serialize(auto& ar) {
        ar(old_field);
        if (ar.version() >= 2) ar(new_field);
    }
};

/// Notes where its deferred field will be loaded.
struct deferring {
    int late = 0;
    const int* target = nullptr;
    void serialize(auto& ar) {
        target = &late;
        ar(cereal::defer(late));
    }
};
struct deferring_items {
    std::vector<deferring> items;
    void serialize(auto& ar) {
        ar(items);
        for (const deferring& item : items) REQUIRE(item.target == &item.late);
        ar.serializeDeferments();
    }
};

struct shared_base {
    int number = 0;
    void serialize(auto& ar) { ar(number); }
};
struct with_virtual_base : virtual shared_base {
    void serialize(auto& ar) { ar(cereal::virtual_base_class<shared_base>(this)); }
};

struct by_tens {
    bool operator()(int a, int b) const { return a / 10 < b / 10; }
    void serialize(auto&) {}
};

struct with_a_field_named_version {
    using command = int;
    using answer = int;
    std::uint64_t version = 7;
    static int apply(int number) { return number; }
    void serialize(auto& ar) { ar(version); }
};
static_assert(version_of_machine<with_a_field_named_version>() == 1);

}  // namespace

TEST_CASE("the standard types that cereal knows are read back as they were written") {
    CHECK(read_back<everything>(written(sample())) == sample());
    CHECK(*read_back<std::unique_ptr<int>>(written(std::make_unique<int>(5))) == 5);
}

TEST_CASE("numbers are little-endian, and lengths have 64 bits") {
    const std::tuple<std::int16_t, std::string> value{-2, "ab"};
    CHECK(as_text(written(value).view()) == std::string_view("\xfe\xff\2\0\0\0\0\0\0\0ab", 12));
}

TEST_CASE("a value can be written and read in pieces of any size") {
    const std::size_t piece_bytes = GENERATE(1U, 3U, 64U);
    std::deque<shared_bytes> pieces;
    byte_sink to(piece_bytes, [&](byte_view piece) { pieces.push_back(shared_bytes::copy_of(piece)); });
    archives::write_value(to, sample(), 1);
    CHECK(to.held().size() <= piece_bytes);
    pieces.push_back(shared_bytes::copy_of(byte_view(to.held())));
    byte_source from(to.size(), [&] {
        shared_bytes next = pieces.front();
        pieces.pop_front();
        return next;
    });
    everything value;
    archives::read_value(from, value, 1);
    CHECK(value == sample());
}

TEST_CASE("bytes that end early or late are refused") {
    const shared_bytes whole = written(sample());
    for (std::size_t size = 0; size < whole.size(); ++size)
        CHECK_THROWS_AS(read_back<everything>(whole.slice(0, size)), unfitting_bytes);
    CHECK_THROWS_AS(read_back<int>(written(std::int64_t{1})), unfitting_bytes);
    CHECK_THROWS_AS(read_back<bool>(written(std::uint8_t{2})), unfitting_bytes);
}

TEST_CASE("a damaged length creates no more items than the bytes hold") {
    const shared_bytes huge = written(std::uint64_t{1} << 40);
    CHECK_THROWS_AS(read_back<std::string>(huge), unfitting_bytes);
    CHECK_THROWS_AS(read_back<std::vector<bool>>(huge), unfitting_bytes);
    CHECK_THROWS_AS((read_back<std::unordered_map<int, int>>(huge)), unfitting_bytes);

    const shared_bytes two_items_long = written(std::string(1024, 'x'));
    std::vector<std::uint64_t> numbers;
    CHECK_THROWS_AS(archives::read_value(two_items_long, numbers, 1), unfitting_bytes);
    CHECK(numbers.capacity() == 0);
    counted::made = 0;
    CHECK_THROWS_AS(read_back<std::vector<counted>>(two_items_long), unfitting_bytes);
    CHECK_THROWS_AS(read_back<std::deque<counted>>(two_items_long), unfitting_bytes);
    CHECK_THROWS_AS(read_back<std::list<counted>>(two_items_long), unfitting_bytes);
    CHECK_THROWS_AS(read_back<std::forward_list<counted>>(two_items_long), unfitting_bytes);
    CHECK(counted::made == 4 * 3);
}

TEST_CASE("a sequence of items without fields keeps its length") {
    const std::tuple<std::vector<nothing>, std::uint8_t> value{std::vector<nothing>(100), 7};
    CHECK(read_back<std::remove_const_t<decltype(value)>>(written(value)) == value);
}

TEST_CASE("the items of a vector can defer a field") {
    const auto loaded = read_back<deferring_items>(written(deferring_items{{{1}, {2}, {3}}}));
    CHECK(loaded.items.at(0).late == 1);
    CHECK(loaded.items.at(2).late == 3);
}

TEST_CASE("each item of a vector or multimap loads its virtual base") {
    std::vector<std::vector<with_virtual_base>> rows(8, std::vector<with_virtual_base>(5));
    rows[7][0].number = 7;
    CHECK(read_back<decltype(rows)>(written(rows)).at(7).at(0).number == 7);
    const std::multimap<int, with_virtual_base> map{{1, rows[0][0]}, {2, rows[7][0]}};
    CHECK(read_back<std::multimap<int, with_virtual_base>>(written(map)).rbegin()->second.number == 7);
}

TEST_CASE("serialize() can ask which version wrote the bytes") {
    CHECK(read_back<growing>(written(growing{1, 2}, 1), 1).new_field == -1);
    CHECK(read_back<growing>(written(growing{1, 2}, 2), 2).new_field == 2);
}

TEST_CASE("equal keys keep their order") {
    const std::multimap<int, char> map{{1, 'a'}, {1, 'b'}, {1, 'c'}, {0, 'd'}};
    CHECK(read_back<std::multimap<int, char>>(written(map)) == map);
    const std::multiset<int, by_tens> set{11, 12, 13, 1};
    CHECK(read_back<std::multiset<int, by_tens>>(written(set)) == set);
    CHECK(written(read_back<std::flat_multimap<int, char>>(written(map))) == written(map));
    CHECK(written(read_back<std::flat_multiset<int, by_tens>>(written(set))) == written(set));

    const auto keeps_order = []<class Unordered>(const Unordered& items) {
        const auto loaded = read_back<Unordered>(written(items));
        const auto [first, last] = items.equal_range(1);
        const auto [first_loaded, last_loaded] = loaded.equal_range(1);
        return std::equal(first, last, first_loaded, last_loaded);
    };
    CHECK(keeps_order(std::unordered_multimap<int, char>(map.begin(), map.end())));
    using tens = decltype([](int n) { return std::hash<int>()(n / 10); });
    using same_tens = decltype([](int a, int b) { return a / 10 == b / 10; });
    CHECK(keeps_order(std::unordered_multiset<int, tens, same_tens>{1, 2, 30, 3}));

    std::priority_queue<int, std::vector<int>, by_tens> queue;
    for (int job = 1; job <= 7; ++job) queue.push(job);
    for (auto loaded = read_back<decltype(queue)>(written(queue)); !queue.empty(); queue.pop(), loaded.pop())
        CHECK(loaded.top() == queue.top());
}

TEST_CASE("an archive notices a stop at its next field") {
    const stop_flag stop = true;
    byte_sink to;
    to.stop_at(stop);
    CHECK_THROWS_AS(archives::write_value(to, 1, 1), broken_pipe);
    const shared_bytes bytes = written(1);
    byte_source from(bytes.view());
    from.stop_at(stop);
    int value = 0;
    CHECK_THROWS_AS(archives::read_value(from, value, 1), broken_pipe);
}
