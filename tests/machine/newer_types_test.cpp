// std::expected and the flat containers, without cereal's headers for maps and sets.
#include <lockstep/cluster/machine/replicable.hpp>

#include <tests/catch.hpp>

#include <cereal/types/string.hpp>
#include <cereal/types/utility.hpp>
#include <cereal/types/variant.hpp>
#include <cereal/types/vector.hpp>

#include <expected>
#include <flat_map>
#include <flat_set>
#include <numeric>

using namespace lockstep;

namespace {

template <class T>
shared_bytes written(const T& value) {
    return archives::to_bytes(value, 1);
}
template <class T>
T read_back(const shared_bytes& bytes, T value = T()) {
    archives::read_value(bytes, value, 1);
    return value;
}

struct counting_less {
    static inline std::size_t calls = 0;
    bool operator()(int a, int b) const {
        ++calls;
        return a < b;
    }
};

enum class own_saved : std::uint8_t {};
template <class T>
void save(auto& ar, const std::expected<T, own_saved>& outcome) {
    ar(outcome.value_or(0));
}
template <class T>
void load(auto& ar, std::expected<T, own_saved>& outcome) {
    ar(outcome.emplace());
}
enum class own_serialized : std::uint8_t {};
void serialize(auto& ar, std::expected<int, own_serialized>& outcome) { ar(*outcome); }

}  // namespace

TEST_CASE("an expected has the bytes of a variant") {
    using outcome = std::expected<std::string, int>;
    const outcome good = "done", bad = std::unexpected(7);
    CHECK(written(good) == written(std::variant<std::string, int>("done")));
    CHECK(written(bad) == written(std::variant<std::string, int>(7)));
    CHECK((read_back(written(good), bad) == good));
    CHECK((read_back(written(bad), good) == bad));
    CHECK_THROWS_AS(read_back<outcome>(written(std::pair(2, 7))), unfitting_bytes);

    using plain = std::expected<void, int>;
    CHECK(read_back(written(plain()), plain(std::unexpect, 7)).has_value());
    CHECK(read_back<plain>(written(bad)).error() == 7);
    CHECK(archives::layout_of<plain>(1) == "one_of(|i32)");
}

TEST_CASE("a flat container has the bytes of a vector of its items") {
    const std::vector<std::pair<int, std::string>> pairs{{1, "a"}, {2, "c"}, {2, "b"}, {2, "d"}};
    using multimap = std::flat_multimap<int, std::string>;
    CHECK(written(read_back(written(pairs), multimap{{9, "stale"}})) == written(pairs));
    const std::flat_map<int, std::string> map{{1, "a"}, {2, "b"}};
    CHECK(written(map) == written(std::vector<std::pair<int, std::string>>(map.begin(), map.end())));
    CHECK((read_back<std::flat_map<int, std::string>>(written(map)) == map));
    CHECK(written(read_back<std::flat_set<int>>(written(std::vector{3, 1, 3}))) == written(std::vector{1, 3}));
    CHECK(archives::layout_of<multimap>(1) == "list(i32 string)");
}

TEST_CASE("a flat container loads in linear time") {
    std::vector<int> keys(4096);
    std::ranges::iota(keys, 0);
    CHECK(read_back<std::flat_multiset<int, counting_less>>(written(keys)).size() == keys.size());
    CHECK(counting_less::calls <= 3 * keys.size());
}

TEST_CASE("a program's own functions for an expected keep their bytes") {
    CHECK(written(std::expected<int, own_saved>(5)) == written(5));
    CHECK(*read_back<std::expected<int, own_saved>>(written(5)) == 5);
    CHECK(*read_back<std::expected<int, own_serialized>>(written(5)) == 5);
    CHECK(archives::layout_of<std::expected<int, own_serialized>>(1) == "i32");
}
