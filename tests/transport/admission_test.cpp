#include <lockstep/transport/admission.hpp>

#include <tests/catch.hpp>

#include <set>

using namespace lockstep;
using namespace lockstep::framing;

namespace {

constexpr std::uint64_t ours = 5;

hello identity(std::uint64_t id, std::uint64_t cluster = ours) {
    return {node_id(id), disk_id::from(id, 1), cluster_id::from(cluster, 0), newest_log_format};
}

public_key key_number(std::uint8_t n) { return {{n}}; }

/// The list of node 1. Node 3 was removed.
peer_list members(bool keyed) {
    return {{{node_id(2), "b:1", key_number(2)}, {node_id(4), "d:1", {}}}, keyed, node_id(4)};
}

std::optional<rejection> judge(const hello& from, const public_key& key, bool keyed) {
    return judge_hello({protocol_version, from, node_id(1)}, key, identity(1), members(keyed));
}

refusal_reason reason(const hello& from, const public_key& key, bool keyed) {
    const auto rejected = judge(from, key, keyed);
    REQUIRE(rejected);
    return rejected->answer.reason;
}

}  // namespace

TEST_CASE("a stranger to a cluster with keys learns no id, and cannot choose the text of the log") {
    std::set<std::string> problems;
    for (std::uint64_t id = 0; id < 100; ++id) {
        for (const public_key& key : {public_key{}, key_number(9)}) {
            const auto rejected = judge(identity(id), key, true);
            REQUIRE(rejected);
            CHECK(rejected->answer.from == hello{});
            problems.insert(rejected->problem);
        }
    }
    CHECK(problems.size() <= 7);
    CHECK_FALSE(judge(identity(2), key_number(2), true));
}

TEST_CASE("a member without a key is not admitted in clear to a cluster with keys") {
    CHECK(reason(identity(4), {}, true) == refusal_reason::keys_required);
}

TEST_CASE("only a former member of this cluster is told that it was removed") {
    const bool keyed = GENERATE(false, true);
    CHECK(reason(identity(3), key_number(3), keyed) == refusal_reason::removed);
    for (const hello& other : {identity(3, 6), identity(3, 0), identity(5), identity(1), identity(0)})
        CHECK(reason(other, key_number(3), keyed) != refusal_reason::removed);
}

TEST_CASE("in an open cluster any node of that cluster proves a removal") {
    const auto believed = [](const hello& from) {
        return proves_removal({protocol_version, refusal_reason::removed, from}, identity(3), false);
    };
    CHECK(believed(identity(1)));
    CHECK(believed(identity(2)));
    CHECK_FALSE(believed(identity(1, 6)));
    CHECK_FALSE(believed(hello{}));
}

TEST_CASE("a peer below the oldest log format is refused with a higher protocol version") {
    const bool keyed = GENERATE(false, true);
    hello old = identity(2);
    old.log_format = oldest_log_format;
    CHECK_FALSE(judge(old, key_number(2), keyed));
    --old.log_format;
    const auto rejected = judge(old, key_number(2), keyed);
    REQUIRE(rejected);
    CHECK(rejected->answer.reason == refusal_reason::protocol);
    CHECK(rejected->answer.version > protocol_version);
}

TEST_CASE("a node that waits to be added admits only unlisted nodes that have a cluster") {
    const auto admits = [](const hello& from, bool guests) {
        const peer_list nobody{{}, false, no_node, oldest_log_format, guests};
        return !judge_hello({protocol_version, from, node_id(9)}, {}, identity(9, 0), nobody);
    };
    CHECK(admits(identity(7), true));
    CHECK_FALSE(admits(identity(7), false));
    CHECK_FALSE(admits(identity(7, 0), true));
    CHECK_FALSE(admits(identity(0), true));
}

TEST_CASE("a former member hears of its removal from a node that it has not expected") {
    const auto rejected = judge_hello({protocol_version, identity(3), node_id(2)}, {}, identity(1), members(false));
    CHECK(rejected.value().answer.reason == refusal_reason::removed);
}

TEST_CASE("a member admits guests only from its own cluster, and never with keys") {
    const auto admits = [](const hello& from, bool keyed) {
        peer_list list = members(keyed);
        list.admits_guests = true;
        return !judge_hello({protocol_version, from, node_id(1)}, key_number(7), identity(1), list);
    };
    CHECK(admits(identity(7), false));
    CHECK_FALSE(admits(identity(7), true));
    CHECK_FALSE(admits(identity(7, 6), false));
    CHECK_FALSE(admits(identity(3), false));
}
