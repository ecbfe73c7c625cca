// A start must not take a call that has failed for an answer. Each call of a check fails in turn.
#include <tests/catch.hpp>

#include <sim/computer/machine.hpp>
#include <sim/computer/sim_policies.hpp>

#include <lockstep/cluster/groups/older_log.hpp>
#include <lockstep/cluster/node/state/enrolment_files.hpp>
#include <lockstep/cluster/node/state/founding_guard.hpp>
#include <lockstep/cluster/node/state/machine_directory.hpp>
#include <lockstep/folder/node/state/state_directory.hpp>

#include <functional>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

struct stored_member {
    stored_member() {
        box.set_program([](node_system&) { return std::make_shared<int>(0); });
        REQUIRE(box.start());
        identity.node = node_id(1);
        identity.disk = disk_id::from(1, 1);
        identity.founding =
            founding_record{cluster_id::from(7, 7), {{node_id(1), identity.disk}, {node_id(2), disk_id::from(2, 2)}}};
    }
    sim_file_system& fs() { return box.system()->file_system; }

    /// The member has applied five entries.
    void store() {
        auto state = storage::make_directories(fs(), path).value();
        REQUIRE(write_identity(fs(), state, identity));
        const byte_buffer note = encode_applied_note(cluster_id::from(7, 7), {log_index(5), term(1)});
        REQUIRE(storage::overwrite_file(fs(), state, applied_file_name, note, /*syncs=*/true));
    }

    world w{3};
    links cables{w};
    sim_network network{w, cables};
    machine box{w, cables, network, nullptr, node_id(1)};
    std::string path = "/host/groups/1";
    node_identity identity;
};

using member_step = std::function<void(stored_member&)>;

void fail_each_call(const member_step& prepare, const member_step& check) {
    const errc error = GENERATE(errc::io_error, errc::too_many_open_files);
    for (std::uint64_t call = 1;; ++call) {
        CAPTURE(call);
        stored_member member;
        prepare(member);
        member.box.fail_at_call(call, error, &is_any);
        check(member);
        if (member.box.counts().failed_calls == 0) return;
    }
}

}  // namespace

TEST_CASE("no failed call lets a restored state vote, or hides its notes") {
    const auto restore = [](stored_member& m) {
        m.store();
        REQUIRE(storage::make_directories(m.fs(), m.path + "/chunks").has_value());  // marks the state as a machine's
        ++m.box.disk().find(m.path + "/identity")->birth_ns;
    };
    fail_each_call(restore, [](stored_member& m) {
        cluster_options options;
        options.directory = m.path;
        const state_request request{node_id(1), disk_id::from(3, 3), false,
                                    [](const node_identity&) { return start_result{}; }};
        const auto opened = open_machine_directory(m.fs(), options, /*takes_bytes=*/false, request);
        if (opened.failure.code == errc::io_error || opened.failure.code == errc::too_many_open_files) return;
        REQUIRE(opened.failure.text.empty());
        CHECK(opened.state->identity().disk == request.fresh);
        CHECK(opened.noted.last().index == log_index(5));
    });
}

TEST_CASE("no failed call lets an empty founder found a second cluster") {
    const auto empty = [](stored_member& m) { REQUIRE(storage::make_directories(m.fs(), m.path).has_value()); };
    fail_each_call(empty, [](stored_member& m) {
        founding_guard<sim_policies<program_observer>> guard(m.box.system()->runtime, m.fs(), m.box.system()->streams);
        error_code refusal;
        guard.check({.directory = m.path, .is_forbidden = true}, [&](const start_result& r) { refusal = r.code; });
        m.w.run_until(m.w.now() + std::chrono::seconds(2));
        CHECK(refusal);
    });
}

TEST_CASE("no failed call lets a member that has not joined its group start alone") {
    const auto store_unjoined = [](stored_member& m) {
        m.identity.founding.reset();
        m.store();
    };
    fail_each_call(store_unjoined,
                   [](stored_member& m) { CHECK(lockstep::detail::check_joined(m.fs(), m.path).code); });
}

TEST_CASE("no failed call hides that the log of a host is older than its groups") {
    fail_each_call(&stored_member::store, [](stored_member& m) {
        const auto ahead = lockstep::detail::doubt_older_log(m.fs(), "/host", {{group_id(1), node_id(1)}}, {});
        CHECK((!ahead || ahead->contains(group_id(1))));
    });
}

TEST_CASE("no failed call lets a start use a directory whose name an earlier one has not synced") {
    const auto leave_unsynced = [](stored_member& m) {
        REQUIRE(m.fs().make_directory(m.fs().open_directory("/").value(), "host", 0700));
    };
    fail_each_call(leave_unsynced, [](stored_member& m) {
        if (storage::make_directories(m.fs(), "/host"))
            CHECK(m.box.disk().is_durable_name(*m.box.disk().root(), "host"));
    });
}

TEST_CASE("no failed call lets a newcomer show a key that a power failure could take") {
    const auto make_directory = [](stored_member& m) {
        REQUIRE(storage::make_directories(m.fs(), m.path).has_value());
    };
    fail_each_call(make_directory, [](stored_member& m) {
        {
            enrolment_files first(m.fs(), m.path);
            if (!first.read().code) (void)first.create(private_key{}, key_purpose::joining);
        }
        enrolment_files second(m.fs(), m.path);
        if (second.read().code || !second.held().key) return;
        CHECK(m.box.disk().is_durable_name(*m.box.disk().find(m.path), key_file_name));
    });
}

TEST_CASE("no failed call makes a node without records delete an edit in staging") {
    const auto leave_edit = [](stored_member& m) {
        auto staging = storage::make_directories(m.fs(), m.path + "/.lockstep/staging").value();
        REQUIRE(sync::write_small_file(m.fs(), staging, "new-1-1", "an edit"));
    };
    fail_each_call(leave_edit, [](stored_member& m) {
        node_options options;
        options.id = node_id(1);
        options.directory = m.path;
        const state_request request{node_id(1), disk_id::from(3, 3), false,
                                    [](const node_identity&) { return start_result{}; }};
        const auto open = [&] { return state_directory<sim_file_system>::open(m.fs(), options, request).failure; };
        if (open().code) REQUIRE(open().text.empty());
        CHECK(m.box.disk().find(m.path + "/.lockstep/staging/kept-1-1"));
    });
}
