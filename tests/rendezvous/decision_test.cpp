// What a node without a state concludes from one round of probes.
#include <lockstep/folder/rendezvous/decision.hpp>

#include <tests/catch.hpp>

using namespace lockstep;
using namespace lockstep::rendezvous;

namespace {

/// Three empty nodes, whose keys are 1, 2 and 3.
struct three_names {
    settings own{.names = {"a:1", "b:1", "c:1"}};
    probe_answer empty{.is = standing::empty, .names = own.names};
    sightings round{{"a:1", {{1}}, empty}, {"b:1", {{2}}, empty}, {"c:1", {{3}}, empty}};

    decision of(std::uint8_t key) const { return decide(round, own, {{key}}); }
    bool waits(std::uint8_t key, const std::string& words) const {
        return of(key).kind == decision::what::wait && of(key).waits_for.find(words) != std::string::npos;
    }
};

}  // namespace

TEST_CASE("lists are equal whatever their order, case and default ports") {
    CHECK(full_names({"C", "b:2", "[FE80::1%Eth]", "a:1"}, "[::]:1") ==
          std::vector<std::string>{"[fe80::1%Eth]:1", "a:1", "b:2", "c:1"});
}

TEST_CASE_METHOD(three_names, "among empty nodes, only the one with the smallest name founds") {
    CHECK(of(1).kind == decision::what::found);
    CHECK(waits(2, "a:1 to found"));
    own.advertise = "a:1";
    CHECK(of(1).kind == decision::what::found);
    CHECK(waits(9, "a:1 to found"));
}

TEST_CASE_METHOD(three_names, "any doubt about one name prevents a founding") {
    SECTION("silence") {
        round[2] = {.name = "c:1", .silence = "connection refused"};
        CHECK(waits(1, "c:1 (connection refused); a new cluster needs all 3 names"));
    }
    SECTION("another secret") {
        round[1].answer = {};
        CHECK(waits(1, "b:1 (it has another secret)"));
    }
    SECTION("another list") {
        round[1].answer.names.pop_back();
        CHECK(waits(1, "b:1 (it has another list: a:1,b:1)"));
    }
    SECTION("two names of one node") {
        round[2].key = round[1].key;
        CHECK(waits(1, "c:1 (it is the same node as b:1)"));
    }
    SECTION("a witness") {
        round[2].answer.is = standing::closed;
        CHECK(waits(1, "c:1 (it is a reader or a witness)"));
    }
}

TEST_CASE_METHOD(three_names, "an unlisted node, a reader and a node that may not found never found") {
    SECTION("unlisted") { own.advertise = "d:1"; }
    SECTION("reader") { own.is_reader = true; }
    SECTION("may not found") { own.may_found = false; }
    CHECK(of(1).kind == decision::what::wait);
}

TEST_CASE_METHOD(three_names, "one member is enough to join, whatever its list") {
    round[1] = {.name = "b:1", .silence = "timed out"};
    round[2].answer = {.is = standing::member, .names = {"x:1"}};
    REQUIRE(of(1).kind == decision::what::join);
    CHECK(of(1).members.at(0).name == "c:1");
    CHECK(of(1).request == probe_query{.role = newcomer_role::member, .joins = true, .address = "a:1"});

    CHECK(waits(9, "its own name"));
    own.advertise = "a:1";
    CHECK(waits(9, "another node to stop using a:1"));
    own.advertise = "d:1";
    CHECK(of(9).request == probe_query{.role = newcomer_role::learner, .joins = true, .address = "d:1"});
    own.is_reader = true;
    CHECK(of(9).request == probe_query{.role = newcomer_role::reader, .joins = true});
}
