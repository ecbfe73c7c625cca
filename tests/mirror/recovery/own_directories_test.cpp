// A node was killed between making one of its directories and syncing the name. The next start must sync it.
#include <tests/mirror/disk_fixture.hpp>

#include <lockstep/cluster/node/state/enrolment_files.hpp>
#include <lockstep/folder/node/state/state_locks.hpp>

using namespace lockstep;
using namespace sync_test;

namespace {

/// A power failure keeps some unsynced names by chance, so this tries many.
void check_made_durable(const std::string& path, const std::function<void(disk_world&)>& start) {
    for (std::uint64_t seed = 0; seed < 32; ++seed) {
        disk_world w(seed);
        w.make_directory("folder");
        w.make_directory("states");
        w.make_durable();
        start(w);
        w.box().crash(crash_kind::power);
        REQUIRE(w.disk().find(path));
    }
}

void take_state_locks(disk_world& w, const std::string& state) {
    node_options options;
    options.directory = "/r/folder";
    options.state_directory = state;
    state_locks locks(w.fs(), options);
    auto root = w.fs().open_directory(options.directory).value();
    REQUIRE_FALSE(locks.take_existing(root).code);
    REQUIRE_FALSE(locks.take_rest(root).code);
}

}  // namespace

TEST_CASE("a start syncs the name of an unused .lockstep") {
    check_made_durable("/r/folder/.lockstep", [](disk_world& w) {
        w.make_directory("folder/.lockstep", 0700);
        take_state_locks(w, {});
    });
}

TEST_CASE("a start syncs the name of an unused state directory") {
    check_made_durable("/r/states/1", [](disk_world& w) {
        w.make_directory("states/1", 0700);
        w.make_directory("folder/.lockstep", 0700);
        take_state_locks(w, "/r/states/1");
    });
}

TEST_CASE("an enrolment syncs the name of an unused state directory") {
    check_made_durable("/r/states/1/key", [](disk_world& w) {
        w.make_directory("states/1", 0700);
        enrolment_files state(w.fs(), "/r/states/1");
        REQUIRE_FALSE(state.read().code);
        REQUIRE_FALSE(state.create({}, key_purpose::founding).code);
    });
}

TEST_CASE("recovery syncs the names of the node's directories on a mounted disk") {
    check_made_durable("/r/folder/.lockstep/staging", [](disk_world& w) {
        REQUIRE(w.disk().mount(w.disk().make_volume(), "/r/folder"));
        const std::vector<byte_buffer> records{sync::encode_record(w.record_at("folder", 1))};
        REQUIRE(w.journal().append(records, true));
        w.make_directory("folder/.lockstep", 0700);
        w.make_directory("folder/.lockstep/staging", 0700);
        REQUIRE_FALSE(w.restart().root_error);
    });
}
