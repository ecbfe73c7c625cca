// Contents that exist only in the log are copied to the chunk store when another node requests them.
#include <tests/transfer/keeper_fixture.hpp>

using namespace node_test;
using namespace std::chrono_literals;

namespace {

struct asked_node {
    /// Requests the contents in one query. The returned flag is set when the request completes.
    std::shared_ptr<bool> ask(std::initializer_list<std::string_view> texts) {
        std::vector<content::chunk_ref> chunks;
        for (const auto text : texts)
            chunks.push_back({sha256(as_bytes(text)), static_cast<std::uint32_t>(text.size())});
        const auto done = std::make_shared<bool>(false);
        node.contents.keep_asked_for(chunks, [done] { *done = true; });
        return done;
    }

    exchange_world w{1};
    keeper node{w, 1};
};

}  // namespace

TEST_CASE("a content of the applied tree is copied from the log to the store when a peer requests it") {
    asked_node c;
    c.node.write("a", "before the snapshot");
    c.node.newest = c.node.snapshot();
    c.node.base = c.node.history.last;
    c.node.write("b", "asked for");
    c.node.write("c", "not asked for");
    c.node.write("d", "asked for as well");
    CHECK(!c.node.holds("asked for"));
    const auto done = c.ask({"asked for as well", "asked for", "never written"});
    CHECK(!*done);
    REQUIRE(c.w.settle());
    CHECK(*done);
    CHECK(c.node.holds("asked for"));
    CHECK(c.node.holds("asked for as well"));
    CHECK(!c.node.holds("not asked for"));
}

TEST_CASE("a content that is no longer in the tree is not copied from the log") {
    asked_node c;
    c.node.write("a", "old");
    c.node.commit(c.node.writer.write(c.node.history.committed, c.node.history.at("a"), "new"));
    const auto done = c.ask({"old"});
    REQUIRE(c.w.settle());
    CHECK(*done);
    CHECK(!c.node.holds("old"));
}

TEST_CASE("a request during a search of the log completes at once, and gets its content when it is repeated") {
    asked_node c;
    c.node.write("a", "one");
    c.node.write("b", "two");
    const auto first = c.ask({"one"});
    const auto second = c.ask({"two"});
    CHECK(!*first);
    CHECK(*second);
    REQUIRE(c.w.settle());
    CHECK(*first);
    CHECK(!c.node.holds("two"));
    REQUIRE(c.w.pass(1s));
    c.ask({"two"});
    REQUIRE(c.w.settle());
    CHECK(c.node.holds("two"));
}

TEST_CASE("the log is not searched for a content that is already in the store") {
    asked_node c;
    c.node.write("a", "here");
    REQUIRE(c.w[1].put({{sha256(as_bytes("here")), shared_bytes::copy_of("here")}}));
    CHECK(*c.ask({"here"}));
}

TEST_CASE("a request completes even if the log is unreadable") {
    asked_node c;
    c.node.write("a", "one");
    c.node.log_is_broken = true;
    const auto done = c.ask({"one"});
    REQUIRE(c.w.settle());
    CHECK(*done);
    CHECK(!c.node.holds("one"));
}
