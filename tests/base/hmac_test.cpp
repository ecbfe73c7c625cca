// HMAC-SHA-256 against the test cases 2 and 6 of RFC 4231.
#include <lockstep/base/hmac.hpp>

#include <tests/catch.hpp>

#include <string>

using namespace lockstep;

TEST_CASE("HMAC pads a short key, and hashes a long one") {
    const auto code = [](const std::string& key, const std::string& text) {
        return hmac_sha256(as_bytes(key), as_bytes(text)).to_string();
    };
    CHECK(code("Jefe", "what do ya want for nothing?") ==
          "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843");
    CHECK(code(std::string(131, '\xaa'), "Test Using Larger Than Block-Size Key - Hash Key First") ==
          "60e431591ee0b67f0d8a26aacbf5b77f8e0bc6213728c5140546040f0ee37f54");
}

TEST_CASE("codes that differ in any byte are not the same") {
    CHECK(is_same_code({}, {}));
    for (std::size_t i = 0; i < content_hash{}.bytes.size(); ++i) {
        content_hash other;
        other.bytes[i] = 1;
        CHECK_FALSE(is_same_code({}, other));
    }
}

TEST_CASE("an empty key and an empty message have a code") {
    CHECK(lockstep::hmac_sha256({}, {}).to_string() ==
          "b613679a0814d9ec772f95d778c35fc5ff1697c493715653c6c712144292c5ad");
}
