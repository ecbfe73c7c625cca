// A program that used `replicated` moves to `cluster`, and keeps its directory.
#include <lockstep/cluster.hpp>

#include <tests/node/replicated_cluster.hpp>

#include <boost/asio/thread_pool.hpp>
#include <boost/asio/use_future.hpp>
#include <cereal/types/string.hpp>
#include <cereal/types/vector.hpp>

using boost::asio::use_future;

namespace {

struct raw_lines {
    using command = lockstep::shared_bytes;
    using answer = std::uint64_t;
    std::vector<std::string> lines;
    answer apply(const command& line, lockstep::log_index at) {
        lines.emplace_back(lockstep::as_text(line.view()));
        return at.value;
    }
    void serialize(auto& ar) { ar(lines); }
};

struct typed_lines {
    using command = std::string;
    using answer = bool;
    static answer apply(const command&) { return true; }
    void serialize(auto&) {}
};

}  // namespace

TEST_CASE("a cluster opens the directory of a `replicated` only if its commands are bytes") {
    replicated_test::test_cluster before(1);
    before.start_all();
    REQUIRE((before.propose(1, "old") && before.propose(1, "")));
    REQUIRE(before.all_have(2));
    before.members.clear();

    boost::asio::thread_pool pool(1);
    const lockstep::cluster_options options{.id = lockstep::node_id(1), .directory = before.directory(1)};
    lockstep::cluster<typed_lines> typed(pool.get_executor(), options);
    CHECK_THROWS(typed.async_start(use_future).get());
    CHECK_THAT(typed.failure(), Catch::Matchers::EndsWith("the machine's command must be shared_bytes"));
    REQUIRE(!before.start(1).started->code);
    before.members.clear();

    std::vector<std::string> expected{"old", ""};
    for (int run = 0; run < 2; ++run) {
        lockstep::cluster<raw_lines> node(pool.get_executor(), options);
        node.async_start(use_future).get();
        CHECK(node.async_read([](const raw_lines& m) { return m.lines; }, use_future).get() == expected);
        const std::uint64_t index = node.async_apply({}, use_future).get();
        expected.emplace_back();
        CHECK(node.async_snapshot(use_future).get().value == index);
    }
    CHECK(before.start(1).started->code == lockstep::errc::newer_format);
}
