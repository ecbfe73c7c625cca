#include <tests/catch.hpp>

#include <tests/storage/chunk_store_fixture.hpp>

#include <filesystem>

using namespace lockstep;
using namespace lockstep::testing;
namespace files = std::filesystem;

namespace {

/// Runs a collection step by step, and calls `between` with the number of each job before it starts.
template <class F>
std::optional<storage_error> collect_with(chunk_store_fixture& f, const std::vector<std::uint64_t>& live, F between) {
    std::vector<content_hash> hashes;
    for (const auto number : live) hashes.push_back(made_chunk(number).hash);
    std::sort(hashes.begin(), hashes.end());
    std::optional<storage_error> answer;
    f.loop().hold(lane::chunks);
    f.store().collect(hashes, [&](storage::collection_report report, storage_error error) {
        f.collected = report;
        answer = error;
    });
    for (int job = 0; !answer && job < 1000; ++job) {
        while (f.loop().jobs_waiting(lane::chunks) == 0 && f.loop().run_one()) {
        }
        if (answer || f.loop().jobs_waiting(lane::chunks) == 0) break;
        between(job);
        f.loop().run_one_job(lane::chunks);
    }
    f.loop().hold(lane::chunks, false);
    f.loop().run_until_idle();
    return answer;
}

}  // namespace

TEST_CASE("a collection removes dead packs and compacts packs that are mostly dead") {
    chunk_store_fixture f;
    REQUIRE_FALSE(f.put_made(1, 17).code);
    const auto before = f.store().bytes();
    // Live chunks: none in pack 1, one of four in pack 2, three of four in pack 3, all in pack 4. Pack 5 is active.
    REQUIRE_FALSE(f.collect({6, 9, 10, 11, 13, 14, 15, 16}).code);
    CHECK(f.collected.packs_removed == 2);
    CHECK(f.collected.chunks_copied == 1);
    CHECK(f.collected.dropped_bytes == 2 * (64 + 4 * 1064));
    CHECK(f.store().bytes() == before - 2 * (64 + 4 * 1064) + 1064);
    for (int start = 0; start < 2; ++start) {
        for (const std::uint64_t n : {6u, 9u, 10u, 11u, 13u, 14u, 15u, 16u}) CHECK(f.reads(n));
        for (const std::uint64_t n : {1u, 2u, 3u, 4u, 5u, 7u, 8u}) CHECK_FALSE(f.has(n));
        for (const std::uint64_t n : {1u, 2u}) {
            CHECK_FALSE(files::exists(f.pack(n)));
            CHECK_FALSE(files::exists(f.index(n)));
        }
        REQUIRE_FALSE(f.reopen().code);
    }
    REQUIRE_FALSE(f.put_made(1, 4).code);
    for (const std::uint64_t n : {1u, 2u, 3u, 4u}) CHECK(f.reads(n));
}

TEST_CASE("chunks used during a collection survive it") {
    // Different ways to use a chunk that is not in the list of live chunks.
    for (const int use : {0, 1, 2}) {
        for (int at = 0;; ++at) {
            chunk_store_fixture f;
            REQUIRE_FALSE(f.put_made(1, 9).code);
            bool reached = false, relied = false;
            const auto error = collect_with(f, {1, 9}, [&](int job) {
                if (job != at) return;
                reached = true;
                switch (use) {
                    case 0: relied = f.has(2); break;
                    case 1: relied = f.locate(2).found(0); break;
                    case 2:
                        f.store().put({made_chunk(2)}, [](storage_error e) { CHECK_FALSE(e.code); });
                        relied = true;
                        break;
                }
            });
            REQUIRE(error);
            CHECK_FALSE(error->code);
            INFO("use " << use << " before job " << at);
            CHECK(f.reads(1));
            CHECK(f.reads(9));
            if (relied) CHECK(f.reads(2));
            REQUIRE_FALSE(f.reopen().code);
            if (relied) CHECK(f.reads(2));
            if (!reached) {
                CHECK(at >= 4);
                break;
            }
        }
    }
}

TEST_CASE("chunks of a pending put survive a collection") {
    chunk_store_fixture f;
    REQUIRE_FALSE(f.put_made(1, 9).code);
    f.loop().hold(lane::chunks);
    bool done = false;
    f.store().put({made_chunk(2), made_chunk(20)}, [&](storage_error e) { done = !e.code; });
    std::optional<storage_error> collected;
    f.store().collect({}, [&](storage::collection_report, storage_error e) { collected = e; });
    f.loop().hold(lane::chunks, false);
    f.loop().run_until_idle();
    CHECK(done);
    REQUIRE(collected);
    CHECK(f.reads(2));
    CHECK(f.reads(20));
    CHECK_FALSE(f.has(1));
}

