// How reports print the user's values, and into which kinds they sort them.
#include <tests/catch.hpp>

#include <sim/user_machine/field_printer.hpp>
#include <sim/user_machine/value_kind.hpp>

#include <cereal/types/base_class.hpp>
#include <cereal/types/chrono.hpp>
#include <cereal/types/map.hpp>
#include <cereal/types/memory.hpp>
#include <cereal/types/optional.hpp>
#include <cereal/types/string.hpp>
#include <cereal/types/variant.hpp>
#include <cereal/types/vector.hpp>

namespace field_printer_test {

using lockstep::sim::detail::kind_of_value;

enum class colour : char { red, green };
enum side { left, right };
struct reset {};
template <class T>
struct box {
    T held{};
    int count = 2;
    void serialize(auto& ar) { ar & held & CEREAL_NVP(count); }
};
struct crate : box<bool> {
    int sizes[2] = {3, 4};
    void serialize(auto& ar) { ar(cereal::base_class<box<bool>>(this), sizes); }
};

std::string printed(const auto& value) { return lockstep::sim::fields_of(value, 1); }

TEST_CASE("a value is printed with the names of the user's types") {
    CHECK(printed(box<std::optional<int>>()) == "box{nullopt, 2}");
    CHECK(printed(box<std::optional<std::string>>{"a\n"}) == R"(box{"a\x0a", 2})");
    CHECK(printed(std::variant<int, reset>(reset())) == "reset{}");
    CHECK(printed(std::vector{colour::green, colour{9}, colour{99}}) == "{colour::green, colour(9), colour(99)}");
    CHECK(printed(right) == "side::right");
    CHECK(printed(std::map<int, std::chrono::seconds>{{1, std::chrono::seconds(5)}}) == "{{1, 5s}}");
    CHECK(printed(box<std::unique_ptr<int>>()) == "box{nullptr, 2}");
    CHECK(printed(crate()) == "crate{{false, 2}, 3, 4}");
}

TEST_CASE("the kind of a value shows its choices, but not its data") {
    CHECK(kind_of_value(std::variant<box<int>, colour>()) == "box");
    CHECK(kind_of_value(std::variant<colour, int>()) == "colour::red");
    CHECK(kind_of_value(box<bool>()) == "{false, _}");
    CHECK(kind_of_value(box<int>()).empty());
}

}  // namespace field_printer_test
