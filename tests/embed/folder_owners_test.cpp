// The options for servers in a shared_folder.
#include <tests/embed/folder_cluster.hpp>
#include <tests/skip.hpp>

#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

TEST_CASE("a shared folder hides a conflict copy, which has its author's owner and attributes") {
    embed_test::folder_cluster<> nodes(3);
    for (auto& [id, options] : nodes.options) {
        options.owners = lockstep::owner_matching::numbers;
        options.xattrs = options.hide_conflicts = true;
    }
    if (!lockstep::os::posix_file_system().may_set_owners()) {
        CHECK(nodes.try_start(1) == lockstep::errc::permission_denied);
        return;
    }
    nodes.start_all();
    nodes.write(1, "plan", "first");
    nodes.spread(1);
    nodes.kill(2);
    nodes.write(2, "plan", "loses");
    const auto edited = nodes.path(2, "plan");
    const bool can = ::chown(edited.c_str(), 33, 34) == 0 && ::setxattr(edited.c_str(), "user.note", "abc", 3, 0) == 0;
    if (!can) return report_skip("it needs other users, and extended attributes");
    nodes.write(1, "plan", "wins");
    nodes.spread(1);
    nodes.start(2);
    nodes.spread(2);

    const auto names = nodes.list(3);
    REQUIRE(names.size() == 2);
    REQUIRE(names.begin()->starts_with(".plan.conflict-n2-"));
    const auto copy = nodes.path(3, *names.begin());
    struct ::stat found{};
    REQUIRE(::stat(copy.c_str(), &found) == 0);
    CHECK(found.st_uid == 33);
    CHECK(found.st_gid == 34);
    CHECK(::getxattr(copy.c_str(), "user.note", nullptr, 0) == 3);
}