TEST_CASE("chunks put or found between begin_collection() and collect() are kept") {
    chunk_store_fixture f;
    REQUIRE_FALSE(f.put_made(1, 9).code);
    REQUIRE(f.store().begin_collection());
    CHECK(f.has(3));
    REQUIRE_FALSE(f.put({made_chunk(4)}).code);
    REQUIRE_FALSE(f.collect({}).code);
    CHECK(f.collected.packs_removed == 2);
    CHECK(f.collected.chunks_copied == 2);
    CHECK(f.reads(9));
    CHECK(f.reads(3));
    CHECK(f.reads(4));
    REQUIRE_FALSE(f.reopen().code);
    REQUIRE_FALSE(f.put_made(30, 36).code);
    REQUIRE_FALSE(f.collect({}).code);
    CHECK_FALSE(f.has(3));
}

TEST_CASE("the collection after an abandoned one also removes the packs that were written in between") {
    chunk_store_fixture f;
    REQUIRE(f.store().begin_collection());
    f.store().abandon_collection();
    REQUIRE_FALSE(f.put_made(1, 9).code);
    REQUIRE_FALSE(f.collect({}).code);
    CHECK(f.collected.packs_removed == 2);
    CHECK_FALSE(f.has(3));
}

TEST_CASE("a second collection is refused while one is running") {
    chunk_store_fixture f;
    REQUIRE_FALSE(f.put_made(1, 9).code);
    int refused = 0;
    const auto error = collect_with(f, {}, [&](int) {
        CHECK_FALSE(f.store().begin_collection());
        f.store().collect({}, [&](storage::collection_report, storage_error e) { refused += e.code == errc::busy; });
    });
    REQUIRE(error);
    CHECK_FALSE(error->code);
    CHECK(refused > 2);
}

TEST_CASE("located chunks stay readable, and their pack is removed afterwards") {
    chunk_store_fixture f;
    REQUIRE_FALSE(f.put_made(1, 9).code);
    auto where = std::make_optional(f.locate(2));
    REQUIRE_FALSE(f.collect({}).code);
    CHECK_FALSE(f.has(2));
    CHECK(files::exists(f.pack(1)));
    CHECK_FALSE(files::exists(f.pack(2)));
    CHECK(*f.read(*where) == made_chunk(2).bytes);
    const auto copy = *where;
    where.reset();
    REQUIRE_FALSE(f.put_made(20, 20).code);
    CHECK(files::exists(f.pack(1)));
    CHECK(*f.read(copy) == made_chunk(2).bytes);
}

TEST_CASE("a collected pack that was still being read is removed at the next put") {
    chunk_store_fixture f;
    REQUIRE_FALSE(f.put_made(1, 9).code);
    {
        const auto where = f.locate(2);
        REQUIRE_FALSE(f.collect({}).code);
        CHECK(files::exists(f.pack(1)));
    }
    REQUIRE_FALSE(f.put_made(20, 20).code);
    f.loop().run_until_idle();
    CHECK_FALSE(files::exists(f.pack(1)));
    CHECK(f.store().bytes() == 64 + 2 * 1064);
}

TEST_CASE("a pack that cannot be removed counts as garbage, and the next collection removes it") {
    chunk_store_fixture f;
    REQUIRE_FALSE(f.put_made(1, 9).code);
    collect_with(f, {}, [&](int job) {
        if (job == 1) f.files().fail_at(f.files().calls() + 1, errc::io_error);
    });
    REQUIRE(files::exists(f.pack(1)));
    CHECK(f.collected.left_garbage);
    REQUIRE_FALSE(f.collect({}).code);
    CHECK_FALSE(files::exists(f.pack(1)));
}

TEST_CASE("a full disk during a collection keeps packs whose live chunks cannot be copied") {
    chunk_store_fixture f;
    REQUIRE_FALSE(f.put_made(1, 13).code);
    storage_error told;
    bool failed = false;
    const auto error = collect_with(f, {1}, [&](int job) {
        if (job != 1) return;  // job 0 examines pack 1, job 1 copies its chunks
        f.files().fail_at(f.files().calls() + 3, errc::no_space, 100);
        failed = true;
    });
    REQUIRE(failed);
    REQUIRE(error);
    CHECK(error->code == errc::no_space);
    CHECK(f.store().works());
    CHECK(f.reads(1));
    CHECK(files::exists(f.pack(1)));
    CHECK_FALSE(files::exists(f.pack(2)));
    REQUIRE_FALSE(f.collect({1}).code);
    CHECK_FALSE(files::exists(f.pack(1)));
    CHECK(f.reads(1));
}

