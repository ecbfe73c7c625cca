// Tests the checker that keeps stand-ins out of the log.
#include <tests/catch.hpp>
#include <tests/sim/checkers/disk_bench.hpp>

#include <sim/folder/checkers/stand_ins.hpp>

#include <lockstep/folder/tree/apply.hpp>

using namespace lockstep;
using namespace lockstep::sim;

TEST_CASE("an edit of a missing account's file must not give it to the stand-in") {
    const system_account missing{late_account, "cy"}, stand_in{65533}, other{first_named_account, "ann"};
    const system_account next = GENERATE(true, false) ? stand_in : other;
    disk_bench b;
    server_tunables servers;
    servers.owners = 1;
    stand_ins checker(b.w, servers);
    folder::tree tree;
    log_index index;
    const auto commit = [&](folder::command c) {
        c.session = {node_id(1), 1};
        c.sequence = index.value;
        REQUIRE(folder::apply(tree, ++index, c).kind != folder::outcome_kind::invalid);
        checker.applied(index, c, tree, /*lacks_account=*/true);
    };
    commit({});

    folder::command edit;
    edit.what = folder::operation::create;
    edit.type = folder::entry_type::directory;
    edit.entry = {{node_id(1), 1}, 1};
    edit.where = {root_entry, "home"};
    edit.path = "home";
    edit.metadata = file_metadata{file_owner{missing, other}};
    commit(edit);
    edit.what = folder::operation::set_attributes;
    edit.metadata = file_metadata{file_owner{next, other}};
    edit.changes.sets = owner_part;
    commit(edit);
    CHECK(b.failed_checker() == (next == stand_in ? "stand_ins" : ""));
}
