// Which differences between nodes the status warns of, and how their notes travel.
#include <tests/catch.hpp>

#include <lockstep/folder/node/report/access_board.hpp>
#include <lockstep/folder/node/report/top_rights.hpp>

using namespace lockstep;
using namespace std::chrono_literals;
using detail::access_board;

namespace {

const node_id self(1);
const access_note server{.is_server = true, .owners = owner_matching::names, .top = {"2770", "root:team"}};

std::vector<peer_status> peers_up_to(std::uint64_t last) {
    std::vector<peer_status> peers;
    for (std::uint64_t id = 2; id <= last; ++id) {
        peers.emplace_back().id = node_id(id);
        peers.back().connected = true;
    }
    return peers;
}

/// The notes are those of the nodes 1, 2 and so on.
access_board board_of(const std::vector<access_note>& notes) {
    access_board board;
    for (std::size_t at = 1; at < notes.size(); ++at) board.heard(node_id(at + 1), notes[at]);
    board.update(self, notes.front(), peers_up_to(notes.size()), {});
    return board;
}

std::vector<std::string> warnings_for(const std::vector<access_note>& notes) {
    return board_of(notes).warnings(self, {});
}

}  // namespace

TEST_CASE("a learner or reader needs no option") { CHECK(warnings_for({server, {.top = {"0755"}}}).empty()); }

TEST_CASE("a node without owners shows how the owners of two servers differ") {
    access_note other = server;
    other.top.owner = "root:root";
    const auto warnings = warnings_for({{.top = {"2770"}}, server, other});
    REQUIRE(warnings.size() == 1);
    CHECK(warnings[0].starts_with("the top directory of node 3 has owner root:root, but that of node 2"));
}

TEST_CASE("a top that has not been read is compared with no other") {
    access_note unread = server;
    unread.top = {};
    CHECK(warnings_for({server, unread}).empty());
    CHECK(warnings_for({unread, server}).empty());
}

TEST_CASE("the warning about a node ends when it is removed") {
    access_board board = board_of({server, {.is_server = true, .top = {"0755"}}});
    CHECK(board.warnings(self, {}).size() == 1);
    board.update(self, server, {}, {});
    CHECK(board.warnings(self, {}).empty());
}

TEST_CASE("many different tops give a limited number of warnings") {
    access_note other = server;
    other.top.owner = "root:root";
    std::vector<access_note> notes(access_board::tops_named_max + 4, other);
    notes.front() = server;
    const auto warnings = warnings_for(notes);
    REQUIRE(warnings.size() == access_board::tops_named_max + 1);
    CHECK(warnings.back() == "the top directory differs on 3 more");
}

TEST_CASE("a peer that connects again gets the access note at once, also at rest") {
    access_board board;
    auto peers = peers_up_to(2);
    const auto is_sent = [&](duration at) {
        board.update(self, server, peers, time_point(at));
        return board.note_for(node_id(2), /*rests=*/true).has_value();
    };
    CHECK(is_sent(1s));
    CHECK(!is_sent(20s));
    peers[0].connected = false;
    CHECK(!is_sent(21s));
    peers[0].connected = true;
    CHECK(is_sent(22s));
}

TEST_CASE("ACLs are equal whatever their order, and differ even beyond the length of a note") {
    acl_entries list;
    for (std::uint32_t n = 100; n < 150; ++n) list.push_back({acl_tag::user, {n, "user" + std::to_string(n)}, 4});
    const auto rights = [&] { return detail::top_rights_of(0750, {.acls = file_acls{list}}); };
    const top_rights first = rights();
    CHECK(first.acl.size() <= top_rights::field_bytes_max);
    std::ranges::reverse(list);
    CHECK(rights() == first);
    list.front().rights = 6;
    CHECK(rights() != first);
}
