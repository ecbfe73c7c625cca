// The bytes of the messages that travel as a synced query or report, as release 0.6 sends and reads them.
#include <lockstep/cluster/codec/folder_wire.hpp>
#include <lockstep/cluster/codec/rest_note.hpp>

#include <tests/codec/hostile.hpp>

#include <optional>
#include <string>
#include <type_traits>
#include <variant>

using namespace lockstep;
using namespace lockstep::codec_test;
using namespace std::string_literals;

namespace {

const log_index five(5);

/// The `Message` that the receiver of `wire` gets. It must get no other.
template <class Message, class Wire>
std::optional<Message> received(const Wire& wire) {
    std::optional<Message> got;
    from_wire(wire, [&]<class Other>([[maybe_unused]] const Other& m) {
        if constexpr (std::is_same_v<Other, Message>) got = m;
        else FAIL_CHECK("a message of another type");
    });
    return got;
}

/// The `Message` that its receiver gets if a peer sends it with this text.
template <class Message>
std::optional<Message> with_text(const std::string& text) {
    return received<Message>(synced_report{to_wire(Message{}).id, five, text});
}

shared_bytes frame_of(const std::string& fields) { return from_hex("01 6300000000000000" + fields); }

void check_sent(const envelope_body& wire, const std::string& fields) {
    CHECK(hex(encode_envelope(group_id(99), wire).view()) == hex(frame_of(fields).view()));
}

/// `head` has the kind, the id and the index in hexadecimal. Only a report has a text, which must be short.
template <class Message>
void check_bytes(const Message& m, std::string head, const std::string& text = {}) {
    using wire = decltype(to_wire(m));
    if (std::is_same_v<wire, synced_report>)
        head += hex(byte_buffer{static_cast<std::byte>(text.size())}) + "000000" + hex(as_bytes(text));
    check_sent(to_wire(m), head);
    const auto got = received<Message>(std::get<wire>(decode_envelope(frame_of(head)).value().body));
    REQUIRE(got.has_value());
    check_sent(to_wire(*got), head);
}

}  // namespace

TEST_CASE("each query has the bytes of 0.6") {
    check_bytes(progress_query{}, "03 0000000000000000 0000000000000000");
    check_bytes(trouble_query{five}, "03 ffffffffffffffff 0500000000000000");
    check_bytes(purged_query{five}, "03 feffffffffffffff 0500000000000000");
    check_bytes(spares_query{}, "03 f7ffffffffffffff 0000000000000000");
    check_bytes(life_query{}, "03 ebffffffffffffff 0000000000000000");
}

TEST_CASE("each report has the bytes of 0.6") {
    check_bytes(progress_report{five, "a leader"}, "04 0000000000000000 0500000000000000", "a leader");
    check_bytes(trouble_report{five, "a/b"}, "04 ffffffffffffffff 0500000000000000", "a/b");
    check_bytes(purged_report{five, "why"}, "04 feffffffffffffff 0500000000000000", "why");
    check_bytes(spares_report{five, {log_index(3), five}}, "04 f7ffffffffffffff 0500000000000000", "3 5 ");
    check_bytes(spares_report{five}, "04 f7ffffffffffffff 0500000000000000");
    check_bytes(renewal_note{.session = UINT64_MAX, .sequence = 34, .decided = 5},
                "04 ecffffffffffffff 0500000000000000", "18446744073709551615 34");
    check_bytes(life_report{five, "a leader"}, "04 ebffffffffffffff 0500000000000000", "a leader");
    check_bytes(backlog_query{.at = five, .taken_bytes = 12, .tree_bytes = 34}, "04 d7ffffffffffffff 0500000000000000",
                "12 34");
    check_bytes(backlog_answer{five, 12}, "04 d6ffffffffffffff 0500000000000000", "12");
    check_bytes(log_rate{5}, "04 d5ffffffffffffff 0500000000000000");
    check_bytes(path_note<barrier_query>{5, "a/b"}, "04 c3ffffffffffffff 0500000000000000", "a/b");
    check_bytes(path_note<synced_query>{5, "a/b"}, "04 c2ffffffffffffff 0500000000000000", "a/b");
    check_bytes(path_arrival{five, "a/b"}, "04 c1ffffffffffffff 0500000000000000", "a/b");
}

