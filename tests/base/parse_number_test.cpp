#include <lockstep/base/parse_number.hpp>

#include <tests/catch.hpp>

#include <cstdint>

using lockstep::parse_number;

TEST_CASE("a number is read in its base, and only from the given part of a text", "[base]") {
    CHECK(parse_number<int>("007") == 7);
    CHECK(parse_number<int>("-12") == -12);
    CHECK(parse_number<int>("755", 8) == 0755);
    CHECK(parse_number<int>("fF", 16) == 255);
    CHECK(parse_number<int>(std::string_view("1234").substr(1, 2)) == 23);
}

TEST_CASE("a text that holds more or less than a number is refused", "[base]") {
    CHECK_FALSE(parse_number<int>({}));
    for (const char* text : {"", " 1", "1 ", "1\n", "+1", "-", "0x1", "1.0", "1k"})
        CHECK_FALSE(parse_number<int>(text));
}

TEST_CASE("a number that does not fit into its type is refused", "[base]") {
    CHECK(parse_number<std::uint64_t>("18446744073709551615") == UINT64_MAX);
    CHECK_FALSE(parse_number<std::uint64_t>("18446744073709551616"));
    CHECK_FALSE(parse_number<std::uint16_t>("65536"));
    CHECK_FALSE(parse_number<unsigned>("-1"));
}

TEST_CASE("a refused text leaves the variable as it is", "[base]") {
    int number = 1;
    CHECK(lockstep::parse_into("2", number));
    CHECK_FALSE(lockstep::parse_into("3x", number));
    CHECK(number == 2);
}
