// The scanner's findings for each kind of difference from the local tree, and for changes during a scan.
#include <tests/mirror/disk_fixture.hpp>

#include <algorithm>

using namespace lockstep;
using namespace sync_test;
using namespace std::chrono_literals;
using kind = sync::finding::kind;
using sync::open_file;

namespace {

/// A file, a link, and a directory with a file in it, all known and long unchanged.
struct scan_world : disk_world {
    scan_world() {
        write("f", "content");
        make_symlink("l", "target");
        make_directory("d");
        write("d/g", "below");
        wait(200ms);
        know("f", 1);
        know("l", 2);
        know("d", 3);
        know("d/g", 4, id(3));
        wait(200ms);
    }
    void know(const std::string& path, std::uint64_t n, entry_id parent = root_entry) {
        local.put(record_at(path, n, parent));
    }
    std::vector<sync::finding> look(const std::string& path, bool grace_over = false,
                                    open_file written = open_file::wait) {
        return scan(local, {{.path = path, .grace_over = grace_over, .written = written}}).findings;
    }
    std::vector<sync::finding> all() {
        wait(200ms);
        return scan_all(local);
    }
    sync::local_tree local;
};

const sync::finding& only(const std::vector<sync::finding>& found) {
    for (const auto& f : found) INFO(f.path << " " << static_cast<int>(f.what));
    REQUIRE(found.size() == 1);
    return found.front();
}

std::vector<std::pair<std::string, kind>> brief(const std::vector<sync::finding>& found) {
    std::vector<std::pair<std::string, kind>> all;
    for (const auto& f : found) all.emplace_back(f.path, f.what);
    return all;
}

using brief_t = std::vector<std::pair<std::string, kind>>;

}  // namespace

TEST_CASE("a disk that matches the records gives no findings, and none of its files is opened") {
    scan_world w;
    int opened = 0;
    w.box().set_before_call([&](sim::fs_call c) { opened += c == sim::fs_call::open_file; });
    w.scan(w.local, {});
    const int for_the_marker = std::exchange(opened, 0);
    CHECK(w.scan(w.local, {{.path = "f"}, {.path = "l"}, {.path = "d/g"}}).findings.empty());
    CHECK(opened == for_the_marker);
    w.box().set_before_call({});
    CHECK(w.all().empty());
}

TEST_CASE("a new file, link and directory are reported with their contents") {
    scan_world w;
    w.write("new", "bytes");
    w.make_symlink("d/link", "there");
    w.make_directory("dir");
    w.write("dir/inside", "too");
    const auto found = w.all();
    CHECK(brief(found) == brief_t{{"dir", kind::appeared},
                                  {"new", kind::appeared},
                                  {"d/link", kind::appeared},
                                  {"dir/inside", kind::appeared}});
    CHECK(text_of(found[1].content) == "bytes");
    CHECK(found[1].hash == sha256(as_bytes("bytes")));
    CHECK(found[1].stamps_trusted);
    CHECK(text_of(found[2].content) == "there");
}

TEST_CASE("changed content is reported with its bytes, and changed attributes without them") {
    scan_world w;
    w.write("f", "longer content");
    auto found = w.all();
    CHECK(only(found).what == kind::changed);
    CHECK(only(found).content_changed);
    CHECK(only(found).entry == id(1));
    CHECK(text_of(only(found).content) == "longer content");
    w.know("f", 1);
    w.set_mode("f", 0600);
    found = w.all();
    CHECK(only(found).what == kind::changed);
    CHECK_FALSE(only(found).content_changed);
    CHECK(only(found).content.empty());
    CHECK(only(found).disk.mode == 0600);
}

TEST_CASE("a file that is rewritten with the same content is only refreshed") {
    scan_world w;
    auto known = *w.local.find(id(1));
    w.write("f", "content");
    known.mtime_ns = w.status("f").mtime_ns;
    w.local.put(known);
    const auto found = w.all();
    CHECK(only(found).what == kind::refreshed);
    CHECK(only(found).disk == w.status("f"));
}

