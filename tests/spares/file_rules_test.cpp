// When a private file may go. Whole judgements run against a model in which disks fill and users change files.
#include <lockstep/base/random.hpp>
#include <lockstep/folder/spares/file_rules.hpp>

#include <tests/catch.hpp>

#include <algorithm>

using namespace lockstep;
using namespace lockstep::spares;
using namespace lockstep::spares::detail;

namespace {

/// A random file, after its judgement. The size of a chunk is its number plus one.
struct judged_file {
    /// The true state of a chunk's other copy. The node takes a changed file for good until it confirms it.
    enum class other_copy : std::uint8_t { none, changed, unsynced, durable };

    file_facts facts;
    std::vector<chunk_facts> chunks;
    std::vector<other_copy> others;
    bool is_disk_full = false;
    std::uint64_t bytes = 0;
    std::uint64_t packed_bytes = 0;
    file_verdict verdict;

    explicit judged_file(std::uint64_t seed) {
        random_generator random(seed);
        facts.judged_at = static_cast<occasion>(random.below(3));
        facts.is_listed = !random.one_in(8);
        for (bool* fact : {&facts.is_in_tree, &facts.is_in_use, &facts.is_live, &facts.is_shared, &is_disk_full})
            *fact = random.one_in(4);
        const std::uint64_t count = random.between(1, 5);
        for (std::uint32_t size = 1; size <= count; ++size) {
            chunks.push_back({.chunk = {{}, size}, .is_live = random.one_in(2)});
            others.push_back(static_cast<other_copy>(random.below(4)));
            bytes += size;
        }
        for (judge(); verdict.next == file_step::pack || verdict.next == file_step::confirm; judge()) {
            if (verdict.next == file_step::pack) pack();
            else confirm();
        }
    }

    void judge() {
        for (std::size_t i = 0; i < chunks.size(); ++i) chunks[i].is_elsewhere = others[i] != other_copy::none;
        verdict = verdict_on(facts, chunks);
    }
    void pack() {
        REQUIRE_FALSE(facts.has_packed);
        facts.has_packed = true;
        if (is_disk_full) return;
        for (const content::chunk_ref& chunk : verdict.sole) {
            REQUIRE(must_survive(chunk.bytes - 1));
            others[chunk.bytes - 1] = other_copy::durable;
            packed_bytes += chunk.bytes;
        }
    }
    void confirm() {
        REQUIRE_FALSE(facts.are_others_confirmed);
        facts.are_others_confirmed = true;
        std::ranges::replace(others, other_copy::changed, other_copy::none);
        std::ranges::replace(others, other_copy::unsynced, other_copy::durable);
    }

    bool must_survive(std::size_t i) const {
        return facts.judged_at == occasion::retirement || facts.is_in_tree || facts.is_in_use || chunks[i].is_live;
    }
};

constexpr std::uint64_t judged_files = 5000;

TEST_CASE("each needed chunk of a deleted file is durable elsewhere") {
    unsigned removed = 0;
    for (std::uint64_t seed = 0; seed < judged_files; ++seed) {
        CAPTURE(seed);
        const judged_file file(seed);
        if (file.verdict.next != file_step::remove) continue;
        ++removed;
        REQUIRE(file.facts.is_listed);
        for (std::size_t i = 0; i < file.chunks.size(); ++i)
            if (file.must_survive(i)) REQUIRE(file.others[i] == judged_file::other_copy::durable);
    }
    CHECK(removed > judged_files / 4);
}

TEST_CASE("a scrub tries to erase garbage, and reports the garbage that it leaves") {
    for (std::uint64_t seed = 0; seed < judged_files; ++seed) {
        CAPTURE(seed);
        const judged_file file(seed);
        if (file.facts.judged_at != occasion::scrub || file.verdict.next != file_step::keep) continue;
        if (file.facts.is_in_tree || file.facts.is_live || std::ranges::all_of(file.chunks, &chunk_facts::is_live))
            continue;
        REQUIRE(file.verdict.has_garbage);
        if (file.facts.is_listed && !file.facts.is_in_use) REQUIRE(file.facts.has_packed);
    }
}

TEST_CASE("at most half of a file is packed, unless a collection finds another hard link to it") {
    for (std::uint64_t seed = 0; seed < judged_files; ++seed) {
        CAPTURE(seed);
        const judged_file file(seed);
        if (file.facts.judged_at == occasion::scrub) continue;
        if (file.facts.judged_at == occasion::retirement || !file.facts.is_shared)
            REQUIRE(file.packed_bytes <= file.bytes / 2);
        else if (file.facts.is_listed && !file.facts.is_in_use)
            REQUIRE((file.verdict.next == file_step::remove || file.facts.has_packed));
    }
}

TEST_CASE("the garbage of a file that has missed its purge stays out of the packs, and goes with any collection") {
    file_facts file{.is_listed = true, .has_missed_purge = true};
    std::vector<chunk_facts> chunks{{.chunk = {{}, 9}, .is_live = true, .is_elsewhere = true}, {.chunk = {{}, 1}}};
    CHECK(verdict_on(file, chunks).next == file_step::keep);
    file.judged_at = occasion::collection;
    chunks.front().is_elsewhere = false;
    const file_verdict verdict = verdict_on(file, chunks);
    CHECK(verdict.next == file_step::pack);
    CHECK(verdict.sole == std::vector{chunks.front().chunk});
}

TEST_CASE("a replaced file goes at once in a cluster without thin files") {
    CHECK(verdict_on({.allows_thin_files = false}, {}).next == file_step::remove);
}

TEST_CASE("a draft serves the tree until its file is written, and a clone until the packs replace it") {
    CHECK(serves_the_tree({.what = role::draft, .stays_packed = true}));
    CHECK_FALSE(serves_the_tree({.what = role::draft, .is_written = true}));
    CHECK_FALSE(serves_the_tree({.what = role::draft, .is_damaged = true}));
    CHECK(serves_the_tree({.what = role::clone, .is_written = true}));
    CHECK_FALSE(serves_the_tree({.what = role::clone, .stays_packed = true}));
    CHECK_FALSE(serves_the_tree({.what = role::shelved}));
}

TEST_CASE("an incomplete draft goes only after it was idle") {
    const duration limit = std::chrono::seconds(60);
    CHECK(may_go({.idle_for = limit}, limit));
    CHECK_FALSE(may_go({.idle_for = limit / 2}, limit));
    CHECK_FALSE(may_go({.is_wanted = true, .idle_for = limit}, limit));
    CHECK_FALSE(may_go({.is_writing = true, .idle_for = limit}, limit));
}

}  // namespace
