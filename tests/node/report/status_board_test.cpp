// How the notes of peers and the passing time complete the transfers in a status.
#include <tests/catch.hpp>

#include <lockstep/folder/node/report/status_board.hpp>

using namespace lockstep;
using namespace std::chrono_literals;

namespace {

/// A node of three, whose peers lack one committed entry.
struct noting_node {
    explicit noting_node(std::uint64_t id) : board("host" + std::to_string(id)) {
        own.id = node_id(id);
        own.commit = log_index(1);
        for (const std::uint64_t other : {1u, 2u, 3u})
            if (other != id) own.peers.emplace_back().id = node_id(other);
    }
    void has(transfer_kind kind, const char* path, std::uint64_t arrived) {
        own.transfers.clear();
        own.add_transfer(kind, {.path = path, .bytes = 1000, .arrived = arrived, .content = 7, .source = node_id(1)});
    }
    node_status status(duration at) const {
        node_status s = own;
        board.fill(s, time_point(at));
        return s;
    }
    bool tells(noting_node& other, duration at, bool rests = false) {
        board.update(status(at), time_point(at));
        const auto note = board.note_for(other.own.id, rests);
        if (!note) return false;
        from_wire(*note, [&](const auto& m) {
            if constexpr (requires { m.transfers; }) other.board.heard(own.id, m, time_point(at));
        });
        return true;
    }

    status_board board;
    node_status own;
};

}  // namespace

TEST_CASE("a sender shows its slowest receiver, also after the commit") {
    noting_node sender(1), quick(2), slow(3);
    sender.has(transfer_kind::sending, "film", 0);
    quick.has(transfer_kind::receiving, "", 900);
    slow.has(transfer_kind::receiving, "", 100);
    CHECK(sender.status(0s).transfers.at(0).arrived == 0);
    REQUIRE((sender.tells(slow, 1s) && quick.tells(sender, 1s) && slow.tells(sender, 1s)));
    CHECK(sender.status(1s).transfers.at(0).arrived == 100);

    sender.own.transfers.clear();
    REQUIRE(sender.tells(slow, 2s));
    CHECK(slow.status(2s).transfers.at(0).path == "film");
    const auto served = sender.status(2s).transfers;
    REQUIRE(served.size() == 1);
    CHECK((served[0].what == "serving" && served[0].path == "film" && served[0].arrived == 100));

    CHECK(sender.status(1min).transfers.empty());
    CHECK(sender.status(1min).peers.at(1).machine == "host3");
}

TEST_CASE("a link at rest gets a note when the rest begins and when the note changes, and no repetitions") {
    noting_node server(1), other(2), learner(3);
    REQUIRE(server.tells(other, 1s));
    CHECK(server.tells(learner, 2s, /*rests=*/true));
    CHECK(learner.status(2s).peers.at(0).machine == "host1");
    CHECK(!server.tells(learner, 1min, /*rests=*/true));
    server.has(transfer_kind::sending, "film", 0);
    CHECK(server.tells(learner, 2min, /*rests=*/true));
    CHECK(server.tells(learner, 3min));
}

TEST_CASE("the author names a served file that its receiver cannot name, and forgets the oldest names") {
    noting_node author(1), receiver(2);
    const auto commit = [&](const std::string& path) {
        folder::command edit;
        edit.path = path;
        edit.chunked = true;
        edit.content = shared_bytes::copy_of(path);
        author.board.names().see(edit);
        return transfer_status::content_of(sha256(edit.content.view()));
    };
    receiver.has(transfer_kind::receiving, "", 100);
    receiver.own.transfers[0].content = commit("film");
    REQUIRE(receiver.tells(author, 1s));
    CHECK(author.status(1s).transfers.at(0).path == "film");
    for (std::size_t number = 0; number < content_names::names_max; ++number) commit(std::to_string(number));
    CHECK(author.status(1s).transfers.at(0).path.empty());
}

TEST_CASE("a rate counts neither the chunks that were there before, nor the distant past") {
    noting_node sender(1), receiver(2);
    const auto after = [&](duration at, std::uint64_t arrived) {
        receiver.has(transfer_kind::receiving, "", arrived);
        receiver.tells(sender, at);
        return receiver.status(at).transfers.at(0);
    };
    after(1s, 0);
    CHECK(!after(2s, 800).left_ms());
    CHECK(after(4s, 820).rate == 10);
    CHECK(after(6s, 840).left_ms() == 16'000u);
    CHECK(after(25s, 840).rate == 0);
    CHECK(after(26s, 10).rate == 0);
}

TEST_CASE("an unchanged note is seldom repeated") {
    noting_node first(1), second(2);
    CHECK(first.tells(second, 1s));
    CHECK(!first.tells(second, 2s));
    CHECK(first.tells(second, 6s));
}
