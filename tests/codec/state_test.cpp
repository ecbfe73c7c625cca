#include <lockstep/cluster/codec/state.hpp>
#include <lockstep/content/manifest.hpp>

#include <tests/codec/hostile.hpp>
#include <tests/codec/values.hpp>

using namespace lockstep;
using namespace lockstep::codec_test;

namespace {

node_identity example() {
    node_identity i;
    i.node = node_id(2);
    i.disk = disk_id::from(0x0706050403020100, 0x0f0e0d0c0b0a0908);
    i.session = 9;
    i.marked = true;
    i.founding.emplace();
    i.founding->cluster = cluster_id::from(0x1716151413121110, 0x1f1e1d1c1b1a1918);
    i.founding->members.emplace_back(node_id(1), disk_id::from(0, 0));
    i.founding->members.emplace_back(node_id(2), i.disk);
    return i;
}

}  // namespace

TEST_CASE("the encoding of an identity matches the example in its format page") {
    CHECK(hex(encode_identity(example()).view()) ==
          hex(from_hex("01 0200000000000000 000102030405060708090a0b0c0d0e0f 0900000000000000 01"
                       "01 101112131415161718191a1b1c1d1e1f 02000000"
                       "0100000000000000 00000000000000000000000000000000"
                       "0200000000000000 000102030405060708090a0b0c0d0e0f")
                  .view()));
    auto fresh = example();
    fresh.marked = false;
    fresh.founding.reset();
    CHECK(hex(encode_identity(fresh).view()) ==
          hex(from_hex("01 0200000000000000 000102030405060708090a0b0c0d0e0f 0900000000000000 00 00").view()));
}

TEST_CASE("an identity that names its file is encoded in version 2") {
    auto located = example();
    located.marked = false;
    located.founding.reset();
    located.written_to = {0x0102, -2};
    located.copied_from = disk_id::from(1, 2);
    located.unmatched = true;
    CHECK(hex(encode_identity(located).view()) ==
          hex(from_hex("02 0200000000000000 000102030405060708090a0b0c0d0e0f 0900000000000000 00 00"
                       "0201000000000000 feffffffffffffff 01000000000000000200000000000000 01")
                  .view()));
}

TEST_CASE("an identity that names its subvolume is encoded in version 3") {
    auto identity = example();
    identity.marked = false;
    identity.founding.reset();
    identity.written_to = {0x0102, -2, 0x0304};
    CHECK(hex(encode_identity(identity).view()) ==
          hex(from_hex("03 0200000000000000 000102030405060708090a0b0c0d0e0f 0900000000000000 00 00"
                       "0201000000000000 feffffffffffffff 00000000000000000000000000000000 00"
                       "0403000000000000")
                  .view()));
}

TEST_CASE("every identity is decoded unchanged") {
    values v(21);
    for (int round = 0; round < 2000; ++round) {
        auto identity = v.identity();
        if (round % 2 == 0) identity.written_to = {static_cast<std::uint64_t>(round), 7 - round};
        if (round % 3 == 0) identity.written_to.subvolume = static_cast<std::uint64_t>(round) << 32;
        identity.configured = round % 5 == 0;
        identity.has_budget = round % 7 == 0;
        if (identity.founding && round % 11 == 0) identity.founding->predecessors = {{cluster_id::from(1, 2)}};
        const auto decoded = decode_identity(encode_identity(identity));
        REQUIRE(decoded.has_value());
        REQUIRE(*decoded == identity);
    }
}

TEST_CASE("truncated, damaged and newer identities are rejected") {
    torture(encode_identity(example()), decode_identity, encode_identity, 6);
    torture(encode_identity(node_identity{}), decode_identity, encode_identity, 6);
    auto located = example();
    located.written_to = {5, 6};
    torture(encode_identity(located), decode_identity, encode_identity, 6);
    located.written_to.subvolume = 7;
    torture(encode_identity(located), decode_identity, encode_identity, 6);
    located.configured = true;
    torture(encode_identity(located), decode_identity, encode_identity, 6);
    located.founding->predecessors = {{cluster_id::from(1, 2), log_index(3)}};
    torture(encode_identity(located), decode_identity, encode_identity, 6);
    values v(22);
    for (int round = 0; round < 20; ++round)
        fuzz(v.random(), encode_identity(v.identity()), 2000, decode_identity, encode_identity);
}

TEST_CASE("an identity with too many members is rejected as too large") {
    auto crowd = example();
    crowd.founding->members.resize(64);
    CHECK(decode_identity(encode_identity(crowd)).has_value());
    crowd.founding->members.resize(65);
    CHECK(decode_identity(encode_identity(crowd)).error() == errc::too_large);
}

TEST_CASE("the encoding of a snapshot record matches the example in its format page") {
    const snapshot_record record{{log_index(7), term(2)}, {log_index(5), term(1)}, shared_bytes::copy_of("m")};
    const auto bytes = from_hex("01 0700000000000000 0200000000000000 0500000000000000 0100000000000000 01000000 6d");
    CHECK(hex(encode_snapshot_record(record).view()) == hex(bytes.view()));
    const auto decoded = decode_snapshot_record(bytes);
    REQUIRE(decoded.has_value());
    CHECK(*decoded == record);
    CHECK(shares(decoded->manifest, bytes));
    values v(23);
    for (int round = 0; round < 500; ++round) {
        const snapshot_record some{v.position(), v.position(), v.bytes(300)};
        REQUIRE(decode_snapshot_record(encode_snapshot_record(some)).value() == some);
    }
}

TEST_CASE("truncated, damaged, newer and oversized snapshot records are rejected") {
    const snapshot_record record{{log_index(7), term(2)}, {}, shared_bytes::copy_of("some manifest")};
    torture(encode_snapshot_record(record), decode_snapshot_record, encode_snapshot_record, 2);
    values v(24);
    fuzz(v.random(), encode_snapshot_record(record), 20'000, decode_snapshot_record, encode_snapshot_record);
    snapshot_record large = record;
    large.manifest = shared_bytes(byte_buffer(content::encoded_manifest_bytes_max));
    CHECK(decode_snapshot_record(encode_snapshot_record(large)).has_value());
    large.manifest = shared_bytes(byte_buffer(content::encoded_manifest_bytes_max + 1));
    CHECK(decode_snapshot_record(encode_snapshot_record(large)).error() == errc::too_large);
}

TEST_CASE("a state that may hold configurations has versions that the released programs refuse") {
    auto identity = example();
    identity.configured = true;
    CHECK(encode_identity(identity).view().front() == std::byte{4});

    const snapshot_record record{{log_index(7), term(2)}, {}, shared_bytes::copy_of("m"), values(25).members()};
    const shared_bytes bytes = encode_snapshot_record(record);
    CHECK(bytes.view().front() == std::byte{2});
    CHECK(decode_snapshot_record(bytes).value() == record);
    torture(bytes, decode_snapshot_record, encode_snapshot_record, 2);
}

TEST_CASE("stored members are decoded unchanged, and damaged ones are rejected") {
    const raft::configuration_at members = values(26).members();
    CHECK(decode_members(encode_members(members)).value() == members);
    torture(encode_members(members), decode_members, encode_members);
}
