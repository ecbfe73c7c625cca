#include <lockstep/base/keys.hpp>

#include <tests/catch.hpp>

TEST_CASE("the text of a public key has exactly 64 hexadecimal digits") {
    using lockstep::public_key;
    const public_key key{{0x0a, 0xff}};
    const std::string zeros(60, '0');
    CHECK(key.to_string() == "0aff" + zeros);
    for (const char* start : {"0aff", "0AFF"}) CHECK(public_key::from_string(start + zeros) == key);
    for (const char* start : {"0af", "0aff0", "0afg", "-aff", " aff", "0xff"})
        CHECK_FALSE(public_key::from_string(start + zeros));
}
