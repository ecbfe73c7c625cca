#include <tests/raft/configurations.hpp>

#include <lockstep/base/errc.hpp>
#include <lockstep/base/random.hpp>

#include <tests/catch.hpp>

#include <string>

using namespace lockstep;
using namespace lockstep::raft;
using namespace lockstep::raft::test;

namespace {

configuration with_every_field() {
    configuration c = configuration_of(2, {2}, {1});
    c.keyed = true;
    c.highest = node_id(3);
    member_record& second = c.members.at(node_id(2));
    second = {"h:1", {}, true, node_id(1), member_goal::voter};
    second.key.bytes.fill(0xaa);
    return c;
}

byte_buffer bytes_of(const configuration& c) {
    const shared_bytes encoded = encode_configuration(c);
    return {encoded.view().begin(), encoded.view().end()};
}

std::string hex(const byte_buffer& bytes) {
    std::string text;
    for (const std::byte b : bytes)
        for (const int shift : {4, 0}) text += "0123456789abcdef"[std::to_integer<int>(b) >> shift & 15];
    return text;
}

error_code error_of(const byte_buffer& bytes) {
    const auto decoded = decode_configuration(bytes);
    return decoded ? error_code{} : decoded.error();
}

}  // namespace

TEST_CASE("a configuration is encoded as its format page says") {
    std::string expected = "01 01 0300000000000000"
                           "01 0200000000000000 02000000000000000100000000000000"
                           "01 0100000000000000 01000000000000000100000000000000"
                           "02 0100000000000000 00000000";
    expected += std::string(64, '0') + "00 0000000000000000 00";
    expected += "0200000000000000 03000000 683a31" + std::string(64, 'a') + "01 0100000000000000 01";
    std::erase(expected, ' ');
    const byte_buffer bytes = bytes_of(with_every_field());
    CHECK(hex(bytes) == expected);
    CHECK(decode_configuration(bytes).value() == with_every_field());
}

TEST_CASE("a higher version and an unknown goal are a newer format") {
    byte_buffer bytes = bytes_of(with_every_field());
    SECTION("version") { bytes.front() = std::byte{3}; }
    SECTION("goal") { bytes.back() = std::byte{4}; }
    CHECK(error_of(bytes) == errc::newer_format);
}

TEST_CASE("a configuration that no leader writes is corrupt") {
    configuration c = configuration_of(members_max, {1, 2, 3, 4, 5, 6, 7, 8, 9}, {1, 2, 3, 4, 5, 6, 7, 8, 10});
    c.members.at(node_id(1)).address.assign(address_bytes_max, 'x');
    REQUIRE(!error_of(bytes_of(c)));
    SECTION("no voter") { c.voters.clear(); }
    SECTION("too many voters") { c.voters[node_id(11)] = first_disk(node_id(11)); }
    SECTION("too many outgoing voters") { c.outgoing[node_id(11)] = first_disk(node_id(11)); }
    SECTION("too many members") { c.members[++c.highest] = {}; }
    SECTION("too long an address") { c.members.at(node_id(1)).address += 'x'; }
    SECTION("a voter that is no member") { c.members.erase(node_id(9)); }
    SECTION("an outgoing voter that is no member") { c.members.erase(node_id(10)); }
    SECTION("a voter without a disk") { c.voters[node_id(9)] = {}; }
    SECTION("a voter with two disks") { c.outgoing[node_id(1)] = disk_id::from(1, 2); }
    SECTION("an id above the highest") { --c.highest; }
    SECTION("the id 0") {
        c.members.erase(c.highest);
        c.members[no_node] = {};
    }
    CHECK(!is_valid(c));
    CHECK(error_of(bytes_of(c)) == errc::corrupt);
}

TEST_CASE("damaged bytes are refused, or are the only encoding of another configuration") {
    const byte_buffer good = bytes_of(with_every_field());
    for (byte_buffer cut = good; !cut.empty();) {
        cut.pop_back();
        REQUIRE(error_of(cut) == errc::corrupt);
    }
    byte_buffer longer = good;
    longer.push_back({});
    CHECK(error_of(longer) == errc::corrupt);

    random_generator random(1);
    for (int round = 0; round < 5000; ++round) {
        byte_buffer damaged = good;
        for (int i = 0; i < 2; ++i) damaged[random.below(good.size())] = static_cast<std::byte>(random.below(5));
        if (const auto decoded = decode_configuration(damaged)) REQUIRE(bytes_of(*decoded) == damaged);
    }
}

TEST_CASE("a raised configuration has the log format, a wider count and the kinds") {
    configuration c = configuration_of(2, {1});
    c.log_format = 5;
    c.members.at(node_id(2)).kind = member_kind::reader;
    const std::string empty_record(2 * (4 + 32 + 1 + 8 + 1), '0');
    std::string expected = "02 05 00 0200000000000000 01 0100000000000000 01000000000000000100000000000000 00 0200";
    expected += "0100000000000000" + empty_record + "00 0200000000000000" + empty_record + "01";
    std::erase(expected, ' ');
    CHECK(hex(bytes_of(c)) == expected);
    CHECK(decode_configuration(bytes_of(c)).value() == c);
}

TEST_CASE("each majority of a valid configuration has a data member") {
    configuration c = configuration_of(members_max, {1, 2, 3});
    c.log_format = 5;
    c.members.at(node_id(3)).kind = member_kind::witness;
    for (std::size_t i = 0; i < readers_max; ++i) c.members[++c.highest].kind = member_kind::reader;
    REQUIRE(decode_configuration(bytes_of(c)).value() == c);
    SECTION("two witnesses vote") { c.members.at(node_id(2)).kind = member_kind::witness; }
    SECTION("a witness votes alone") { c.outgoing = {*c.voters.rbegin()}; }
    SECTION("a reader votes") { c.voters[c.highest] = first_disk(c.highest); }
    SECTION("too many readers") { c.members[++c.highest].kind = member_kind::reader; }
    SECTION("the format is not raised") { c.log_format = unraised_log_format; }
    CHECK(!is_valid(c));
}
