// Moves of directories: when they are proposed, and in which order.
#include <lockstep/folder/mirror/scan/incomplete_moves.hpp>

#include <tests/catch.hpp>
#include <tests/mirror/tracked.hpp>

using namespace lockstep;
using sync_test::kind;
using sync_test::on_disk;
using sync_test::tracked;

namespace {

constexpr auto directory = file_type::directory;

struct moving : tracked {
    /// A scan finds the directory at another path, while edits in it are still to be found.
    void moves_unread(const std::string& path, const std::string& to) {
        sync::finding f = about(kind::moved, to, local(path).disk);
        f.entry = local(path).id;
        f.incomplete = true;
        tracker.find(f, generation);
    }
    void arrives(const std::string& path, std::uint64_t inode) {
        sync::finding f = about(kind::appeared, path, on_disk(inode, directory, 0755));
        f.moved_here = true;
        tracker.find(f, generation);
    }
    std::vector<std::string> names() {
        std::vector<std::string> all;
        for (const auto& c : proposed()) all.push_back(c.where.name);
        return all;
    }
};

using names_t = std::vector<std::string>;

}  // namespace

TEST_CASE("a renamed directory gets its new name once the edits in it are proposed") {
    moving t;
    t.makes("new", 10);
    t.decide();
    t.moves_unread("new", "site");
    CHECK(t.proposed().empty());
    CHECK(t.tracker.is_busy(t.local("site").id));
    CHECK(t.tracker.oldest_generation() == t.generation);
    t.proposes_moves(sync::unread::little);
    CHECK(t.proposed().empty());
    t.appears("site/page", 11, "text");
    t.proposes_moves();
    CHECK(t.names() == names_t{"page", "site"});
    t.decide();
    CHECK(t.log.at("site").placement_version > t.log.at("site/page").content_version);
    CHECK(t.tracker.delayed().empty());
    CHECK_FALSE(t.tracker.is_busy(t.local("site").id));
}

TEST_CASE("the move of a directory waits only a limited time for edits in it") {
    moving t;
    t.makes("new", 10);
    t.decide();
    t.moves_unread("new", "site");
    const time_point start = t.now;
    t.proposes_moves(sync::unread::little);
    CHECK(t.tracker.delayed().next_due(t.now) == start + std::chrono::seconds(2));
    t.now = start + std::chrono::seconds(2);
    t.proposes_moves(sync::unread::little);
    CHECK(t.names() == names_t{"site"});
}

TEST_CASE("the time for large or many files does not use up the wait of a move for the last ones") {
    using namespace std::chrono_literals;
    const auto [reading, deadline] = GENERATE(std::pair(10s, 12s), std::pair(59s, 60s));
    moving t;
    t.makes("new", 10);
    t.decide();
    t.moves_unread("new", "site");
    const time_point start = t.now;
    t.proposes_moves(sync::unread::much);
    CHECK(t.tracker.delayed().next_due(t.now) == start + 60s);
    t.now = start + reading;
    t.proposes_moves(sync::unread::little);
    CHECK(t.proposed().empty());
    CHECK(t.tracker.delayed().next_due(t.now) == start + deadline);
}

TEST_CASE("a directory keeps its name until the one that takes it can be moved") {
    moving t;
    t.makes("site", 10);
    t.makes("new", 11);
    t.decide();
    t.moves_unread("site", "old");
    t.moves_unread("new", "site");
    t.appears("site/page", 12, "text");
    t.proposes_moves();
    CHECK(t.names() == names_t{"page", "old", "site"});
    t.decide();
    CHECK(t.log.has("site/page"));
    CHECK(t.log.has("old"));
}

