// When unused chunks are worth a collection.
#include <lockstep/cluster/transfer/unused_chunks.hpp>

#include <tests/catch.hpp>

using namespace lockstep;
using namespace std::chrono_literals;

namespace {

constexpr std::uint64_t mib = 1 << 20;
constexpr time_point start{};

storage::chunk_store_status store_of(std::uint64_t bytes, std::optional<std::uint64_t> free = {}) {
    storage::chunk_store_status status;
    status.bytes = bytes;
    status.free_bytes = free;
    return status;
}

}  // namespace

TEST_CASE("removals lead to a collection: later in a large store, sooner on a small disk") {
    unused_chunks unused(192 * mib, 10s);
    unused.set_needed(10'000 * mib);
    unused.released(50 * mib);
    CHECK(!unused.is_collection_due(store_of(500 * mib), start));
    CHECK(unused.is_collection_due(store_of(500 * mib, 200 * mib), start));
    unused.released(50 * mib);
    CHECK(unused.is_collection_due(store_of(500 * mib), start));
    CHECK(!unused.is_collection_due(store_of(10'000 * mib), start));
    CHECK(unused.is_collection_due(store_of(10'000 * mib, 0), start));
    unused.collection_began(start);
    unused.released(1000);
    CHECK(!unused.is_collection_due(store_of(500 * mib, 0), start + 1h));
}

TEST_CASE("a store that is too large for its tree is collected without a removal, at a limited rate") {
    unused_chunks unused(192 * mib, 10s);
    CHECK(!unused.is_collection_due(store_of(192 * mib), start));
    CHECK(unused.is_collection_due(store_of(193 * mib), start));
    unused.collection_began(start);
    CHECK(!unused.is_collection_due(store_of(193 * mib), start + 59s));
    CHECK(unused.is_collection_due(store_of(193 * mib), start + 60s));
    unused.released(1);
    CHECK(!unused.is_collection_due(store_of(193 * mib), start + 9s));
    CHECK(unused.is_collection_due(store_of(193 * mib), start + 10s));
    unused.set_needed(mib);
    CHECK(!unused.is_collection_due(store_of(193 * mib), start + 1h));
}
