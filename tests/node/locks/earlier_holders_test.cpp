// Which unwritten changes the next holder of a lock must wait for.
#include <lockstep/folder/mirror/write/backlog.hpp>
#include <lockstep/folder/node/locks/earlier_holders.hpp>

#include <tests/catch.hpp>

#include <optional>
#include <string>

namespace earlier_holders_test {

using namespace lockstep;

constexpr node_id holder(2), other(3);
constexpr entry_id file{{other, 1}, 1};

bool awaits(const detail::earlier_holders& holders, std::optional<node_id> author, std::uint64_t index) {
    sync::backlog unwritten;
    unwritten.add(file, log_index(index), author ? std::optional(sync::write_flow{*author}) : std::nullopt);
    return unwritten.may_lack(file, holders.edits_before("job"));
}

TEST_CASE("a lock waits for the edits that a holder has made up to its release, and for no others") {
    detail::earlier_holders holders;
    holders.released("job", holder, log_index(10));
    holders.released("another job", other, log_index(12));
    CHECK(awaits(holders, holder, 9));
    CHECK_FALSE(awaits(holders, holder, 11));
    CHECK_FALSE(awaits(holders, other, 9));
}

TEST_CASE("a lock waits for changes whose author is unknown") {
    const detail::earlier_holders holders;
    CHECK(awaits(holders, no_node, 9));
    CHECK(awaits(holders, std::nullopt, 9));
}

TEST_CASE("a lock waits for a file that a holder has edited after another node") {
    detail::earlier_holders holders;
    holders.released("job", holder, log_index(10));
    sync::backlog unwritten;
    unwritten.add(file, log_index(5), sync::write_flow{other});
    unwritten.add(file, log_index(9), sync::write_flow{holder});
    CHECK(unwritten.may_lack(file, holders.edits_before("job")));
}

TEST_CASE("a lock waits for the edit of any node that could not be written, also during a retry") {
    sync::backlog unwritten;
    unwritten.add(file, log_index(5), sync::write_flow{other});
    unwritten.failed(file);
    unwritten.add(file, log_index(9));
    CHECK(unwritten.may_lack(file, detail::earlier_holders().edits_before("job")));
}

TEST_CASE("releases that are hidden in a snapshot, or too many to remember, may be those of any node") {
    detail::earlier_holders holders;
    if (GENERATE(true, false)) holders.unknown_up_to(log_index(10));
    else
        for (std::size_t name = 0; name <= detail::earlier_holders::releases_max; ++name)
            holders.released(std::to_string(name), holder, log_index(10));
    CHECK(awaits(holders, other, 9));
    CHECK_FALSE(awaits(holders, other, 11));
}

}  // namespace earlier_holders_test
