// Which changes of a stored type are noticed, and which raise no alarm.
#include <lockstep/cluster/machine/cluster_time.hpp>
#include <lockstep/cluster/machine/shape_archive.hpp>

#include <tests/catch.hpp>
#include <tests/machine/versioned_page.hpp>

#include <cereal/types/array.hpp>
#include <cereal/types/chrono.hpp>
#include <cereal/types/deque.hpp>
#include <cereal/types/map.hpp>
#include <cereal/types/memory.hpp>
#include <cereal/types/optional.hpp>
#include <cereal/types/string.hpp>
#include <cereal/types/utility.hpp>
#include <cereal/types/variant.hpp>
#include <cereal/types/vector.hpp>

using namespace lockstep;
using std::pair;

namespace {

template <class T>
type_layout layout() {
    return archives::layout_of<T>(1);
}
template <class Stored, class Own>
std::string difference() {
    return layout_difference(layout<Stored>(), layout<Own>());
}

enum class colour : std::uint16_t { red, green };
struct many_kinds {
    long count = 7;
    std::map<std::string, double> prices;
    std::optional<std::uint8_t> level;
    std::variant<std::monostate, long long, pair<float, bool>> choice;
    std::chrono::milliseconds wait{30};
    cluster_time due;
    colour tint = colour::green;
    std::unique_ptr<short> extra;
    int grid[2][3] = {};
    void serialize(auto& ar) { ar(count, prices, level, choice, wait, due, tint, extra, grid); }
};
struct large_state {
    using command = int;
    std::array<pair<int, float>, 2'000'000> cells;
    std::array<char, 40 << 20> bytes;
    int shards = 4;
    void save(auto& ar) const { ar(cells, bytes, shards); }
    void load(auto& ar) {
        ar(cells, bytes, shards);
        FAIL("the first state needs no load");
    }
};
template <bool HasNote, class Last = int>
struct noted {
    bool has_note = HasNote;
    std::string note;
    Last last{};
    void serialize(auto& ar) {
        ar(has_note);
        if (has_note) ar(note);
        ar(last);
    }
};
struct own_loop {
    std::vector<int> items;
    void serialize(auto& ar) {
        std::uint64_t count = items.size();
        ar(count);
        items.resize(count);
        for (int& item : items) ar(item);
    }
};
struct never_zero {
    int value = 1;
    void save(auto& ar) const { ar(value); }
    void load(auto& ar) {
        ar(value);
        if (value == 0) throw std::invalid_argument("zero");
    }
};
struct for_two_archives {
    int value = 0;
    void save(archives::writer& ar) const { ar(value); }
    void load(archives::reader& ar) { ar(value); }
};
struct tree {
    int value = 0;
    std::vector<tree> children;
    void serialize(auto& ar) { ar(value, children); }
};
template <class First>
struct endless {
    First first{};
    std::variant<int, float> choice;
    void serialize(auto& ar) {
        ar(first);
        for (std::size_t i = 0; i < layout_bytes_max; ++i) ar(choice);
    }
};

}  // namespace

TEST_CASE("a layout names each field that is written") {
    CHECK(layout<many_kinds>() == "i64 list(string f64) maybe(u8) one_of(|i64|f32 bool) duration<1/1000>(i64) "
                                  "duration<1/1000000000>(i64) int16 pointer(i16) 2*(3*i32)");
    CHECK(layout<std::monostate>() == "nothing");
    CHECK(layout<shared_bytes>() == "?");
    CHECK(layout<tree>() == "i32 list(?)");
    CHECK(layout<large_state>() == "2000000*(i32 f32) 41943040*int8 i32");
}

TEST_CASE("the difference of two layouts names the field and both types") {
    CHECK(difference<std::map<int, long>, std::map<int, double>>() ==
          "field 2 of each item of field 1 was i64, and is now f64");
    CHECK(difference<std::chrono::seconds, std::chrono::milliseconds>() ==
          "field 1 was duration<1/1>(i64), and is now duration<1/1000>(i64)");
    CHECK(layout_difference("i32", "u32") == "field 1 was i32, and is now u32");
    CHECK(layout_difference("int8", "i16") == "field 1 was int8, and is now i16");
    CHECK(layout_difference("u8", "bool") == "field 1 was u8, and is now bool");
    CHECK(layout_difference("nothing", "string") == "field 1 was absent, and is now string");
    CHECK(layout_difference("maybe(2*u8)", "maybe(u8)") == "field 2 of the value of field 1 was u8, and is now absent");
    CHECK(layout_difference("maybe(u8)", "pointer(u8)") == "field 1 was maybe(u8), and is now pointer(u8)");
    CHECK(layout_difference("one_of(u8|f32)", "one_of(u8)").empty());  // an older program, during an upgrade
    CHECK(layout_difference("one_of(u8|f32)", "one_of(u8||f32)") ==
          "field 1 of alternative 2 of field 1 was f32, and is now absent");
    CHECK(layout_difference("5000000000*(u8 f32) i8", "5000000001*(u8 f32) i8") ==
          "field 10000000001 was i8, and is now u8");
    CHECK(layout_difference("list(?) i64", "list(u8) f64") == "field 2 was i64, and is now f64");
    CHECK(difference<noted<true>, noted<true, float>>() == "field 3 was i32, and is now f32");
}

TEST_CASE("types that read the same bytes have no difference") {
    CHECK(difference<std::map<int, long>, std::deque<pair<int, long long>>>().empty());
    CHECK(difference<std::string, std::vector<std::uint8_t>>().empty());
    CHECK(difference<std::vector<signed char>, pair<shared_bytes, std::monostate>>().empty());
    CHECK(difference<std::array<pair<int, float>, 2>, pair<pair<int, float>, pair<int, float>>>().empty());
    CHECK(difference<std::variant<int>, std::variant<int, float>>().empty());
    CHECK(difference<pair<long, bool>, pair<std::chrono::seconds, std::uint8_t>>().empty());
    CHECK(difference<short, colour>().empty());
    CHECK(difference<tree, pair<int, std::vector<tree>>>().empty());
}

TEST_CASE("what the walk cannot be sure of is not compared") {
    CHECK(difference<noted<false>, noted<true>>().empty());
    CHECK(difference<noted<true>, noted<false>>().empty());
    CHECK(difference<own_loop, std::vector<int>>().empty());
    CHECK(difference<int, never_zero>().empty());
    CHECK(difference<for_two_archives, int>().empty());
    CHECK(difference<versioned_page<0>, versioned_page<1>>().empty());
}

TEST_CASE("a long layout is compared up to its cut") {
    CHECK(layout<endless<int>>().size() <= layout_bytes_max);
    CHECK(difference<endless<int>, endless<float>>() == "field 1 was i32, and is now f32");
    const std::string whole = "u8 one_of(|list(i8 ?)|2*(f32 string)|i64) u8";
    for (std::size_t kept = 1; kept < whole.size(); ++kept) {
        const bool may_end_here = std::string_view("(|)").contains(whole[kept - 1]) || whole[kept] == ' ';
        const bool is_opened = whole[kept - 1] == '(' || whole[kept - 1] == '|';
        const std::string cut = whole.substr(0, kept) + (is_opened ? "..." : " ...");
        if (may_end_here) CHECK((layout_difference(whole, cut) + layout_difference(cut, whole)).empty());
    }
}
