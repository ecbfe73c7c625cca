#include <tests/catch.hpp>

#include <lockstep/folder/mirror/write/taken_names.hpp>

#include <vector>

using namespace lockstep;

namespace {

entry_id id(std::uint64_t n) { return {session_id{node_id(1), 1}, n}; }

folder::entry entry(std::uint64_t n, const std::string& name, entry_id parent = root_entry) {
    folder::entry e;
    e.id = id(n);
    e.where = {parent, name};
    e.type = folder::entry_type::directory;
    return e;
}

sync::local_record record(std::uint64_t n, const std::string& name) {
    sync::local_record r;
    r.id = id(n);
    r.where = {root_entry, name};
    return r;
}

struct collision {
    collision() {
        committed.put(entry(1, "a"));
        committed.put(entry(2, "A"));
        committed.put(entry(3, "inside", id(2)));
        local.put(record(1, "a"));
        REQUIRE(names.add(*committed.find(id(2)), "a"));
    }
    std::vector<entry_id> freed() {
        std::vector<entry_id> ids;
        names.free(local, [&](entry_id id) { ids.push_back(id); });
        return ids;
    }
    folder::tree committed;
    sync::local_tree local;
    taken_names names;
};

}  // namespace

TEST_CASE("an entry whose name is taken gets a temporary name with everything in it") {
    collision c;
    const folder::tree next = c.names.next_tree(c.committed, c.committed);
    CHECK(next.path_of(id(1)) == "a");
    CHECK(next.path_of(id(2)) == ".A.lockstep-1-1-2");
    CHECK(next.path_of(id(3)) == ".A.lockstep-1-1-2/inside");
}

TEST_CASE("a temporary name never replaces another file") {
    collision c;
    c.committed.put(entry(4, ".A.lockstep-1-1-2"));
    const folder::tree next = c.names.next_tree(c.committed, c.committed);
    CHECK(next.path_of(id(4)) == ".A.lockstep-1-1-2");
    CHECK(next.path_of(id(2)) == "..A.lockstep-1-1-2");
}

TEST_CASE("an entry gets another temporary name if the first one is taken too") {
    collision c;
    REQUIRE(c.names.add(*c.committed.find(id(2)), {}));
    CHECK(c.names.next_tree(c.committed, c.committed).path_of(id(2)) == "..A.lockstep-1-1-2");
    CHECK(c.freed().empty());
    std::size_t more = 0;
    while (c.names.add(*c.committed.find(id(2)), {})) ++more;
    CHECK(more == taken_names::refused_max - 2);
}

TEST_CASE("a temporary name ends when the other file has left the name") {
    collision c;
    CHECK(c.freed().empty());
    c.local.put(record(1, "b"));
    CHECK(c.freed() == std::vector{id(2)});
    CHECK(c.names.empty());
}

TEST_CASE("a temporary name ends when the cluster moves or removes the entry") {
    collision c;
    SECTION("moved") { c.committed.put(entry(2, "c")); }
    SECTION("removed") {
        c.committed.erase(id(3));
        c.committed.erase(id(2));
    }
    CHECK(c.names.next_tree(c.committed, c.committed) == c.committed);
    CHECK(c.names.empty());
}

TEST_CASE("a name that is taken by an unknown file is tried again") {
    collision c;
    REQUIRE(c.names.add(*c.committed.find(id(1)), {}));
    CHECK(c.freed().empty());
    std::vector<entry_id> ids;
    c.names.free_unknown([&](entry_id id) { ids.push_back(id); });
    CHECK(ids == std::vector{id(1)});
}
