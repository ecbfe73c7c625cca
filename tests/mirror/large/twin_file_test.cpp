// Files in staging that a builder continues: the twin of an appended file, and the draft of an earlier run.
#include <tests/mirror/disk_fixture.hpp>

#include <lockstep/base/random.hpp>
#include <lockstep/folder/mirror/large/twin_file.hpp>

using namespace lockstep;
using namespace sync_test;

namespace {

/// Staging has the first four and a half of the eight chunks of `wanted`.
struct twin_world : disk_world {
    static constexpr std::size_t chunk_bytes = 30'000;

    twin_world() {
        random_generator next(1);
        for (char& c : wanted) c = static_cast<char>(next());
        old = wanted.substr(0, 9 * chunk_bytes / 2);
        write(path, old);
        twin.size = old.size();
        for (std::size_t i = 0; i < 4; ++i) twin.chunks.push_back({sha256(chunk(i).view()), chunk_bytes});
    }
    shared_bytes chunk(std::size_t i) const {
        return shared_bytes::copy_of(wanted.substr(i * chunk_bytes, chunk_bytes));
    }
    static std::uint64_t checksum_of(const std::string& text) {
        sync::sparse_checksum sum;
        sum.add(as_bytes(text));
        return sum.finish();
    }
    void build_from(std::size_t first) {
        builder.set_size(wanted.size());
        for (std::size_t i = first; i < wanted.size() / chunk_bytes; ++i) REQUIRE(builder.add(chunk(i)));
        REQUIRE(builder.end_piece(/*last=*/true));
        CHECK(builder.finish() == checksum_of(wanted));
        CHECK((staging().at(twin.name) == wanted));
    }
    /// Builds the file, and returns how many chunks came from the twin.
    std::size_t extend() {
        sync::twin_check check(twin);
        std::optional<std::size_t> kept;
        while (!kept) kept = check.next(builder, chunk_bytes);
        build_from(*kept);
        return *kept;
    }

    const std::string path = ".lockstep/staging/new-twin";
    std::string wanted = std::string(8 * chunk_bytes, 'a');
    std::string old;
    sync::twin_file twin{"", "new-twin"};
    sync::file_builder<files> builder{fs(), root(), twin.name, 0};
};

}  // namespace

TEST_CASE("a twin is extended only if it has its old bytes") {
    twin_world w;
    if (GENERATE(false, true)) w.twin.checksum = twin_world::checksum_of(w.old);
    std::size_t kept = 0;
    SECTION("unchanged") { kept = 4; }
    SECTION("overwritten") { w.write(w.path, w.old.replace(70'000, 5, "other")); }
    SECTION("truncated") { w.write(w.path, w.old.substr(0, 70'000)); }
    SECTION("removed") { w.remove(w.path); }
    CHECK(w.extend() == kept);
}

TEST_CASE("a twin that a program can see is not written to") {
    twin_world w;
    const auto inode = w.disk().find("/r/" + w.path);
    auto staging = w.fs().open_directory("/r/.lockstep/staging").value();
    std::optional<files::file> reader;
    SECTION("open for reading") { reader.emplace(w.fs().open_file(staging, w.twin.name, open_mode::read, 0).value()); }
    SECTION("with another link") { w.make_hard_link(w.path, "backup"); }
    CHECK(w.extend() == 0);
    CHECK(inode->content.size() == w.old.size());
}

TEST_CASE("a resumed file keeps its chunks up to the first wrong one") {
    twin_world w;
    w.write(w.path, w.old.replace(70'000, 5, "other"));
    REQUIRE(w.builder.resume());
    for (std::size_t i = 0; i < 4; ++i) CHECK(w.builder.keep_if(w.twin.chunks[i]) == (i < 2));
    SECTION("data follow") {}
    SECTION("a hole follows") { std::fill(w.wanted.begin() + 2 * twin_world::chunk_bytes, w.wanted.end(), '\0'); }
    w.build_from(2);
}

TEST_CASE("a resumed file loses the bytes behind its last chunk") {
    twin_world w;
    REQUIRE(w.builder.resume());
    REQUIRE(w.builder.keep_if(w.twin.chunks[0]));
    w.wanted.resize(twin_world::chunk_bytes);
    w.build_from(1);
}
