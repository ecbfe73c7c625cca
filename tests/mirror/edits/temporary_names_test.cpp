#include <lockstep/folder/mirror/edits/temporary_names.hpp>

#include <tests/catch.hpp>

using namespace lockstep;
using namespace std::chrono_literals;

namespace {

const entry_id file{{node_id(2), 1}, 7};
const time_point start{1h};

folder::entry named(std::string name) {
    folder::entry e;
    e.id = file;
    e.where = {root_entry, std::move(name)};
    return e;
}

}  // namespace

TEST_CASE("the node that gave an entry a temporary name renames it first, and another node only much later") {
    temporary_names own, other;
    const folder::entry e = named(sync::temporary_name("site", file));
    own.changed(file, &e, node_id(3), start);
    other.changed(file, &e, node_id(1), start);
    own.changed_by_this_node(file, start);
    CHECK(own.next_due() == start + temporary_names::own_wait);
    CHECK(other.next_due() > start + 60s);
    CHECK(own.take_due(start).empty());
    CHECK(own.take_due(own.next_due()) == std::vector{file});
}

TEST_CASE("an entry that keeps its temporary name is due again later") {
    temporary_names names;
    const folder::entry e = named(sync::temporary_name("site", file));
    names.changed(file, &e, node_id(1), start);
    const time_point due = names.next_due();
    REQUIRE(names.take_due(due).size() == 1);
    CHECK(names.take_due(due).empty());
    CHECK(names.next_due() == due + temporary_names::own_wait);
}

TEST_CASE("an entry that gets another name, or is removed, is not due") {
    temporary_names names;
    const folder::entry temporary = named(sync::temporary_name("site", file)), final = named("site");
    names.changed(file, &final, node_id(1), start);
    CHECK(names.empty());
    names.changed(file, &temporary, node_id(1), start);
    CHECK_FALSE(names.empty());
    names.changed(file, &final, node_id(1), start);
    CHECK(names.empty());
    names.changed(file, &temporary, node_id(1), start);
    names.changed(file, nullptr, node_id(1), start);
    CHECK(names.next_due() == never);
}
