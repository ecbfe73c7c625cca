// Writes of a node's identity on a disk that is full for a while.
#include <lockstep/cluster/member/start/identity_writes.hpp>
#include <lockstep/testing/manual_runtime.hpp>

#include <tests/catch.hpp>

#include <vector>

using namespace lockstep;

TEST_CASE("writes of the identity wait in their order while the disk is full") {
    testing::manual_runtime rt;
    int waits = 0, refusals = 3;
    std::vector<std::uint64_t> written, done;
    identity_writes<testing::manual_runtime> writes(rt, [&] { ++waits; });
    writes.start([&](const node_identity& identity) -> result<> {
        if (refusals > 0) return --refusals, make_error_code(errc::no_space);
        written.push_back(identity.session);
        return {};
    });
    for (std::uint64_t session : {1u, 2u}) {
        node_identity identity;
        identity.session = session;
        writes.add(identity, [&done, session](const result<>& r) {
            REQUIRE(r);
            done.push_back(session);
        });
    }
    CHECK(rt.run_until([&] { return writes.empty(); }));
    CHECK(refusals == 0);
    CHECK(waits == 1);
    CHECK(written == std::vector<std::uint64_t>{1, 2});
    CHECK(done == written);
}

TEST_CASE("a write of the identity fails at once on an error other than a full disk") {
    testing::manual_runtime rt;
    identity_writes<testing::manual_runtime> writes(rt, [] { FAIL("nothing waits"); });
    writes.start([](const node_identity&) -> result<> { return make_error_code(errc::io_error); });
    error_code why;
    writes.add({}, [&](const result<>& r) { why = r ? error_code{} : r.error(); });
    CHECK(rt.run_until([&] { return writes.empty(); }));
    CHECK(why == errc::io_error);
}
