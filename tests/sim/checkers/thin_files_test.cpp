// Tests the checkers of thin files on disks that the test fills.
#include <tests/catch.hpp>

#include <sim/folder/checkers/authors_copy.hpp>
#include <sim/folder/checkers/chunks_before_apply.hpp>
#include <sim/folder/checkers/honest_answers.hpp>
#include <sim/folder/checkers/never_destroys.hpp>
#include <sim/folder/checkers/spare_budget.hpp>
#include <sim/folder/checkers/visible_files.hpp>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

/// Node 1 has committed the file "old" at index 2, and "new" at index 3. The name of each is its only chunk.
struct thin_bench {
    static constexpr std::uint64_t node = 7;  ///< the number of its process

    thin_bench() {
        REQUIRE(disk.make_directory(open("/"), ".lockstep", 0700));
        for (const char* name : {"chunks", "contents", "staging"})
            REQUIRE(disk.make_directory(open("/.lockstep"), name, 0700));
        folder::command session;
        session.session = {node_id(1), 1};
        contents.applied({log_index(1), term(1), raft::entry_kind::command, encode_command(session)});
        for (const std::string_view text : {"old", "new"}) written.stood(as_bytes(text));
        contents.applied(creation(2, "old"));
        contents.applied(creation(3, "new"));
    }

    static content_hash hash(std::string_view text) { return sha256(as_bytes(text)); }
    static shared_bytes manifest(std::string_view text) {
        return shared_bytes(content::encode(content::manifest{1, 3, {{hash(text), 3}}}));
    }
    static raft::entry creation(std::uint64_t index, const std::string& text) {
        folder::command c;
        c.session = {node_id(1), 1};
        c.what = folder::operation::create;
        c.sequence = index - 1;
        c.entry = {c.session, c.sequence};
        c.path = text;
        c.where = {root_entry, text};
        c.mode = 0644;
        c.chunked = true;
        c.hash = hash(text);
        c.size = text.size();
        c.content = manifest(text);
        return {log_index(index), term(1), raft::entry_kind::command, encode_command(c)};
    }

    sim_disk::fd open(std::string_view path) { return disk.open_directory(sim_disk::user, path).value(); }
    void write(std::string_view folder, std::string_view name, std::string_view text, bool synced = true) {
        const auto file = disk.open_file(disk.actor(), open(folder), name, open_mode::create_or_open, 0644).value();
        REQUIRE(disk.write_at(file, 0, as_bytes(text)));
        if (synced) REQUIRE(disk.sync(file, true));
        disk.close(file);
    }
    void pack(std::string_view text) {
        namespace format = storage::pack_format;
        byte_buffer bytes = format::encode_header({1, 1});
        format::append_record(bytes, bytes.size(), format::pack_seed({1, 1}), 0, hash(text), as_bytes(text));
        write("/.lockstep/chunks", "pack", as_text(bytes));
    }
    std::string failed_checker() const { return w.failed().value_or(failure{}).checker; }

    world w{1};
    sim_disk disk{w, 1};
    edit_history written;
    chunked_contents contents{{written, {}}};
    disk_chunks chunks{w, disk, contents, 3};
};

}  // namespace

TEST_CASE("a node may remove a needed chunk only if it has another durable copy, or its user has changed one") {
    thin_bench b;
    bool is_needed = true, passes = true;
    never_destroys checker(b.w, node_id(1), b.disk, b.chunks, b.contents, [&](const auto&) { return is_needed; });
    b.pack("old");
    SECTION("a thin file") { b.write("/", "f", "old"); }
    SECTION("a content file") { b.write("/.lockstep/contents", "f", "old"); }
    SECTION("a changed file") {
        b.write("/", "f", "old");
        b.write("/", "f", "own");
    }
    SECTION("a change that the node must have noticed") {
        b.write("/", "f", "old");
        b.write("/", "f", "own");
        b.chunks.has_noticed = [](time_point) { return true; };
        passes = false;
    }
    SECTION("garbage") { is_needed = false; }
    SECTION("files that count for nothing") {
        b.write("/", "f", "old", /*synced=*/false);
        b.write("/.lockstep/staging", "part-1", "old");
        b.write("/.lockstep/staging", "twin-1", "old");
        passes = false;
    }
    const auto acting = b.disk.act_as(thin_bench::node);
    REQUIRE(b.disk.remove_file(b.open("/.lockstep/chunks"), "pack"));
    CHECK(b.failed_checker() == (passes ? "" : "never_destroys"));
}

TEST_CASE("a pack lacks a chunk whose record is damaged") {
    thin_bench b;
    b.pack("old");
    REQUIRE(b.chunks.has(thin_bench::hash("old")));
    const auto pack = b.disk.find("/.lockstep/chunks/pack");
    const std::uint64_t data = storage::pack_format::header_size + storage::pack_format::record_header_size;
    bool is_intact = false;
    SECTION("a flipped bit") { pack->altered[data] = std::byte{1}; }
    SECTION("a bad sector") { pack->unreadable.insert(data / sector_bytes); }
    SECTION("a flipped bit after the chunk") {
        pack->altered[data + 3] = std::byte{1};
        is_intact = true;
    }
    b.write("/", "f", "new");  // the disk is read again only after a change
    CHECK(b.chunks.has(thin_bench::hash("old")) == is_intact);
}

