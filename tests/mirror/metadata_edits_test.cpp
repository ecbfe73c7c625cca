// Tests which metadata an edit sends.
#include <lockstep/folder/mirror/edits/metadata_edits.hpp>

#include <tests/catch.hpp>

TEST_CASE("a file from a node without owners does not go to the owner of the file that it replaces") {
    using namespace lockstep;
    const file_metadata of_node{file_owner{{999}, {999}}}, of_user{file_owner{{1001}, {1001}}};
    lockstep::sync::local_record moved, replaced, record;
    moved.seen = of_node;
    replaced.seen = replaced.metadata = of_user;
    folder::command command;
    command.what = folder::operation::write;
    lockstep::sync::detail::add_metadata(command, record, replaced, {of_node, of_node}, moved);
    CHECK(*folder::edited(of_user, 0600, command.changes, *command.metadata) == of_node);
}
