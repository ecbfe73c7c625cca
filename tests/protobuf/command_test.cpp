// A protobuf message as a command, as docs/running_a_service.md shows it.
#include <manual/protobuf_bank.hpp>

#include <tests/manual/lone_node.hpp>

namespace {

payments::Payment payment(const std::string& account, std::int32_t amount) {
    payments::Payment message;
    message.set_account(account);
    message.set_amount(amount);
    return message;
}

}  // namespace

TEST_CASE("a protobuf message is applied, and replayed after a restart") {
    lone_node<protobuf_bank> site;
    CHECK(site.apply(payment("alice", 10)).balance == 10);
    CHECK(site.apply(payment("alice", -3)).balance == 7);
    CHECK(site.apply({}).accepted);  // it has no bytes
    site.restart();
    CHECK(site.apply(payment("alice", 1)).balance == 8);
}

TEST_CASE("a message that protobuf cannot read back fails in the caller, and the node goes on") {
    lone_node<protobuf_bank> site;
    CHECK_THROWS_AS(site.apply(payment("\xff", 10)), std::invalid_argument);
    CHECK(site.apply(payment("alice", 10)).receipt == 1);
}
