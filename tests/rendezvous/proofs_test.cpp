// The bytes of probes, and whom a node believes.
#include <lockstep/folder/rendezvous/proofs.hpp>

#include <tests/catch.hpp>

using namespace lockstep;
using namespace lockstep::rendezvous;

namespace {

struct probed_member {
    settings own{.names = {"a:1"}, .secret = "of members", .reader_secret = "of readers"};
    connection_keys keys{{{1}}, {{2}}};

    probe_query query(const std::string& secret, newcomer_role role = newcomer_role::member) const {
        return {proof_of(secret, query_label, keys), role};
    }
    probe_answer answer(const probe_query& asked) const { return answer_to(asked, keys, own, standing::member); }
};

template <class Message>
void check_only_whole_is_read(const Message& message, std::optional<Message> (*decode)(byte_view)) {
    const shared_bytes bytes = encode(message);
    CHECK(decode(bytes.view()) == message);
    for (std::size_t size = 0; size < bytes.size(); ++size) CHECK_FALSE(decode(bytes.view().first(size)));
    CHECK_FALSE(decode(shared_bytes::joined(bytes.view(), bytes.view().first(1)).view()));
}

}  // namespace

TEST_CASE("a probe or an answer is read only if it is whole and within its bounds") {
    check_only_whole_is_read(probe_query{{{7}}, newcomer_role::learner, true, "a:1", node_id(5)}, decode_query);
    check_only_whole_is_read(probe_answer{{{7}}, standing::closed, {"a:1", "b:1"}, node_id(5), "x"}, decode_answer);
    CHECK_FALSE(decode_query(encode(probe_query{.role = newcomer_role::witness}).view()));
    CHECK_FALSE(decode_query(encode(probe_query{.address = std::string(raft::address_bytes_max + 1, 'a')}).view()));
    CHECK_FALSE(decode_answer(encode(probe_answer{.names = std::vector<std::string>(names_max + 1)}).view()));
}

TEST_CASE_METHOD(probed_member, "a proof has the bytes that the format describes") {
    CHECK(query(own.secret).proof.to_string() == "54a12ff684ed38bc54fff7207be4db9cdc321ff0c0821ce8889228208c472e3e");
}

TEST_CASE_METHOD(probed_member, "a node with another secret learns nothing") {
    CHECK(believed(answer(query(own.secret)), keys, own.secret).names == own.names);
    CHECK(answer(query("another")) == probe_answer{});
    own.reader_secret.clear();
    CHECK(answer(query("", newcomer_role::reader)) == probe_answer{});
}

TEST_CASE_METHOD(probed_member, "a proof is useless between other keys, and in the other direction") {
    const probe_query asked = query(own.secret);
    for (const connection_keys& other : {connection_keys{{{3}}, {{2}}}, {{{1}}, {{3}}}, {{{2}}, {{1}}}}) {
        CHECK(answer_to(asked, other, own, standing::member) == probe_answer{});
        CHECK(believed(answer(asked), other, own.secret) == probe_answer{});
    }
    CHECK(believed({asked.proof, standing::empty}, keys, own.secret) == probe_answer{});
}

TEST_CASE_METHOD(probed_member, "the readers' secret admits only readers") {
    const probe_answer to_reader = answer(query(own.reader_secret, newcomer_role::reader));
    CHECK(believed(to_reader, keys, own.reader_secret).is == standing::member);
    CHECK(believed(to_reader, keys, own.secret).is == standing::stranger);
    for (const newcomer_role role : {newcomer_role::member, newcomer_role::learner})
        CHECK(answer(query(own.reader_secret, role)).is == standing::only_readers);
}
