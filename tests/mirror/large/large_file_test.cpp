// Files that are cut and built a piece at a time.
#include <tests/mirror/disk_fixture.hpp>
#include <tests/mirror/memory_journal.hpp>

#include <lockstep/cluster/transfer/fresh_chunks.hpp>
#include <lockstep/folder/mirror/context.hpp>
#include <lockstep/folder/mirror/large/file_builder.hpp>
#include <lockstep/folder/mirror/large/large_file.hpp>
#include <lockstep/folder/mirror/large/large_file_reader.hpp>

using namespace lockstep;
using namespace sync_test;
using namespace std::chrono_literals;

namespace {

constexpr std::size_t piece = 256 << 10;

struct large_world : disk_world {
    explicit large_world(std::size_t size = 1 << 20) : content(size, 'a') {
        random_generator next(size);
        for (char& c : content) c = static_cast<char>(next());
        write("f", content);
        wait(200ms);
    }
    sync::file_cutter<files> cutter(std::optional<content_hash> expected = {}, bool held = false) {
        sync::finding found;
        found.what = sync::finding::kind::large;
        found.path = "f";
        found.disk = status("f");
        found.has_writer = held;
        sync::root_location where = root();
        where.thin_bytes_min = 1 << 20;
        return {fs(), where, std::move(found), "", expected, content::chunking{}, piece};
    }
    /// Cuts the whole file. Calls `between` before piece number `at`.
    sync::cut_progress cut(sync::file_cutter<files>& cutter, int at = -1, const std::function<void()>& between = {}) {
        sync::cut_progress last;
        std::vector<sync::file_piece> unhashed;
        for (pieces = 0; !last.done && !last.changed && !last.error; ++pieces) {
            if (pieces == at) between();
            last = cutter.next();
            if (last.unhashed) unhashed.push_back(*last.unhashed);
            for (const auto& chunk : last.chunks) cut_bytes += chunk.bytes.size();
            for (const auto& chunk : last.chunks) chunks.push_back(chunk.hash);
        }
        for (const sync::file_piece& late : unhashed) cutter.hash(late);
        return last;
    }
    /// Builds `wanted` as the next version of the file, and returns the number of writes. Cloning counts as one.
    int rebuild(const std::string& wanted, const std::function<void()>& before_call = [] {}) {
        int writes = 0;
        box().set_before_call([&](sim::fs_call call) {
            writes += sim::is_write(call);
            before_call();
        });
        sync::file_builder<files> builder(fs(), root(), "large-1", wanted.size());
        builder.start_from("f");
        std::vector<shared_bytes> parts;
        for (std::size_t at = 0; at < wanted.size(); at += 50'000)
            parts.push_back(shared_bytes::copy_of(std::string_view(wanted).substr(at, 50'000)));
        REQUIRE(builder.append(parts, true));
        box().set_before_call({});
        sync::sparse_checksum sum;
        sum.add(as_bytes(wanted));
        CHECK(builder.finish() == sum.finish());
        CHECK((staging().at("large-1") == wanted));
        return writes;
    }
    content_hash hash() const { return sha256(as_bytes(content)); }

    std::string content;
    int pieces = 0;
    std::size_t cut_bytes = 0;
    std::vector<content_hash> chunks;
};

/// Stores and sends nothing.
struct no_exchange {
    bool has(const content_hash&) { return true; }
    void store(std::vector<content::named_chunk>, task done, unique_function<bool()>) { rt.post(std::move(done)); }
    void send_ahead(std::span<const content::chunk_ref>, std::optional<std::uint64_t>, const content::file_label&) {}
    std::uint64_t prepare(const shared_bytes&, task done, const content::file_label&) {
        if (!is_stalled) rt.post(std::move(done));
        return 1;
    }
    std::optional<std::uint64_t> free_bytes() const { return std::nullopt; }
    void stop_preparing(std::uint64_t) { ++withdrawn; }
    void withdraw_ahead(const content::file_label&) {}
    lockstep::detail::fresh_chunks& fresh() { return kept; }
    sim::sim_runtime& rt;
    lockstep::detail::fresh_chunks kept{};
    bool is_stalled = false;  ///< no content gets prepared
    int withdrawn = 0;
};

struct unused {};

/// A large_file_reader with one ordinary slot, and pieces of 1 KiB.
struct reading_world : large_world {
    using context_type = mirror_context<sim::sim_runtime, files, unused, memory_journal, no_exchange>;

    explicit reading_world(std::size_t size) : large_world(size) {
        options.piece_bytes = 1 << 10;
        options.large_files_at_once = options.proposal_bytes_max = 1;
        options.proposals_max = 8;
        context.node.progress = [] {};
    }
    void begin_read(const std::string& path, const sync::known_record& known = {}) {
        sync::finding found;
        found.path = path;
        found.disk = status(path);
        reader.read(std::move(found), 1, known);
    }

    no_exchange exchange{box().system()->runtime};
    mirror_options options;
    const folder::tree no_files{};
    unused no_watcher;
    context_type context{exchange.rt, fs(), no_watcher, nullptr, exchange, root(), options, no_files, {}};
    std::vector<sync::finding> ended;
    large_file_reader<context_type> reader{context, [this](const large_read& r) { ended.push_back(r.found); }};
};

}  // namespace

TEST_CASE("a file is cut a piece at a time, and hashed as a whole") {
    large_world w;
    auto cutter = w.cutter();
    REQUIRE(w.cut(cutter).done);
    CHECK(w.pieces == 4);
    CHECK(w.cut_bytes == w.content.size());
    const auto found = cutter.take_found();
    CHECK(found.hash == w.hash());
    CHECK(found.size == w.content.size());
    CHECK(found.stamps_trusted);
}

TEST_CASE("a file with the expected hash is read once and not cut; any other is read again and cut") {
    large_world w;
    auto same = w.cutter(w.hash());
    REQUIRE(w.cut(same).done);
    CHECK(same.as_expected());
    CHECK(w.pieces == 4);
    CHECK(w.cut_bytes == 0);
    const auto found = same.take_found();
    CHECK(found.hash == w.hash());
    CHECK(found.size == w.content.size());
    CHECK(found.stamps_trusted);

    auto other = w.cutter(sha256(as_bytes("another")));
    REQUIRE(w.cut(other).done);
    CHECK_FALSE(other.as_expected());
    CHECK(w.pieces == 8);
    CHECK(w.cut_bytes == w.content.size());
    CHECK(other.take_found().hash == w.hash());
}

TEST_CASE("a file that is written during the read is reported as changed") {
    for (const bool expected : {false, true}) {
        large_world w;
        auto cutter = w.cutter(expected ? std::optional(w.hash()) : std::nullopt);
        const auto last = w.cut(cutter, 2, [&] {
            w.wait(100ms);
            auto changed = w.content;
            changed[0] = static_cast<char>(changed[0] + 1);
            w.write("f", changed);
        });
        CHECK(last.changed);
        CHECK_FALSE(last.done);
    }
}

TEST_CASE("a file with untrusted timestamps is read twice, to detect a write in the same clock tick") {
    for (const bool expected : {false, true}) {
        for (const bool written : {false, true}) {
            large_world w;
            w.write("f", w.content);
            const auto before = w.status("f");
            auto cutter = w.cutter(expected ? std::optional(w.hash()) : std::nullopt);
            const auto last = w.cut(cutter, written ? 2 : -1, [&] {
                auto changed = w.content;
                changed.front() = static_cast<char>(changed.front() + 1);
                if (!expected) changed.back() = static_cast<char>(changed.back() + 1);  // mixes old and new bytes
                w.write("f", changed);
            });
            CHECK(sync::same_state(before, w.status("f")));
            CHECK(last.changed == written);
            CHECK(last.done != written);
            if (written) continue;
            CHECK(w.pieces == 8);
            const auto found = cutter.take_found();
            CHECK(found.hash == w.hash());
            CHECK_FALSE(found.stamps_trusted);
        }
    }
}

TEST_CASE("only the part that was read before the timestamps could be trusted is read twice") {
    const bool written = GENERATE(false, true);
    large_world w;
    w.write("f", w.content);
    const auto before = w.status("f");
    auto cutter = w.cutter();
    const auto last = w.cut(cutter, 1, [&] {
        if (written) w.write("f", "other" + w.content.substr(5));
        w.wait(200ms);
    });
    REQUIRE(sync::same_state(before, w.status("f")));
    CHECK(w.pieces == 5);
    CHECK(last.changed == written);
    if (!written) CHECK(cutter.take_found().stamps_trusted);
}

TEST_CASE("a very large file that was just written is read once, when its timestamps can be trusted") {
    const int pieces = GENERATE(31, 32);
    reading_world w(static_cast<std::size_t>(pieces) << 10);
    w.write("f", w.content);
    int reads = 0;
    w.box().set_before_call([&](sim::fs_call call) { reads += call == sim::fs_call::read; });
    w.begin_read("f");
    w.wait(10s);
    w.box().set_before_call({});
    CHECK(w.ended.at(0).stamps_trusted == (pieces == 32));
    CHECK(reads / pieces == (pieces == 32 ? 1 : 2));
}

TEST_CASE("a file with new timestamps is hashed only if its checksum differs, or is unknown") {
    const bool is_edited = GENERATE(false, true);
    const bool has_checksum = GENERATE(false, true);
    reading_world w(8 << 10);
    sync::local_record known;
    known.disk = w.status("f");
    known.size = w.content.size();
    known.hash = sha256(as_bytes("a hash that no read of the file can give"));
    sync::sparse_checksum sum;
    sum.add(as_bytes(w.content));
    if (has_checksum) w.context.recent_contents.add_checksum(known.hash, known.size, sum.finish());

    if (is_edited) w.content.replace(5000, 4, "edit");
    w.write("f", w.content);
    w.begin_read("f", known);
    w.wait(10s);
    CHECK(w.ended.at(0).hash == (has_checksum && !is_edited ? known.hash : w.hash()));
}

TEST_CASE("the checksums of many short files do not displace that of a long one") {
    sync::recent_contents recent;
    const auto name = [](std::size_t number) { return sha256(as_bytes(std::to_string(number))); };
    recent.add_checksum(name(0), 100 << 20, 7);
    for (std::size_t i = 0; i <= sync::recent_contents::checksums_max; ++i)
        recent.add_checksum(name(i + 1), 100 << 10, i);
    CHECK(recent.checksum_of(name(0)).has_value());
    CHECK_FALSE(recent.checksum_of(name(1)).has_value());
    CHECK(recent.checksum_of(name(2)).has_value());
}

TEST_CASE("an upload ends soon if its bytes are no longer needed, and only then") {
    reading_world w(8 << 10);
    w.exchange.is_stalled = true;
    w.begin_read("f");
    w.wait(3s);
    const auto ignore = [&](const std::string& rule) { w.reader.withhold({.file = {.rules = sync::rules_of(rule)}}); };
    int withdrawals = 1;
    SECTION("removed") { w.remove("f"); }
    SECTION("rewritten in place") { w.write("f", std::string(9 << 10, 'x')); }
    SECTION("overtaken by a small version") { w.reader.overtake("f"); }
    SECTION("ignored") { ignore("f\n"); }
    SECTION("still needed") {
        withdrawals = 0;
        SECTION("touched") { w.set_mtime("f", 1); }
        SECTION("appended to") { w.write("f", w.content + "more"); }
        SECTION("beside an ignored file") { ignore("g\n"); }
    }
    w.wait(1500ms);
    CHECK(w.exchange.withdrawn == withdrawals);
    CHECK(w.reader.idle() == (withdrawals == 1));
}

TEST_CASE("a file that is rewritten faster than it travels is sent to its end at last") {
    reading_world w(8 << 10);
    w.exchange.is_stalled = true;
    for (const char filling : {'a', 'b', 'c', 'd'}) {
        w.begin_read("f");
        w.wait(3s);
        w.write("f", std::string(8 << 10, filling));
        w.wait(10s);
    }
    CHECK(w.exchange.withdrawn == 3);
    CHECK_FALSE(w.reader.idle());
}

TEST_CASE("a short file is read while long ones have all slots") {
    reading_world w(30 << 10);
    w.write("g", w.content);
    w.write("short", "text");
    for (const char* path : {"f", "g", "short"}) w.begin_read(path);
    w.wait(10s);
    REQUIRE(w.ended.size() == 3);
    CHECK(w.ended.front().path == "short");
}

TEST_CASE("a file that is open for writing is read twice") {
    for (const bool expected : {false, true}) {
        large_world w;
        auto cutter = w.cutter(expected ? std::optional(w.hash()) : std::nullopt, true);
        REQUIRE(w.cut(cutter).done);
        CHECK(w.pieces == 8);
        CHECK_FALSE(cutter.take_found().stamps_trusted);
    }
}

TEST_CASE("an open file that grows during the read is read to its new end") {
    for (const bool expected : {false, true}) {
        large_world w;
        const auto old = w.content;
        auto cutter = w.cutter(expected ? std::optional(w.hash()) : std::nullopt, true);
        const auto writer = w.hold("f");
        REQUIRE(w.cut(cutter, 2, [&] {
                     w.content.replace(w.content.size() - 4, 4,
                                       "over");  // the file never has this edit at its old length
                     w.content += "and more";
                     w.write("f", w.content);
                 }).done);
        CHECK_FALSE(cutter.as_expected());
        const auto found = cutter.take_found();
        CHECK(found.hash == w.hash());
        CHECK(found.size == w.content.size());
        CHECK(found.disk.size == w.content.size());
        w.disk().close(writer);
    }
}

TEST_CASE("a file that is opened for each append is read to its new end") {
    large_world w;
    auto cutter = w.cutter();
    REQUIRE(w.cut(cutter, 2, [&] { w.write("f", w.content += "one more line"); }).done);
    const auto found = cutter.take_found();
    CHECK(found.hash == w.hash());
    CHECK(found.size == w.content.size());
    CHECK_FALSE(found.stamps_trusted);
}

TEST_CASE("a closed file that grows during the read is reported as changed, unless it was only appended to") {
    large_world w;
    auto cutter = w.cutter();
    std::function<void()> also;
    SECTION("its start is overwritten") {
        also = [&] { w.write("f", "x" + w.content); };
    }
    SECTION("the program still has it open") {
        also = [&] { (void)w.hold("f"); };
    }
    SECTION("it has lost its name") {
        also = [&] { w.remove("f"); };
    }
    CHECK(w.cut(cutter, 2, [&] {
               w.write("f", w.content += "more");
               also();
           }).changed);
}

TEST_CASE("after an append only the end of a file is cut, and the result is that of a whole cut") {
    const bool start_changes = GENERATE(false, true);
    large_world w(4 << 20);
    auto first = w.cutter();
    REQUIRE(w.cut(first).done);
    const auto ending = first.take_ending();
    REQUIRE(ending);
    w.chunks.resize(start_changes ? 0 : ending->chunks);

    if (start_changes) ++w.content[piece];
    w.write("f", w.content += std::string(1000, 'x'));
    w.wait(200ms);
    w.cut_bytes = 0;
    auto second = w.cutter();
    second.resume_from(ending);
    REQUIRE(w.cut(second).done);
    CHECK((w.cut_bytes < 2 * content::chunk_bytes_max) != start_changes);
    CHECK(second.take_found().hash == w.hash());

    const auto resumed_chunks = std::exchange(w.chunks, {});
    auto whole = w.cutter();
    REQUIRE(w.cut(whole).done);
    CHECK(resumed_chunks == w.chunks);
    CHECK(second.checksum() == whole.checksum());
    CHECK(second.take_ending()->chunks == whole.take_ending()->chunks);
}

TEST_CASE("a built file has the checksum that a read of it finds, and must have its size") {
    large_world w;
    auto cutter = w.cutter();
    REQUIRE(w.cut(cutter).done);
    for (const std::size_t missing : {0u, 1u}) {
        sync::file_builder<files> builder(w.fs(), w.root(), "large-1", w.content.size() + missing);
        REQUIRE(builder.append({shared_bytes::copy_of(w.content)}, true));
        CHECK(builder.finish() == (missing == 0 ? std::optional(cutter.checksum()) : std::nullopt));
    }
}

TEST_CASE("a new version is a clone of the old file, and only the blocks that differ are written") {
    large_world w;
    std::string wanted = w.content;
    CHECK(w.rebuild(wanted + "more") == 2);
    CHECK(w.rebuild(wanted.substr(0, 700'000)) == 1);
    ++wanted[300'000];
    CHECK(w.rebuild(wanted) == 2);
    CHECK((w.picture().at("f") == "file 0644 " + w.content));
}

TEST_CASE("zeros in a new version replace the bytes of the old file") {
    const auto zeros = GENERATE(std::size_t{20'000}, std::size_t{200'000});
    const auto at = GENERATE(std::size_t{0}, std::size_t{310'000}, std::size_t{1'040'000});
    large_world w;
    w.rebuild(std::string(w.content).replace(at, zeros, zeros, '\0'));
}

TEST_CASE("a new version is right whenever a user edits, truncates or removes the old file") {
    const int edit = GENERATE(0, 1, 2);
    for (int call = 1, calls = 1; call <= calls; ++call) {
        large_world w;
        calls = 0;
        w.rebuild(w.content + "more", [&] {
            if (++calls != call) return;
            if (edit == 2) w.remove("f");
            else w.write("f", std::string(edit == 0 ? w.content.size() : 1000, 'u'));
        });
    }
}

TEST_CASE("a new version is right if the old file or its clone is damaged") {
    large_world w;
    const auto staged = [&] { return w.disk().find("/r/.lockstep/staging/large-1"); };
    std::function<void()> damage = [] {};
    SECTION("other bytes") { w.disk().find("/r/f")->alter(300'000, as_bytes("rotten")); }
    SECTION("an unreadable sector") { w.disk().find("/r/f")->unreadable.insert(600); }
    SECTION("an unreadable sector in the clone") {
        damage = [&] {
            if (staged() && staged()->content.size() == w.content.size()) staged()->unreadable.insert(600);
        };
    }
    CHECK(w.rebuild(w.content + "more", damage) > 2);
}

TEST_CASE("a clone is given up if a long range of it differs") {
    large_world w(12 << 20);
    bool was_cut_off = false;
    w.rebuild("inserted" + w.content, [&] {
        const auto staged = w.disk().find("/r/.lockstep/staging/large-1");
        was_cut_off = was_cut_off || (staged && staged->content.size() == 8 << 20);
    });
    CHECK(was_cut_off);
}

TEST_CASE("reading an open file stops early if the file keeps being overwritten") {
    for (const bool expected : {false, true}) {
        large_world w;
        auto cutter = w.cutter(expected ? std::optional(w.hash()) : std::nullopt, true);
        const auto writer = w.hold("f");
        sync::cut_progress last;
        int pieces = 0;
        for (; !last.done && !last.changed; ++pieces) {
            w.wait(20ms);
            w.write("f", std::string(w.content.size(), static_cast<char>('a' + pieces)));
            last = cutter.next();
        }
        CHECK(last.changed);
        CHECK(pieces <= 3);
        w.disk().close(writer);
    }
}

TEST_CASE("an open file that shrinks during the read is reported as changed") {
    large_world w;
    auto cutter = w.cutter({}, true);
    const auto writer = w.hold("f");
    CHECK(w.cut(cutter, 4, [&] { w.write("f", w.content.substr(1)); }).changed);
    w.disk().close(writer);
}

TEST_CASE("a file that was opened for writing since the scan is reported as changed") {
    large_world w;
    auto cutter = w.cutter();
    const auto writer = w.hold("f");
    const auto last = w.cut(cutter);
    CHECK(last.changed);
    CHECK_FALSE(last.done);
    w.disk().close(writer);
}

TEST_CASE("the timestamps of a large file become trusted even if its mtime is in the future") {
    large_world w;
    w.set_mtime("f", w.fs().clock_ns() + 3'600'000'000'000);
    auto early = w.cutter();
    REQUIRE(w.cut(early).done);
    CHECK_FALSE(early.take_found().stamps_trusted);
    w.wait(200ms);
    auto late = w.cutter();
    REQUIRE(w.cut(late).done);
    CHECK(late.take_found().stamps_trusted);
}

TEST_CASE("a file that was built survives a power failure once its last piece is written") {
    large_world w(40 << 20);
    w.make_durable();
    sync::file_builder<files> builder(w.fs(), w.root(), "large-1", w.content.size());
    const shared_bytes all = shared_bytes::copy_of(w.content);
    constexpr std::size_t step = 4 << 20;
    for (std::size_t at = 0; at < all.size(); at += step)
        REQUIRE(builder.append({all.slice(at, step)}, at + step == all.size()));
    CHECK(builder.finish());
    {
        auto staging = w.fs().open_directory("/r/.lockstep/staging").value();
        REQUIRE(w.fs().sync_directory(staging));
    }
    w.box().crash(crash_kind::power);
    CHECK(w.staging().at("large-1") == w.content);
}

TEST_CASE("a file that does not fit on the disk is not started, and uses no space") {
    large_world w;
    sync::file_builder<files> builder(w.fs(), w.root(), "large-1", w.content.size());
    const shared_bytes all = shared_bytes::copy_of(w.content);
    const std::uint64_t used = (std::uint64_t{1} << 32) - w.disk().available_bytes();
    w.disk().set_capacity(used + w.content.size() - 1);
    CHECK(builder.append({all.slice(0, piece)}, false).error() == errc::no_space);
    CHECK_FALSE(builder.sync_failed());
    CHECK(w.staging().empty());
    w.disk().set_capacity(used + w.content.size());
    CHECK(builder.append({all}, true));
    CHECK(builder.finish());
}

TEST_CASE("still_there is true until the file is removed, replaced or truncated") {
    large_world w;
    const auto found = w.status("f");
    const auto there = [&] { return sync::still_there(w.fs(), w.root(), "f", "", found); };
    CHECK(there());
    CHECK_FALSE(sync::still_there(w.fs(), w.root(), "g", "", found));
    CHECK_FALSE(sync::still_there(w.fs(), w.root(), "f", "f", found));
    w.write("f", w.content + "more");
    CHECK(there());
    SECTION("truncated") { w.write("f", "short"); }
    SECTION("replaced") {
        w.remove("f");
        w.write("f", w.content);
    }
    SECTION("removed") { w.remove("f"); }
    CHECK_FALSE(there());
}
