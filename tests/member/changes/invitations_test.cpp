#include <lockstep/cluster/member/changes/invitations.hpp>

#include <tests/catch.hpp>

#include <chrono>
#include <string>

using namespace lockstep;
using namespace std::chrono_literals;

namespace {

const invitation_secret secret = invitation_secret::from(1, 2);
const public_key first{{1}};
const public_key second{{2}};
constexpr time_point now{};

}  // namespace

TEST_CASE("an invitation is its inviter's address and 52 digits of base32") {
    const invitation i{"[::1]:8001", key_hash::from(0x0706050403020100, 0x0f0e0d0c0b0a0908),
                       invitation_secret::from(0x1716151413121110, 0x1f1e1d1c1b1a1918)};
    const std::string digits = "aaaqeayeaudaocajbifqydiob4ibceqtcqkrmfyydenbwha5dypq";
    CHECK(to_text(i) == "[::1]:8001/" + digits);
    CHECK(parse_invitation(to_text(i)) == i);
    CHECK(parse_invitation("[::1]:8001/AAAQ" + digits.substr(4)) == i);
    for (const std::string& wrong :
         {std::string(), digits, "/" + digits, "a:1/" + digits + "a", "a:1/" + digits.substr(1),
          "a:1/1" + digits.substr(1), "a:1/" + digits.substr(0, 51) + "r"})
        CHECK_FALSE(parse_invitation(wrong));
}

TEST_CASE("an invitation admits only the first key that shows it, and that only once") {
    invitations given;
    REQUIRE(given.add(secret, node_id(2), now + 1h, now));
    CHECK(given.show({invitation_secret::from(1, 3), "a"}, first, now).verdict == join_verdict::unknown);
    CHECK(given.show({secret, "a", true}, second, now).verdict == join_verdict::has_cluster);
    CHECK(given.show({secret, "a"}, first, now).replaces == node_id(2));
    CHECK(given.show({secret, "a"}, second, now).verdict == join_verdict::used);
    CHECK(given.show({secret, "a"}, first, now).verdict == join_verdict::waiting);
    given.admitted(first);
    CHECK(given.show({secret, "a"}, first, now).verdict == join_verdict::used);
}

TEST_CASE("open invitations are limited, and ended ones make room") {
    invitations given;
    for (std::size_t i = 0; i < invitations::kept_max; ++i)
        REQUIRE(given.add(invitation_secret::from(1, i), no_node, now + 1h, now));
    CHECK_FALSE(given.add(invitation_secret::from(2, 0), no_node, now + 1h, now));
    CHECK(given.add(invitation_secret::from(2, 0), no_node, now + 2h, now + 1h));
    CHECK(given.show({secret, "a"}, first, now + 1h).verdict == join_verdict::expired);
}
