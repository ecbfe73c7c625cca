// Which changes of a command count, which commands a changed program may send, and in which version.
#include <lockstep/cluster/machine/replicable.hpp>
#include <lockstep/cluster/machine/shape_gate.hpp>

#include <tests/catch.hpp>

#include <cereal/types/array.hpp>
#include <cereal/types/map.hpp>
#include <cereal/types/memory.hpp>
#include <cereal/types/optional.hpp>
#include <cereal/types/string.hpp>
#include <cereal/types/unordered_set.hpp>
#include <cereal/types/utility.hpp>
#include <cereal/types/variant.hpp>
#include <cereal/types/vector.hpp>

#include <expected>
#include <flat_map>
#include <flat_set>

using namespace lockstep;

namespace {

template <class T>
command_shape shape() {
    return archives::shape_archive::shape_of<T>(1);
}
template <class A, class B>
bool conflict() {
    return shapes_conflict(shape<A>(), shape<B>());
}

template <class Command, std::uint32_t Version = 1>
struct taker_of {
    static constexpr std::uint32_t version = Version;
    using command = Command;
    using answer = bool;
    static bool apply(const command&) { return true; }
    void serialize(auto&) {}
};

struct labelled {
    std::string label = "a default";
    void serialize(auto& ar) { ar& CEREAL_NVP(label); }
};
struct coloured : labelled {
    enum class colour : std::int32_t { red } tint{};
    void serialize(auto& ar) { ar(cereal::base_class<labelled>(this), tint); }
};
struct as_minimal_text {
    std::string save_minimal(const auto&) const { return "a default"; }
    void load_minimal(const auto&, const std::string&) {}
};
struct behind_a_pointer {
    std::unique_ptr<int> value;
    void save(auto& ar) const {
        REQUIRE(value);
        ar(*value);
    }
    void load(auto& ar) {
        value = std::make_unique<int>();
        ar(*value);
    }
};
struct for_two_archives {
    int value = 0;
    void save(archives::writer& ar) const { ar(value); }
    void load(archives::reader& ar) { ar(value); }
};
template <class Leaf>
struct branching {
    std::variant<Leaf, std::vector<branching>> content;
    void serialize(auto& ar) { ar(content); }
};

struct growing {
    static constexpr std::uint32_t dated = 20'300'101;
    std::unordered_set<int> first{};
    int second = 5, third = 0;
    void serialize(auto& ar) {
        ar(first);
        if (ar.version() >= 2) ar(second);
        if (ar.version() >= dated) ar(third);
    }
};

}  // namespace

TEST_CASE("a changed field is a conflict, also where the default value does not hold it") {
    using two = std::pair<int, int>;
    CHECK(conflict<int, two>());
    CHECK(conflict<int, float>());
    CHECK(conflict<std::pair<int, char>, std::pair<char, int>>());
    CHECK(conflict<std::vector<int>, std::vector<two>>());
    CHECK(conflict<std::pair<std::vector<int>, int>, std::vector<two>>());
    CHECK(conflict<std::map<int, int>, std::map<int, two>>());
    CHECK(conflict<std::flat_map<int, int>, std::flat_map<int, two>>());
    CHECK(conflict<std::expected<void, int>, std::expected<void, two>>());
    CHECK(conflict<std::optional<int>, std::optional<two>>());
    CHECK(conflict<std::unique_ptr<int>, std::unique_ptr<two>>());
    CHECK(conflict<std::shared_ptr<int>, std::shared_ptr<two>>());
    CHECK(conflict<std::array<int, 2>, std::array<int, 3>>());
    CHECK(conflict<std::variant<char, int>, std::variant<char, two>>());
    CHECK(conflict<std::variant<char, int>, std::variant<char, two, int>>());
    CHECK(conflict<branching<int>, branching<two>>());
    CHECK(conflict<std::pair<for_two_archives, int>, std::pair<for_two_archives, two>>());
}

TEST_CASE("types with the same bytes have the same shape") {
    CHECK(shape<coloured>() == shape<std::pair<std::string, int>>());
    CHECK(shape<as_minimal_text>() == shape<std::vector<std::uint8_t>>());
    CHECK(shape<std::map<int, int>>() == shape<std::vector<std::array<int, 2>>>());
    CHECK(shape<std::flat_multimap<int, int>>() == shape<std::map<int, int>>());
    CHECK(shape<std::flat_set<int>>() == shape<std::vector<int>>());
    CHECK(shape<std::expected<int, float>>() == shape<std::variant<int, float>>());
    CHECK(shape<behind_a_pointer>() == shape<int>());
    CHECK(shape<int>() == command_shape{{0, mix64(4)}});
}

TEST_CASE("a new alternative may hold a variant that old ones hold too") {
    using value = std::variant<char, float>;
    using grown = std::variant<value, std::pair<value, value>>;
    const auto is_old = [](const grown& command) {
        return archives::shape_archive::keeps_to<grown>(shape<std::variant<value>>(), archives::to_bytes(command, 1),
                                                        1);
    };
    CHECK(is_old(value('a')));
    CHECK_FALSE(is_old(std::pair<value, value>()));
}

TEST_CASE("of a variant that has grown, only the new alternatives are refused") {
    using grown = std::vector<std::variant<char, int, float>>;
    shape_gate gate(kind_of<taker_of<grown>>());
    const auto judge = [&](const grown& command, bool may_wait = false) {
        return gate.judge(encode_machine_command({.bytes = archives::to_bytes(command, 1)}), may_wait);
    };
    gate.set_agreed({{1, shape<std::vector<std::variant<char, int>>>()}});
    CHECK(!gate.is_open());
    CHECK(judge({'a', 1}) == shape_gate::verdict::send);
    CHECK(judge({'a', 1.0F}, /*may_wait=*/true) == shape_gate::verdict::wait);
    CHECK(judge({'a', 1.0F}) == shape_gate::verdict::refuse);
    gate.set_agreed(gate.own());
    CHECK(gate.is_open());
}

TEST_CASE("a command with a flat map is sent while members of release 0.6 remain") {
    shape_gate gate(kind_of<taker_of<std::flat_map<int, int>>>());
    const command_shape only_a_length{{0, mix64(64)}};
    gate.set_agreed({{1, only_a_length}});
    CHECK(gate.is_open());
    CHECK(gate.conflicting_version() == 0);
    gate.set_agreed({{1, shape<std::flat_map<int, float>>()}});
    CHECK(gate.conflicting_version() == 1);
}

TEST_CASE("a majority sets the first shape, and only all members change it") {
    const command_shapes before{{1, {{0, 1}}}}, after{{1, {{0, 2}}}};
    shape_table table;
    table.set_members({node_id(1), node_id(2), node_id(3)});
    table.take({node_id(1), after});
    table.take({node_id(4), after});
    table.take({node_id(2), before});
    CHECK(table.agreed().empty());
    table.take({node_id(3), before});
    table.take({node_id(2), after});
    CHECK(table.agreed() == before);
    table.set_members({node_id(1), node_id(2)});
    CHECK(table.agreed() == after);
}

TEST_CASE("without version_of(), a command has the lowest version that keeps its fields") {
    using taker = taker_of<growing, growing::dated + 7>;
    CHECK(version_of<taker>({.first = {1, 2, 3, 50, 700, 14, 27}}) == 1);
    CHECK(version_of<taker>({.second = 0}) == 2);
    CHECK(version_of<taker>({.third = 1}) == growing::dated);
    CHECK(shapes_of(kind_of<taker>()).size() == shaped_versions_max);
}