TEST_CASE("the notes for the status have the bytes of 0.6") {
    check_bytes(status_note{"a", {{7, node_id(2), 9, 3, "b\n\xff"}}}, "04 fdffffffffffffff 0000000000000000",
                "a\0007\0002\0009\0003\0b\n\xff\0"s);
    const std::string access = "04 b9ffffffffffffff 0000000000000000";
    check_bytes(access_note{}, access, "\0\0\0\0"s);
    check_bytes(access_note{.owners = owner_matching::names, .xattrs = true}, access, "ox\0\0\0\0"s);
    check_bytes(access_note{true, owner_matching::numbers, true, true, {"0750", "0:7", "g:7:r--"}}, access,
                "nsxh\0000750\0000:7\0g:7:r--\0"s);
}

TEST_CASE("the notes about a rest have the bytes of 0.6, and any unknown one wakes") {
    check_sent(to_wire(rest_note::wake), "04 e1ffffffffffffff 0000000000000000 00000000");
    check_sent(to_wire(rest_note::offer), "04 e1ffffffffffffff 0100000000000000 00000000");
    const synced_report offer = to_wire(rest_note::offer);
    CHECK((rest_note_in(offer) == rest_note::offer));
    CHECK((rest_note_in(synced_report{offer.id, five, {}}) == rest_note::wake));
    CHECK((rest_note_in(synced_report{offer.id, offer.synced, "x"}) == rest_note::wake));
    CHECK(!rest_note_in(to_wire(log_rate{1})));
}

TEST_CASE("a query or report with any other id arrives as it is") {
    for (const std::uint64_t id : {std::uint64_t{1}, UINT64_MAX - 3, to_wire(rest_note::wake).id}) {
        CHECK((received<synced_query>(synced_query{id, five}) == synced_query{id, five}));
        CHECK((received<synced_report>(synced_report{id, five, "a"}) == synced_report{id, five, "a"}));
    }
    CHECK(received<synced_query>(synced_query{to_wire(log_rate{}).id, five}).has_value());
}

TEST_CASE("a report with malformed numbers is dropped") {
    for (const char* text : {"", "1", "1 ", " 1", "1 2 ", "1 2 3", "-1 2", "1 x", "18446744073709551616 0"}) {
        CHECK(!with_text<backlog_query>(text));
        CHECK(!with_text<renewal_note>(text));
    }
    for (const char* text : {"", "1 ", "1 2", "1152921504606846977"}) CHECK(!with_text<backlog_answer>(text));
    CHECK(with_text<backlog_answer>("1152921504606846976").has_value());
    CHECK(!with_text<backlog_query>("0 1152921504606846977"));
    CHECK(with_text<log_rate>("unused").has_value());
}

TEST_CASE("a malformed report about spares vouches for no version") {
    for (const char* text : {"3", "0 ", "6 ", "x ", " ", "3 x", "99999999999999999999 "}) {
        const spares_report got = with_text<spares_report>(text).value();
        CHECK((got.up_to == log_index{} && got.lacking.empty()));
    }
    spares_report many{log_index(9999)};
    while (many.lacking.size() < spares_report::lacking_max) many.lacking.emplace(many.lacking.size() + 1);
    CHECK((received<spares_report>(to_wire(many)).value().lacking == many.lacking));
    many.lacking.insert(many.up_to);
    CHECK(received<spares_report>(to_wire(many)).value().up_to.value == 0);
}

TEST_CASE("status notes are small, and malformed ones are dropped") {
    status_note note{"a", {{7, node_id(2), 9, 3, "b"}}};
    const std::string text = to_wire(note).unwritable;
    for (std::size_t size = 3; size < text.size(); ++size) CHECK(!with_text<status_note>(text.substr(0, size)));
    CHECK(!with_text<status_note>(std::string(status_note::name_bytes_max, 'z') + text));
    note.transfers.resize(1000);
    CHECK(to_wire(note).unwritable.size() < 2 * status_note::full_bytes);
    CHECK(received<status_note>(to_wire(note)).has_value());
    note.transfers[0].arrived = 10;
    CHECK(!received<status_note>(to_wire(note)));
}

TEST_CASE("an access note is read whole or not at all, and may have further fields") {
    const std::string text = to_wire(access_note{.is_server = true, .top = {"0750", "0:7", "g:7:r--"}}).unwritable;
    CHECK(to_wire(with_text<access_note>("z" + text + "later").value()).unwritable == text);
    for (std::size_t size = 0; size < text.size(); ++size) CHECK(!with_text<access_note>(text.substr(0, size)));
    CHECK(!with_text<access_note>(std::string(top_rights::field_bytes_max, 'z') + text));
}