TEST_CASE("a new directory that was renamed is created under a temporary name, and moved with its content") {
    moving t;
    t.makes("site", 10);
    t.decide();
    t.arrives("site", 11);
    t.moves("site", "old");  // keeps its name until the new one is known
    const sync::finding page = tracked::about(kind::changed, "site/page", on_disk(12));
    t.tracker.find(page, t.generation);  // in the new directory, not in the recorded one
    REQUIRE(t.names().size() == 1);
    CHECK(t.names()[0].starts_with(".site.lockstep-"));
    const entry_id anew = t.proposed()[0].entry;
    t.decide();
    CHECK(t.log.has("site"));
    const auto looks = t.tracker.take_scans();
    const auto is_wanted = [&](const std::string& path) {
        return std::ranges::any_of(looks, [&](const sync::requested_scan& l) { return l.target.path == path; });
    };
    CHECK(is_wanted("site"));
    t.tracker.forget_skipped({"site"});
    sync::finding there = tracked::about(kind::moved, "site", on_disk(11, directory, 0755));
    there.entry = anew;
    t.tracker.find(there, t.generation);
    t.tracker.scan_ended();
    t.appears("site/page", 12, "text");
    t.proposes_moves();
    CHECK(t.names() == names_t{"page", "old", "site"});
    t.decide();
    CHECK(t.log.has("site/page"));
}

TEST_CASE("two directories exchange their names while edits in them are found") {
    moving t;
    t.makes("a", 10);
    t.makes("b", 11);
    t.decide();
    const entry_id a = t.local("a").id, b = t.local("b").id;
    t.moves_unread("a", "b");
    sync::finding other = tracked::about(kind::moved, "a", on_disk(11, directory, 0755));
    other.entry = b;
    other.incomplete = true;
    t.tracker.find(other, t.generation);
    for (int n = 0; n < 3; ++n) {
        t.proposes_moves();
        t.decide();
    }
    CHECK(t.tracker.delayed().empty());
    CHECK(t.log.at("b").id == a);
    CHECK(t.log.at("a").id == b);
}

TEST_CASE("a directory can move into its former subdirectory") {
    moving t;
    t.makes("a", 10);
    t.makes("a/b", 11);
    t.decide();
    t.moves_unread("a/b", "b");
    t.moves_unread("a", "b/a");
    t.proposes_moves();
    CHECK(t.names() == names_t{"b", "a"});
    t.decide();
    CHECK(t.log.has("b/a"));
}

TEST_CASE("no new entry takes the old name of a directory while its move is delayed") {
    moving t;
    t.makes("job", 10);
    t.decide();
    t.moves_unread("job", "done");
    t.appears("job", 12, "text");
    t.makes("job", 13);
    CHECK(t.proposed().empty());
    t.proposes_moves();
    t.decide();
    const auto looks = t.tracker.take_scans();
    CHECK(std::ranges::any_of(looks, [](const sync::requested_scan& l) { return l.target.path == "job"; }));
    t.makes("job", 13);
    t.decide();
    CHECK(t.log.has("job"));
    CHECK(t.log.has("done"));
}

TEST_CASE("a directory is removed only after the delayed move of its subdirectory") {
    moving t;
    t.makes("d", 10);
    t.makes("d/sub", 11);
    t.decide();
    t.moves_unread("d/sub", "sub");
    t.vanishes("d");
    t.vanishes("d");
    CHECK(t.proposed().empty());
    t.proposes_moves();
    t.decide();
    t.vanishes("d");
    t.decide();
    CHECK_FALSE(t.log.has("d"));
    CHECK(t.log.has("sub"));
}

TEST_CASE("a directory that was renamed and removed is not moved any more") {
    moving t;
    t.makes("new", 10);
    t.decide();
    t.moves_unread("new", "site");
    t.vanishes("site");
    t.vanishes("site");
    t.proposes_moves();
    t.decide();
    CHECK(t.tracker.delayed().empty());
    CHECK_FALSE(t.log.has("new"));
    CHECK_FALSE(t.log.has("site"));
}

