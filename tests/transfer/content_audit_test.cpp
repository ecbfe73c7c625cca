#include <lockstep/folder/transfer/content_audit.hpp>

#include <tests/transfer/keeper_fixture.hpp>

using namespace node_test;
using namespace std::chrono_literals;

namespace {

/// Node 1 has committed a large file and a small one. Its store is empty, as after a time with a full disk.
struct auditing {
    auditing() {
        k.write("small", "text");
        k.write_large("large", large);
        w[1].exchange->reachable(node_id(2));
    }
    bool passes(const folder::tree& snapshot) {
        audit.begin(k.applied().index, k.committed(), snapshot, w.loop().now());
        for (int turns = 0; turns < 200 && audit.under_way(); ++turns) {
            w[1].exchange->turn();
            w.loop().advance(100ms);
            audit.turn(w.loop().now());
        }
        REQUIRE_FALSE(audit.under_way());
        return audit.has_passed(k.applied().index);
    }
    void give_large_to_peer() {
        REQUIRE(w[2].put(large.chunks));
        REQUIRE(w[2].put({{sha256(large.manifest.view()), large.manifest}}));
    }

    made_content large = make_content(1, 20);
    exchange_world w{2};
    keeper k{w, 1};
    content_audit<exchange_world::node, keeper::exchange_type> audit{w[1], *w[1].exchange};
};

}  // namespace

TEST_CASE("an audit passes only once the node has fetched the contents that it lacks") {
    auditing a;
    CHECK_FALSE(a.passes({}));
    a.give_large_to_peer();
    CHECK(a.passes({}));
    for (const auto& chunk : a.large.chunks) CHECK(a.w[1].store->holds(chunk.hash));
    a.audit.doubt();
    CHECK_FALSE(a.audit.has_passed(a.k.applied().index));
}

TEST_CASE("an audit needs a small content in the store once the log may have dropped it") {
    auditing a;
    a.give_large_to_peer();
    CHECK_FALSE(a.passes(a.k.committed()));
    REQUIRE(a.w[2].put({{sha256(as_bytes(std::string_view("text"))), shared_bytes::copy_of("text")}}));
    CHECK(a.passes(a.k.committed()));
    CHECK(a.k.holds("text"));
}
