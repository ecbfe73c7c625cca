// Which conflict copies the status lists, and which are logged.
#include <tests/catch.hpp>

#include <lockstep/folder/node/report/conflict_copies.hpp>
#include <lockstep/folder/tree/apply.hpp>

#include <string>

using namespace lockstep;
using namespace std::chrono_literals;

namespace {

constexpr std::int64_t noon = 1'700'000'000'000'000'000;

folder::entry file(std::uint64_t id, const std::string& name, std::int64_t mtime_ns = noon) {
    folder::entry e;
    e.id = {{node_id(1), 1}, id};
    e.where = {root_entry, name};
    e.mode = 0644;
    e.mtime_ns = mtime_ns;
    e.content_version = e.placement_version = log_index(1);
    return e;
}

std::vector<conflict_copy> named(const conflict_copies& copies, const folder::tree& tree, std::int64_t now_ns) {
    node_status status;
    copies.fill(status, tree, now_ns);
    return status.conflict_copies;
}

}  // namespace

TEST_CASE("the name of a conflict copy says whose edit it holds") {
    using folder::conflict_mark_of;
    for (const char* name : {"notes.txt", "notes", ".hidden", "a.b.c"})
        for (const std::uint64_t counter : {0u, 3u}) {
            const auto mark = conflict_mark_of(folder::conflict_name(name, node_id(2), log_index(17), counter));
            CHECK(mark == folder::conflict_mark{node_id(2), log_index(17)});
        }
    const auto twice = folder::conflict_name("notes.conflict-n2-17.txt", node_id(3), log_index(20), 0);
    CHECK(conflict_mark_of(twice) == folder::conflict_mark{node_id(3), log_index(20)});
    for (const char* name : {"notes.txt", "", ".conflict-n", "a.conflict-n2", "a.conflict-nx-2", "a.conflict-n2-"})
        CHECK_FALSE(conflict_mark_of(name));
}

TEST_CASE("a new conflict copy is logged once and listed until a user renames or removes it") {
    folder::tree tree;
    tree.put(file(1, "notes.txt"));
    tree.put(file(2, "notes.conflict-n2-17.txt"));
    conflict_copies copies;
    copies.start(log_index(10));
    const std::vector<entry_id> touched{file(1, "").id, file(2, "").id};
    const auto lines = copies.applied(log_index(17), touched, tree, noon);
    REQUIRE(lines.size() == 1);
    CHECK(lines[0] == "conflicting edits of one file: the edit made on node 2 is kept as notes.conflict-n2-17.txt. "
                      "Compare both files, then remove or rename this copy");
    CHECK(copies.applied(log_index(18), touched, tree, noon).empty());  // edited again: no new conflict

    const auto status = named(copies, tree, noon + 60'000'000'000);
    REQUIRE(status.size() == 1);
    CHECK(status[0].path == "notes.conflict-n2-17.txt");
    CHECK(status[0].node == node_id(2));
    CHECK(status[0].age == 60s);

    auto renamed = file(2, "merged.txt");
    tree.put(renamed);
    CHECK(named(copies, tree, noon).empty());
    tree.erase(renamed.id);
    CHECK(named(copies, tree, noon).empty());
}

TEST_CASE("a conflict copy is listed for a day") {
    folder::tree tree;
    tree.put(file(2, "a.conflict-n2-17"));
    conflict_copies copies;
    copies.applied(log_index(17), {file(2, "").id}, tree, noon);
    constexpr std::int64_t hour = 3'600'000'000'000;
    CHECK(named(copies, tree, noon + 23 * hour).size() == 1);
    CHECK(named(copies, tree, noon + 25 * hour).empty());
}

TEST_CASE("after a restart conflict copies are listed, and not logged again") {
    folder::tree tree;
    tree.put(file(2, "a.conflict-n2-17"));
    conflict_copies copies;
    copies.start(log_index(20));
    SECTION("from the log") { CHECK(copies.applied(log_index(17), {file(2, "").id}, tree, noon).empty()); }
    SECTION("from a snapshot") { copies.find_in(tree); }
    CHECK(named(copies, tree, noon).size() == 1);
}
