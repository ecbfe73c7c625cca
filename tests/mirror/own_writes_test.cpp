// What the events of a node's own writes cost.
#include <tests/catch.hpp>
#include <tests/mirror/mirror_world.hpp>

namespace {

using lockstep::hint;

std::uint64_t files_read(sync_test::site& node) {
    lockstep::mirror_status status;
    node.sync->fill(status);
    return status.files_read;
}

}  // namespace

TEST_CASE("the event of a node's own write causes no scan at once, and hides no edit") {
    sync_test::world w(2);
    w.settle();
    w.write(1, "f", "first");
    w.look(1);
    w.deliver(2);
    w.write(2, "f", "the user's edit");
    const std::size_t commands = w.log().size();
    const std::uint64_t read = files_read(w[2]);
    hint event{hint::kind::name, "f"};
    event.moved_here = true;

    SECTION("the event alone") {
        w[2].sync->hinted({event});
        w.runtime().run_until_idle();
        CHECK(files_read(w[2]) == read);
        w.runtime().advance(2 * w[2].options.racy);
    }
    SECTION("merged with the user's event") {
        event.changed_again = true;
        w[2].sync->hinted({event});
    }
    SECTION("followed by a user's rename") {
        w[2].sync->hinted({event});
        w[2].sync->hinted({event});
    }
    w.runtime().run_until_idle();
    CHECK(w.log().size() == commands + 1);
}