TEST_CASE("a renamed file is reported as moved before its old path is reported as missing") {
    scan_world w;
    w.rename("f", "h");
    auto found = w.all();
    CHECK(brief(found) == brief_t{{"h", kind::moved}, {"f", kind::vanished}});
    CHECK(found[0].entry == id(1));
    CHECK(found[1].entry == id(1));
    CHECK(found[0].still);
}

TEST_CASE("a renamed directory is one move, and is scanned under its new name") {
    scan_world w;
    w.rename("d", "e");
    const auto result = w.scan(w.local, {{.path = "", .inside = true, .deep = true, .grace_over = true}});
    CHECK(brief(result.findings) == brief_t{{"e", kind::moved}, {"d", kind::vanished}});
    REQUIRE(result.directories.size() == 1);
    CHECK(result.directories[0].path == "e");
}

TEST_CASE("a renamed directory is reported as moved before the file or link that has taken its name") {
    for (const bool is_link : {false, true}) {
        scan_world w;
        w.rename("d", "e");
        if (is_link) w.make_symlink("d", "e");
        else w.write("d", "new");
        const auto result = w.scan(w.local, {{.path = "", .inside = true, .deep = true, .grace_over = true}});
        CHECK(brief(result.findings) == brief_t{{"e", kind::moved}, {"d", kind::changed}});
    }
}

TEST_CASE("a hard link is a new entry, and the old one stays") {
    scan_world w;
    w.make_hard_link("f", "d/same");
    const auto found = w.all();
    std::map<std::string, kind> told;
    for (const auto& f : found) told[f.path] = f.what;
    CHECK(told["d/same"] == kind::appeared);
    if (told.contains("f")) CHECK(told["f"] == kind::refreshed);  // linking changes ctime
    CHECK(told.size() <= 2);
}

TEST_CASE("a reused inode number is not a rename") {
    scan_world w;
    const auto before = w.status("f");
    w.remove("f");
    w.make_durable();  // the simulated disk frees an inode number once the removal is durable
    w.write("other", "something else");
    REQUIRE(w.status("other").inode == before.inode);
    CHECK(brief(w.all()) == brief_t{{"other", kind::appeared}, {"f", kind::vanished}});
}

TEST_CASE("an editor's backup with the old inode is a new entry, and the saved file keeps the old entry") {
    scan_world w;
    w.rename("f", "f~");
    w.write("f", "saved");
    const auto found = w.all();
    CHECK(brief(found) == brief_t{{"f", kind::changed}, {"f~", kind::appeared}});
    CHECK(found[0].entry == id(1));
    CHECK(text_of(found[0].content) == "saved");
}

TEST_CASE("a change of type is reported as a change of the entry, with the new content") {
    scan_world w;
    w.remove("f");
    SECTION("file to directory") {
        w.make_directory("f");
        const auto found = w.all();
        CHECK(only(found).what == kind::changed);
        CHECK(only(found).content_changed);
        CHECK(only(found).disk.type == file_type::directory);
    }
    SECTION("file to link") {
        w.make_symlink("f", "elsewhere");
        const auto found = w.all();
        CHECK(only(found).disk.type == file_type::symlink);
        CHECK(text_of(only(found).content) == "elsewhere");
    }
    SECTION("directory to file") {
        w.write("f", "content");
        w.know("f", 1);
        w.remove("d/g");
        w.remove("d");
        w.write("d", "a file now");
        const auto found = w.all();
        REQUIRE_FALSE(found.empty());
        CHECK(found[0].path == "d");
        CHECK(found[0].entry == id(3));
        CHECK(found[0].disk.type == file_type::regular);
        CHECK(text_of(found[0].content) == "a file now");
    }
}

TEST_CASE("a file written just before a scan has untrusted timestamps, and is hashed again") {
    scan_world w;
    w.write("f", "CONTENT");
    auto found = w.look("f");
    CHECK_FALSE(only(found).stamps_trusted);
    CHECK(text_of(only(found).content) == "CONTENT");

    // Size and times are the same, so only a second read reveals the new bytes.
    sync::local_record known = w.record_at("f", 1);
    known.stamps_trusted = false;
    w.local.put(known);
    w.write("f", "content");
    CHECK(sync::same_state(known.disk, w.status("f")));
    found = w.look("f");
    CHECK(only(found).what == kind::changed);
    CHECK(text_of(only(found).content) == "content");
    known.stamps_trusted = true;
    w.local.put(known);
    CHECK(w.look("f").empty());
}

