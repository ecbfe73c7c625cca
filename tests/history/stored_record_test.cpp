#include <tests/catch.hpp>

#include <tests/history/recorded_log.hpp>

using namespace lockstep;
using namespace lockstep::history;
using lockstep::history::test::have_same_entries;
using lockstep::history::test::recorded_log;

namespace {

/// Applies a command, and describes its record.
std::vector<change> changes_by(folder::test::history& log, const folder::command& c, std::string_view path = "") {
    std::vector<folder::entry> former;
    const folder::outcome outcome = folder::apply(log.committed, ++log.last, c, former);
    return describe({.edits = edits_of(c, outcome, former, log.committed)}, path, {}).changes;
}

}  // namespace

TEST_CASE("undoing the records of a random log gives each earlier tree, and they name the paths of both trees") {
    for (std::uint64_t seed = 0; seed < 20; ++seed) {
        const recorded_log log(seed, 200);
        folder::tree tree = log.trees.back();
        for (auto r = log.records.rbegin(); r != log.records.rend(); ++r) {
            const folder::tree &before = log.tree_at(r->at.index - 1), &after = log.tree_at(r->at.index);
            for (const edit& e : r->edits) {
                if (e.before) REQUIRE(e.before->path == before.path_of(e.before->entry.id).value());
                if (e.after) REQUIRE(e.after->path == after.path_of(e.after->entry.id).value());
            }
            REQUIRE((decode_record(encode(*r)) == *r));
            undo(*r, tree);
            REQUIRE(have_same_entries(tree, before));
            REQUIRE(tree.entries_digest() == before.entries_digest());
        }
    }
}

TEST_CASE("a gap leads from any tree to any other, and back") {
    const recorded_log log(1, 300);
    for (std::size_t from = 0; from + 50 < log.trees.size(); from += 7) {
        const stored_record gap{.edits = edits_between(log.trees[from], log.trees[from + 50])};
        folder::tree tree = log.trees[from];
        redo(gap, tree);
        CHECK(have_same_entries(tree, log.trees[from + 50]));
        undo(gap, tree);
        CHECK(have_same_entries(tree, log.trees[from]));
    }
}

TEST_CASE("a record names the winner and the base of a conflict, and a path hears of moves above it") {
    folder::test::history log;
    folder::test::origin one(1), two(2);
    log.add(one.open());
    log.add(two.open());
    log.add(one.create(log.committed, "d", folder::entry_type::directory));
    log.add(one.create(log.committed, "d/a.txt", folder::entry_type::file, "first"));
    const folder::entry seen = log.at("d/a.txt");
    CHECK(changes_by(log, one.write(log.committed, seen, "second"), "d/a").empty());

    const auto lost = changes_by(log, two.write(log.committed, seen, "other"));
    REQUIRE(lost.size() == 1);
    CHECK((lost[0] == change{.what = change::kind::created,
                             .path = "d/a.conflict-n2-6.txt",
                             .conflict_of = "d/a.txt",
                             .size = 5,
                             .base = edit_base{seen.id, seen.content_version}}));

    const auto moved = changes_by(log, one.move(log.committed, log.at("d"), "e"), "d/a.txt");
    REQUIRE(moved.size() == 1);
    CHECK((moved[0] == change{change::kind::moved, "e", "d", "", folder::entry_type::directory, 0}));
}