TEST_CASE("the move of a directory is incomplete if a scan could not reach an edit in it") {
    moving t;
    t.makes("new", 10);
    t.makes("site", 11);
    t.decide();
    const time_point now{std::chrono::seconds(1)};
    incomplete_moves moves;
    sync::scan_result<int> result;
    const std::vector<sync::scan_target> targets{{"new"}, {"site"}, {"old"}};
    const auto is_incomplete = [&](bool news = false) {
        std::vector<sync::finding> found{tracked::about(kind::moved, "old", on_disk(11, directory)),
                                         tracked::about(kind::moved, "site", on_disk(10, directory))};
        found[0].entry = t.local("site").id;
        found[1].entry = t.local("new").id;
        moves.mark_incomplete(found, t.tracker.local(), [=](const std::string& path) { return news && path == "new"; });
        return found[1].incomplete;
    };
    moves.scanned(result, targets, now);
    CHECK_FALSE(is_incomplete());
    CHECK(is_incomplete(true));
    result.unreachable.push_back({.path = "new", .inside = true, .deep = true});
    moves.scanned(result, {}, now);
    result.unreachable.clear();
    moves.scanned(result, targets, now + std::chrono::seconds(1));
    CHECK(is_incomplete());
    moves.scanned(result, targets, now + std::chrono::seconds(4));
    CHECK_FALSE(is_incomplete());
    moves.scanned(result, {{"new/page"}, {"site"}}, now + std::chrono::seconds(4));
    CHECK(is_incomplete());
    moves.scanned(result, {{.path = "", .inside = true, .deep = true}}, now + std::chrono::seconds(4));
    CHECK(is_incomplete());
}

TEST_CASE("an entry left with a temporary name gets its name back, or a conflict name if that is taken") {
    moving t;
    const bool is_taken = GENERATE(false, true);
    const std::string temporary = sync::temporary_name("page", entry_id{{node_id(9), 1}, 99});
    t.appears(temporary, 10, "text");
    if (is_taken) t.appears("page", 11, "another text");
    t.tracker.restore_name(t.local(temporary).id, t.log.committed, t.generation);
    CHECK(t.names().size() == (is_taken ? 2 : 1));  // not while its creation is undecided
    t.decide();
    t.tracker.restore_name(t.local(temporary).id, t.log.committed, t.generation);
    CHECK(t.names() == names_t{"page"});
    t.decide();
    CHECK_FALSE(t.log.has(temporary));
    CHECK(t.log.has("page"));
    CHECK(t.log.committed.children(root_entry).size() == (is_taken ? 2 : 1));
}

TEST_CASE("only names in the format of temporary_name are recognised as temporary") {
    using sync::name_before_temporary;
    CHECK(name_before_temporary(sync::temporary_name("a.txt", entry_id{{node_id(9), 1}, 99})) == "a.txt");
    CHECK(name_before_temporary(sync::temporary_name(".hidden", entry_id{{node_id(9), 1}, 99})) == ".hidden");
    for (const char* name : {"a", ".a", "a.lockstep-1-2-3", ".lockstep-1-2-3", ".a.lockstep-1-2", ".a.lockstep-1-2-",
                             ".a.lockstep-1--2-3", ".a.lockstep-1-2-3.tmp", ".a.lockstep-"})
        CHECK_FALSE(name_before_temporary(name));
}

TEST_CASE("a file that kept a temporary name is removed if another one has its name and its content") {
    moving t;
    const std::string temporary = sync::temporary_name("page", entry_id{{node_id(9), 1}, 99});
    t.appears(temporary, 10, "text");
    t.appears("page", 11, "text");
    t.decide();
    const entry_id entry = t.local(temporary).id;
    t.tracker.restore_name(entry, t.log.committed, t.generation);
    t.decide();
    CHECK_FALSE(t.log.committed.find(entry));
    CHECK(t.tracker.local().find(entry));  // so that the planner removes the file, and no scan proposes it again
}

TEST_CASE("a skipped path follows its directory") {
    moving t;
    t.makes("old", 10);
    t.decide();
    t.tracker.find(moving::about(kind::special, "old/socket", {}), t.generation);
    t.moves_unread("old", "new");
    CHECK(t.tracker.skipped().size() == 1);
    CHECK(t.tracker.skipped().contains("new/socket"));
}

TEST_CASE("a new file waits for the chmod that has closed its undecided directory") {
    const std::uint32_t mode = GENERATE(0700U, 0775U);
    moving t;
    t.makes("d", 10);
    sync::finding chmod = tracked::about(kind::changed, "d", on_disk(10, directory, mode));
    chmod.entry = t.local("d").id;
    t.tracker.find(chmod, t.generation);
    t.appears("d/secret", 11, "text");
    CHECK(t.names() == (mode == 0700 ? names_t{"d"} : names_t{"d", "secret"}));
}