TEST_CASE("a collection drops damaged live chunks") {
    chunk_store_fixture f;
    REQUIRE_FALSE(f.put_made(1, 9).code);
    auto bytes = slurp(f.pack(1));
    bytes[64 + 64 + 10] ^= 1;
    spit(f.pack(1), bytes);
    REQUIRE_FALSE(f.collect({1}).code);
    CHECK_FALSE(f.has(1));
    CHECK(f.store().status().damaged == 1);
    CHECK(f.collected.chunks_copied == 0);
    CHECK(f.collected.chunks_damaged == 1);  // reported, because no other node may have this chunk
    REQUIRE_FALSE(f.put_made(1, 1).code);
    CHECK(f.reads(1));
}

TEST_CASE("a collection keeps a damaged pack without an index") {
    chunk_store_fixture f;
    // These chunks share one sync, so no record states that the previous ones are durable.
    REQUIRE_FALSE(f.put({made_chunk(1), made_chunk(2), made_chunk(3), made_chunk(4)}).code);
    REQUIRE_FALSE(f.put_made(5, 9).code);
    files::remove(f.index(1));
    auto bytes = slurp(f.pack(1));
    bytes[64 + 1064 + 64 + 10] ^= 1;
    spit(f.pack(1), bytes);
    CHECK(f.collect({5, 6, 7, 8}).code == errc::corrupt);
    CHECK(files::exists(f.pack(1)));
    CHECK(f.reads(1));
    CHECK(f.has(2));
    CHECK_FALSE(f.reads(2));
    CHECK(f.reads(3));
}

TEST_CASE("a crash at any call of a collection loses no live chunk") {
    for (std::uint64_t at = 1;; ++at) {
        chunk_store_fixture f;
        REQUIRE_FALSE(f.put_made(1, 13).code);
        f.files().crash_at(f.files().calls() + at, at % 100);
        (void)f.collect({1, 2, 6, 7, 8, 12});
        const bool crashed = f.files().crashed();
        INFO("call " << at);
        REQUIRE_FALSE(f.reopen().code);
        CHECK(f.report.damaged == 0);
        for (const std::uint64_t n : {1u, 2u, 6u, 7u, 8u, 12u, 13u}) CHECK(f.reads(n));
        REQUIRE_FALSE(f.collect({1, 2, 6, 7, 8, 12}).code);
        for (const std::uint64_t n : {1u, 2u, 6u, 7u, 8u, 12u}) CHECK(f.reads(n));
        if (!crashed) {
            CHECK(at > 15);
            break;
        }
    }
}

TEST_CASE("a collection of everything rewrites each pack that holds any garbage") {
    chunk_store_fixture f;
    REQUIRE_FALSE(f.put_made(1, 9).code);
    std::vector<content_hash> live;
    for (const std::uint64_t n : {1u, 2u, 3u, 4u, 5u, 6u, 7u}) live.push_back(made_chunk(n).hash);
    std::ranges::sort(live);
    f.store().collect(
        live, [&](storage::collection_report report, const storage_error&) { f.collected = report; },
        storage::collecting::everything);
    f.loop().run_until_idle();
    CHECK(f.collected.packs_removed == 1);
    CHECK_FALSE(f.collected.left_garbage);
    CHECK_FALSE(f.has(8));
    for (std::uint64_t n = 1; n <= 7; ++n) CHECK(f.reads(n));
}

TEST_CASE("a collection of everything removes a damaged pack without an index, and saves its other chunks") {
    chunk_store_fixture f;
    REQUIRE_FALSE(f.put_made(1, 9).code);
    files::remove(f.index(1));
    auto bytes = slurp(f.pack(1));
    bytes[64 + 1064 + 64 + 10] ^= 1;
    spit(f.pack(1), bytes);
    CHECK_FALSE(f.collect({1, 2, 3}, storage::collecting::everything).code);
    CHECK_FALSE(files::exists(f.pack(1)));
    CHECK(f.reads(1));
    CHECK_FALSE(f.has(2));
    CHECK(f.reads(3));
}