TEST_CASE("the timestamps of a file become trusted even if its mtime is in the future") {
    scan_world w;
    w.write("f", "CONTENT");
    w.set_mtime("f", w.fs().clock_ns() + 3'600'000'000'000);
    CHECK_FALSE(only(w.look("f")).stamps_trusted);
    w.wait(200ms);
    CHECK(only(w.look("f")).stamps_trusted);
}

TEST_CASE("the finding of a missing file says whether the grace period is over and the directory is quiet") {
    scan_world w;
    w.remove("f");
    auto found = w.look("f", false);
    CHECK(only(found).what == kind::vanished);
    CHECK_FALSE(only(found).grace_over);
    CHECK_FALSE(only(found).still);
    w.wait(200ms);
    found = w.look("f", true);
    CHECK(only(found).grace_over);
    CHECK(only(found).still);
    w.write("neighbour", "just now");
    CHECK_FALSE(only(w.look("f", true)).still);
}

TEST_CASE("a change from before the clock was set back does not count as recent") {
    scan_world w;
    w.remove("f");
    w.wait(200ms);
    w.step_clock(-3'600'000'000'000);
    CHECK(only(w.look("f", true)).still);
}

TEST_CASE("a missing directory is reported without its entries") {
    scan_world w;
    w.remove("d/g");
    w.remove("d");
    CHECK(brief(w.look("d/g", true)) == brief_t{{"d", kind::vanished}});
    CHECK(brief(w.all()) == brief_t{{"d", kind::vanished}});
}

TEST_CASE("a directory moved into a new one of the same name is reported as moved, and its path as refreshed") {
    scan_world w;
    w.rename("d", "moved");
    w.make_directory("d");
    w.rename("moved", "d/e");
    const auto found = brief(w.scan(w.local, {{.path = "d", .inside = true, .deep = true, .grace_over = true},
                                              {.path = "d", .grace_over = true}})
                                 .findings);
    CHECK(std::ranges::count(found, std::pair(std::string("d/e"), kind::moved)) == 1);
    CHECK(std::ranges::count(found, std::pair(std::string("d"), kind::refreshed)) == 1);
    CHECK(std::ranges::count(found, std::pair(std::string("d"), kind::appeared)) == 0);
}

TEST_CASE("a directory that was made again under its name is the same entry") {
    scan_world w;
    w.remove("d/g");
    w.remove("d");
    w.make_directory("d");
    const auto result = w.scan(w.local, {{.path = "", .inside = true, .deep = true, .grace_over = true}});
    CHECK(brief(result.findings) == brief_t{{"d", kind::refreshed}});
    REQUIRE(result.directories.size() == 1);
    CHECK(brief(w.scan(w.local, {{.path = "d", .inside = true, .deep = true, .grace_over = true}}).findings) ==
          brief_t{{"d/g", kind::vanished}});
}