TEST_CASE("a write and a rename destroy a thin file too") {
    thin_bench b;
    never_destroys checker(b.w, node_id(1), b.disk, b.chunks, b.contents, [](const auto&) { return true; });
    b.write("/", "f", "old");
    b.write("/", "g", "new");
    const auto acting = b.disk.act_as(thin_bench::node);
    REQUIRE(b.disk.rename(b.open("/"), "g", b.open("/"), "f", rename_mode::exchange));
    CHECK(b.failed_checker().empty());
    SECTION("a write") { b.write("/", "f", "x"); }
    SECTION("a rename") { REQUIRE(b.disk.rename(b.open("/"), "g", b.open("/"), "f", rename_mode::replace)); }
    CHECK(b.failed_checker() == "never_destroys");
}

TEST_CASE("a file is destroyed when it becomes a twin, and not when the twin goes") {
    thin_bench b;
    const bool is_needed_first = GENERATE(false, true);
    bool is_needed = is_needed_first;
    never_destroys checker(b.w, node_id(1), b.disk, b.chunks, b.contents, [&](const auto&) { return is_needed; });
    b.write("/.lockstep/staging", "f", "old");
    const auto acting = b.disk.act_as(thin_bench::node);
    const auto staging = b.open("/.lockstep/staging");
    REQUIRE(b.disk.rename(staging, "f", staging, "twin-1", rename_mode::replace));
    is_needed = !is_needed;
    REQUIRE(b.disk.remove_file(staging, "twin-1"));
    CHECK(b.failed_checker() == (is_needed_first ? "never_destroys" : ""));
}

TEST_CASE("an author needs a private copy of each content that a voter lacks") {
    thin_bench b, voter;
    authors_copy checker(b.contents, {node_id(1), node_id(2)},
                         [&](node_id id, log_index) { return id.value == 1 ? &b.chunks : &voter.chunks; });
    const bool has_spare = GENERATE(false, true);
    voter.write("/", "f", "old");
    b.write("/", "g", "new");
    if (has_spare) b.pack("new");
    b.contents.for_each_current([&](const auto&, const chunked_content& c) { checker.applied_by_author(c.first); });
    checker.check(b.w);
    CHECK(b.failed_checker() == (has_spare ? "" : "authors_copy"));
}

TEST_CASE("a node answers only with durable contents and with the right bytes") {
    thin_bench b;
    honest_answers checker(b.w, node_id(1), b.chunks);
    const bool is_honest = GENERATE(false, true);
    SECTION("a prepare") {
        checker.heard(node_id(2), prepare_query{5, thin_bench::manifest("new")});
        b.write("/.lockstep/staging", "draft", "new", /*synced=*/is_honest);
        checker.said(node_id(2), prepare_answer{5});
    }
    SECTION("a chunk") {
        checker.heard(node_id(2), chunk_query{5, {{thin_bench::hash("new"), 3}}});
        checker.said(node_id(2), chunk_answer{5, {shared_bytes::copy_of(is_honest ? "new" : "now")}});
    }
    CHECK(b.failed_checker() == (is_honest ? "" : "honest_answers"));
}

TEST_CASE("the spares at rest are the newest that fit") {
    thin_bench b;
    const auto difference = [&](spare_budget budget, std::uint64_t told) {
        return budget.difference(b.contents, b.chunks, told);
    };
    b.pack("old");
    CHECK(difference({0}, 0).empty());
    CHECK(difference({5}, 3) == "no spare for new of index 3");
    b.pack("new");
    CHECK(difference({5}, 3).empty());
    CHECK(difference({5}, 6) == "6 bytes of spares instead of 3");
    CHECK(difference({6}, 6) == "no spare for old of index 2");
    CHECK(difference({.bytes = 0, .clones = true}, 0) == "no spare for old of index 2");
}

TEST_CASE("damage excuses a missing spare only while the tree has the damaged content") {
    thin_bench b;
    const std::string_view hit = GENERATE("new", "a former version");
    b.chunks.was_hit = [&](const content_hash& chunk) { return chunk == thin_bench::hash(hit); };
    b.pack("old");
    CHECK(spare_budget{6}.difference(b.contents, b.chunks, 3).empty() == (hit == "new"));
}

TEST_CASE("only an entry that was committed before it was logged may come without its chunks") {
    thin_bench b;
    chunks_before_apply checker(
        b.w, [](node_id, const content_hash&) { return false; }, {},
        [](node_id, log_index, std::uint64_t) { return true; });
    checker.logged(node_id(2), log_index(2), log_index(3), /*committed=*/log_index(2));
    checker.applied(node_id(2), thin_bench::creation(2, "old"));
    CHECK(b.failed_checker().empty());
    checker.applied(node_id(2), thin_bench::creation(3, "new"));
    CHECK(b.failed_checker() == "chunks_before_apply");
}

TEST_CASE("a node must not write to a file that a user reads") {
    thin_bench b;
    visible_files checker(b.w, b.disk, node_id(1), "/data", b.written, {});
    b.write("/.lockstep/staging", "twin", "old");
    const bool is_read = GENERATE(false, true);
    if (is_read) REQUIRE(b.disk.open_file(sim_disk::user, b.open("/.lockstep/staging"), "twin", open_mode::read, 0));
    const auto acting = b.disk.act_as(thin_bench::node);
    b.write("/.lockstep/staging", "twin", "older");
    CHECK(b.failed_checker() == (is_read ? "visible_files" : ""));
}

TEST_CASE("a user's change excuses only a chunk that the disk had, and only until it is back") {
    thin_bench b;
    b.chunks.has_noticed = [](time_point) { return true; };
    const bool was_durable = GENERATE(false, true);
    b.write("/", "f", "old", was_durable);
    b.write("/", "f", "own");
    CHECK(b.chunks.is_excused(thin_bench::hash("old")) == was_durable);
    b.pack("old");
    CHECK_FALSE(b.chunks.is_excused(thin_bench::hash("old")));
}
