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
    servers.owners = servers.late_accounts = 1;
    stand_ins checker(b.w, "/data", servers);
    folder::tree tree;
    log_index index;
    const auto commit = [&](folder::command c) {
        c.session = {node_id(1), 1};
        c.sequence = index.value;
        REQUIRE(folder::apply(tree, ++index, c).kind != folder::outcome_kind::invalid);
        checker.applied(index, c, tree);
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

TEST_CASE("a chmod must keep the ACL entry that its machine has left out") {
    const bool keeps_entry = GENERATE(true, false);
    disk_bench b;
    b.disk.accounts.lacks_account = true;
    b.write("/data", "f", "text");
    b.change("/data", {edit_verb::setfacl, "f", "m::r--"});
    b.chmod("/data", "f", 0640);
    server_tunables servers;
    servers.owners = servers.late_accounts = 1;
    servers.edits_apart = std::chrono::seconds(1);
    stand_ins checker(b.w, "/data", servers);
    log_index index;
    const auto commit = [&](std::uint32_t mode, bool has_entry) {
        acl_entries access{{acl_tag::owning_group, {}, 4}, {acl_tag::mask, {}, 4}};
        if (has_entry) access.insert(access.begin() + 1, {acl_tag::group, {late_account, "cy"}, 0});
        folder::entry e;
        e.id = {{node_id(2), 1}, 1};
        e.where = {root_entry, "f"};
        e.mode = mode;
        e.metadata = file_metadata{file_owner{}, file_acls{access}};
        folder::tree tree;
        tree.put(e);
        checker.applied(++index, {}, tree);
    };
    commit(0644, true);
    checker.watch(node_id(1), b.disk, {{servers.edits_apart, node_id(1), 1, 0, {edit_verb::chmod, "f", {}, 0740}}});
    b.w.run_until(b.w.now() + servers.edits_apart);
    commit(0744, keeps_entry);
    b.w.run_until(b.w.now() + servers.edits_apart);
    CHECK(b.failed_checker() == (keeps_entry ? "" : "stand_ins"));
}