TEST_CASE("a change at any point of a scan causes no false finding, and the next scan reports it") {
    scan_world counts;
    counts.write("f", "changed");
    counts.wait(200ms);
    const auto first = counts.box().calls();
    (void)counts.scan_all(counts.local);
    const auto calls = counts.box().calls() - first;
    using edit = void (*)(scan_world&);
    const edit edits[] = {
        [](scan_world& w) { w.remove("f"); },
        [](scan_world& w) { w.rename("f", "d/moved"); },
        [](scan_world& w) {
            w.remove("d/g");
            w.remove("d");
        },
        [](scan_world& w) {
            w.remove("f");
            w.make_directory("f");
        },
        [](scan_world& w) { w.write("f", "in the midst of it"); },
    };
    for (const edit& act : edits) {
        for (std::uint64_t n = 1; n <= calls; ++n) {
            INFO("edit " << &act - edits << " before call " << n);
            scan_world w;
            w.write("f", "changed");
            w.wait(200ms);
            std::uint64_t call = 0;
            w.box().set_before_call([&](sim::fs_call) {
                if (++call == n) act(w);
            });
            const auto found = w.scan_all(w.local);
            w.box().set_before_call({});
            for (const auto& f : found) {
                INFO(f.path << " " << static_cast<int>(f.what));
                CHECK((f.what != kind::special && f.what != kind::large));
                CHECK((f.what != kind::unreadable || w.status("f").type == file_type::directory));
                if (f.content.empty()) continue;
                const std::string text = text_of(f.content);
                CHECK((text == "changed" || text == "in the midst of it" || text == "below"));
                CHECK(f.hash == sha256(f.content.view()));
            }
            // The edit causes another scan, which must find it.
            std::set<std::string> told;
            for (const auto& f : w.all()) told.insert(f.path);
            CHECK(told.contains(w.local.find(id(3)) && &act == &edits[2] ? "d" : "f"));
        }
    }
}

TEST_CASE("a scan gives no findings if the marker of the root is missing or wrong") {
    scan_world w;
    w.remove("f");
    SECTION("at the start") { w.remove(".lockstep/marker"); }
    SECTION("at the end") {
        w.box().set_before_call([&, call = 0](sim::fs_call c) mutable {
            if (c == sim::fs_call::list && ++call == 1) w.write(".lockstep/marker", "another's");
        });
    }
    const auto result = w.scan(w.local, {{.path = "", .inside = true, .deep = true, .grace_over = true}});
    CHECK(result.root_error == errc::not_found);
    CHECK(result.findings.empty());
}

TEST_CASE("a file that is open for writing is postponed, read between writes or read as it is, as requested") {
    scan_world w;
    w.write("f", "content, and more");
    const auto writer = w.hold("f");
    w.wait(100ms);
    CHECK(only(w.look("f")).what == kind::changing);
    SECTION("it only grew") {
        CHECK(text_of(only(w.look("f", false, open_file::between_writes)).content) == "content, and more");
    }
    SECTION("it was overwritten") {
        REQUIRE(w.disk().write_at(writer, 0, as_bytes("CONTENT")));
        w.wait(100ms);
        CHECK(only(w.look("f", false, open_file::between_writes)).what == kind::changing);
        w.wait(1s);
        CHECK(text_of(only(w.look("f", false, open_file::between_writes)).content) == "CONTENT, and more");
    }
    SECTION("it is read as it is") {
        CHECK(text_of(only(w.look("f", false, open_file::take)).content) == "content, and more");
    }
    w.disk().close(writer);
    CHECK(only(w.look("f")).what == kind::changed);
}

TEST_CASE("a large file is reported without being read, and a scan at its limit returns the remaining targets") {
    scan_world w;
    w.write("large", std::string(100, 'x'));
    w.write("also new", "y");
    w.wait(200ms);
    const auto small = [](sync::scan_request& r) { r.inline_max = 50; };
    auto result = w.scan(w.local, {{.path = "", .inside = true, .deep = true, .grace_over = true}}, small);
    CHECK(brief(result.findings) == brief_t{{"also new", kind::appeared}, {"large", kind::large}});
    result = w.scan(w.local, {{.path = "", .inside = true, .deep = true, .grace_over = true}},
                    [](sync::scan_request& r) { r.names_max = 2; });
    CHECK(result.names_seen == 2);
    CHECK(result.findings.size() == 1);
    REQUIRE(result.rest.size() == 3);
    for (const auto& rest : result.rest) CHECK(rest.grace_over);
    const auto more = w.scan(w.local, result.rest).findings;
    CHECK(brief(more) == brief_t{{"large", kind::appeared}});
}

TEST_CASE("the timestamps of a file that is open for writing are not trusted until it is closed") {
    scan_world w;
    const auto writer = w.hold("f");
    w.wait(1s);
    w.local.put([&] {
        auto record = *w.local.find(id(1));
        record.stamps_trusted = false;
        return record;
    }());
    CHECK(w.look("f").empty());
    const auto found = w.look("f", false, open_file::between_writes);
    CHECK(only(found).what == kind::refreshed);
    CHECK(only(found).has_writer);
    CHECK(!only(found).stamps_trusted);
    w.disk().close(writer);
    CHECK(only(w.look("f")).stamps_trusted);
}

