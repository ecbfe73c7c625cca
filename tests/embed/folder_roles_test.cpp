// Tests the roles of shared folders.
#include <tests/embed/folder_cluster.hpp>

using namespace lockstep;
using namespace embed_test;

TEST_CASE("a shared folder invites a learner, a reader and a witness") {
    folder_cluster<> c(4);
    for (auto& [id, options] : c.options) {
        options.id = no_node;
        options.state_directory = options.directory + "-state";
        options.founders.clear();
    }
    c.options[3].reader = true;
    c.options[3].listen.clear();
    c.start(1);
    std::uint64_t id = 1;
    for (const auto role : {newcomer_role::learner, newcomer_role::reader, newcomer_role::witness}) {
        awaited<std::string> invited;
        c[1].async_invite(role, invited.handler());
        REQUIRE_FALSE(invited.error());
        c.options[++id].join = invited.value();
        c.start(id);
    }
    c.write(2, "page", "text");
    c.settle(2);
    c.settle(3);
    CHECK(c.read(3, "page") == "text");
    CHECK(c.list(4).empty());
    CHECK(c.barrier(4).error() == errc::refused);
    CHECK(c.changes(4, 0).error() == errc::refused);
}