TEST_CASE("an open file is read twice, and is reported as changing if the reads differ") {
    scan_world w;
    w.write("f", "content, and more");
    const auto writer = w.hold("f");
    w.wait(1s);
    w.box().set_before_call([&, reads = 0](sim::fs_call c) mutable {  // reads: the marker, then the file twice
        if (c == sim::fs_call::read && ++reads == 3) REQUIRE(w.disk().write_at(writer, 0, as_bytes("CON")));
    });
    sync::scan_target target{.path = "f", .written = open_file::take, .changing = 7};
    const auto found = w.scan(w.local, {target}).findings;
    CHECK(only(found).what == kind::changing);
    CHECK(only(found).changing == 7);
    w.box().set_before_call({});
    CHECK(text_of(only(w.scan(w.local, {target}).findings).content) == "CONtent, and more");
    w.disk().close(writer);
}

TEST_CASE("a deep scan distinguishes new directories from recorded ones") {
    scan_world w;
    w.make_directory("new");
    const auto found = w.scan(w.local, {{.path = "", .inside = true, .deep = true}}).directories;
    REQUIRE(found.size() == 2);
    CHECK(found[0].path == "d");
    CHECK(!found[0].fresh);
    CHECK(found[1].fresh);
}

TEST_CASE("a scan names the file systems that keep whole seconds") {
    disk_world w;
    sim::disk_options coarse;
    coarse.stamp_grain_ns = 1'000'000'000;
    for (const std::string path : {"coarse", "fine"}) {
        w.make_directory(path);
        REQUIRE(w.disk().mount(w.disk().make_volume(path == "coarse" ? coarse : sim::disk_options{}), "/r/" + path));
        w.write(path + "/f", "text");
    }
    sync::local_tree local;
    local.put(w.record_at("coarse", 1));
    local.put(w.record_at("fine", 2));
    CHECK(w.scan(local, {{.path = "", .inside = true, .deep = true}})
              .coarse_volumes.empty());  // their files are not scanned yet
    const auto found = w.scan(
        local, {{.path = "coarse", .inside = true, .deep = true}, {.path = "fine", .inside = true, .deep = true}});
    CHECK(found.coarse_volumes == std::set<std::string>{"coarse"});
}

TEST_CASE("a scan that runs out of file descriptors at any call gives no findings") {
    scan_world w;
    w.write("d/new", "text");
    w.remove("l");
    const auto is_open = [](sim::fs_call c) {
        return c == sim::fs_call::open_directory || c == sim::fs_call::open_directory_at ||
               c == sim::fs_call::open_file;
    };
    const std::vector<sync::scan_target> targets{{.path = "", .inside = true, .deep = true, .grace_over = true},
                                                 {.path = "d", .inside = true, .deep = true, .grace_over = true}};
    std::uint64_t opens = 0;
    w.box().set_before_call([&](sim::fs_call c) { opens += is_open(c); });
    CHECK_FALSE(w.scan(w.local, targets).root_error);
    for (std::uint64_t call = std::exchange(opens, 0); call > 0; --call) {
        INFO("call " << call);
        w.box().fail_at_call(call, errc::too_many_open_files, is_open);
        const auto result = w.scan(w.local, targets);
        CHECK(result.root_error == errc::too_many_open_files);
        CHECK(result.findings.empty());
    }
}

TEST_CASE("a scan returns at most open_max open directories, and the others as remaining targets") {
    scan_world w;
    for (int i = 0; i < 20; ++i) w.make_directory("many" + std::to_string(i));
    const auto result = w.scan(w.local, {{.path = "", .inside = true, .deep = true, .grace_over = true}},
                               [](sync::scan_request& request) { request.open_max = 5; });
    CHECK(result.directories.size() == 5);
    CHECK(result.rest.size() >= 15);
    CHECK(w.all().size() == 20);
}
