// The stream of changes of real shared folders.
#include <tests/embed/folder_cluster.hpp>

#include <lockstep/base/random.hpp>

#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/cancellation_signal.hpp>

#include <sys/stat.h>

#include <thread>

using namespace lockstep;
using namespace embed_test;
using namespace std::chrono_literals;
namespace fs = std::filesystem;
using lines = std::vector<std::string>;

namespace {

lines texts_of(const std::vector<folder_change>& changes) {
    lines texts;
    for (const folder_change& change : changes)
        texts.push_back(node_test::text_of(change) + " by " + std::to_string(change.author.value) +
                        (change.conflict_copy ? " in conflict" : ""));
    return texts;
}

/// Makes one edit with few names, so that nodes often collide. An edit that fails is as good as any other.
void edit_at_random(folder_cluster<>& nodes, std::uint64_t id, random_generator& random) {
    const std::set<std::string> names = nodes.list(id);
    const auto any_old = [&] {
        const auto at = static_cast<std::ptrdiff_t>(random.below(names.size()));
        return names.empty() ? std::string("a") : *std::next(names.begin(), at);
    };
    std::error_code ignored;
    const std::string above = any_old();
    const bool is_deep = !random.one_in(4) && fs::is_directory(nodes.path(id, above), ignored);
    const std::string fresh = (is_deep ? above + "/" : "") + static_cast<char>('a' + random.below(5));
    const std::string old = any_old();
    const fs::path outside = nodes.base() + "/outside";
    switch (random.below(10)) {
        case 0:
        case 1: return nodes.write(id, fresh, std::to_string(random()));
        case 2: return nodes.write(id, old, std::to_string(random()) + std::string(random.below(2) * 200'000, 'x'));
        case 3:
        case 4: return static_cast<void>(fs::create_directory(nodes.path(id, fresh), ignored));
        case 5:
        case 6: return fs::rename(nodes.path(id, old), nodes.path(id, fresh), ignored);
        case 7: return static_cast<void>(fs::remove_all(nodes.path(id, old), ignored));
        case 8:  // a directory arrives complete
            fs::create_directories(outside / "inner");
            fs::rename(outside, nodes.path(id, fresh), ignored);
            break;
        default:  // two names are swapped
            fs::rename(nodes.path(id, old), outside, ignored);
            fs::rename(nodes.path(id, above), nodes.path(id, old), ignored);
            fs::rename(outside, nodes.path(id, above), ignored);
    }
    fs::remove_all(outside);
}

}  // namespace

TEST_CASE("every shared folder reports an edit with its author, once the edit is on its disk") {
    folder_cluster<> nodes(3);
    nodes.start_all();
    std::map<std::uint64_t, std::uint64_t> cursors;
    for (const std::uint64_t id : {1u, 2u, 3u}) cursors[id] = nodes.cursor(id);
    const auto expect = [&](std::uint64_t editor, const lines& expected) {
        nodes.spread(editor);
        for (auto& [id, cursor] : cursors) {
            INFO("node " << id);
            CHECK(texts_of(nodes.take_changes(id, cursor)) == expected);
        }
    };
    fs::create_directory(nodes.path(1, "d"));
    expect(1, {"written d by 1"});

    auto waiting = nodes.changes(3, cursors[3]);
    auto second_reader = nodes.changes(3, cursors[3]);
    CHECK_FALSE(waiting.is_done_within(300ms));
    const std::string large(3 << 20, 'x');
    std::ofstream(nodes.base() + "/large") << large;
    fs::rename(nodes.base() + "/large", nodes.path(2, "d/f"));
    CHECK(texts_of(waiting.value().changes) == lines{"written d/f by 2"});
    CHECK((nodes.read(3, "d/f") == large));
    CHECK(second_reader.value().changes == waiting.value().changes);
    expect(2, {"written d/f by 2"});

    std::ofstream(nodes.path(3, "d/f"), std::ios::app) << "more";
    expect(3, {"written d/f by 3"});
    fs::rename(nodes.path(1, "d/f"), nodes.path(1, "d/g"));
    expect(1, {"moved d/f d/g by 1"});
    fs::rename(nodes.path(2, "d"), nodes.path(2, "e"));
    expect(2, {"moved d e by 2"});
    fs::remove_all(nodes.path(3, "e"));
    expect(3, {"removed e/g by 3", "removed e by 3"});

    // The other nodes may see this directory under a temporary name first.
    fs::create_directories(nodes.base() + "/release/inner");
    fs::rename(nodes.base() + "/release", nodes.path(1, "r"));
    nodes.settle(1);
    CHECK(texts_of(nodes.take_changes(1, cursors[1])) == lines{"written r by 1", "written r/inner by 1"});
}

TEST_CASE("a conflict copy is reported as one, with the node whose edit it keeps") {
    folder_cluster<> nodes(3);
    nodes.start_all();
    nodes.write(1, "f", "first");
    nodes.spread(1);
    nodes.kill(3);
    nodes.write(3, "f", "of node 3");
    nodes.write(1, "f", "of node 1");
    nodes.spread(1);
    std::uint64_t cursor = nodes.cursor(2);
    nodes.start(3);
    nodes.spread(3);
    const std::vector<folder_change> changes = nodes.take_changes(2, cursor);
    REQUIRE(changes.size() == 1);
    CHECK(changes[0].conflict_copy);
    CHECK(changes[0].author == node_id(3));
    CHECK(nodes.read(2, changes[0].path) == "of node 3");
}

TEST_CASE("a cursor of another run gives rescan, and a cancelled reader loses nothing") {
    folder_cluster<> nodes(1);
    nodes.start_all();
    const std::uint64_t former = nodes.cursor(1);
    nodes.start(1);
    folder_changes seen = nodes.changes(1, former).value();
    CHECK(seen.rescan);

    boost::asio::cancellation_signal signal;
    awaited<folder_changes> cancelled;
    nodes[1].async_changes(seen.cursor, boost::asio::bind_cancellation_slot(signal.slot(), cancelled.handler()));
    nodes.settle(1);
    signal.emit(boost::asio::cancellation_type::terminal);
    CHECK(cancelled.error() == boost::asio::error::operation_aborted);
    fs::create_directory(nodes.path(1, "d"));
    CHECK(texts_of(nodes.changes(1, seen.cursor).value().changes) == lines{"written d by 1"});
}

TEST_CASE("an installed snapshot gives rescan") {
    folder_cluster<> nodes(3);
    for (auto& [id, options] : nodes.options) {
        options.log_bytes_max = 16 << 10;
        options.log_tail_bytes = 1 << 10;
    }
    nodes.start_all();
    nodes.kill(3);
    for (int i = 0; i < 30; ++i) nodes.write(1, std::to_string(i), std::to_string(i) + std::string(2000, 'x'));
    nodes.settle(1);
    for (const std::uint64_t id : {1u, 2u}) {
        awaited<node_status> cut;
        nodes[id].async_wait_status([](const node_status& s) { return s.compactions > 0; }, cut.handler());
        REQUIRE_FALSE(cut.error());
    }
    nodes.kill(1);
    nodes.kill(2);
    nodes.start(3);
    const std::uint64_t cursor = nodes.cursor(3);
    nodes.start(1);
    CHECK(nodes.changes(3, cursor).value().rescan);
}

TEST_CASE("a path that cannot be written fails a barrier, and holds back no other change") {
    folder_cluster<> nodes(3);
    nodes.start_all();
    std::uint64_t cursor = nodes.cursor(2);
    REQUIRE(::mkfifo(nodes.path(2, "taken").c_str(), 0600) == 0);
    nodes.write(1, "taken", "text");
    auto failed = nodes.barrier(1);
    while (!failed.error() && !failed.value().not_waited_for.empty()) failed = nodes.barrier(1);
    CHECK(failed.error() == errc::needs_person);
    CHECK(failed.value().missing.find("taken") != std::string::npos);

    fs::create_directory(nodes.path(1, "later"));
    const folder_changes seen = nodes.changes(2, cursor).value();
    CHECK(texts_of(seen.changes) == lines{"written later by 1"});
    fs::remove(nodes.path(2, "taken"));
    CHECK(texts_of(nodes.changes(2, seen.cursor).value().changes) == lines{"written taken by 1"});
}

TEST_CASE("a reader that applies the changes to a listing knows the names of the directory") {
    const std::uint64_t seed = GENERATE(1u, 2u);
    random_generator random(seed);
    folder_cluster<> nodes(3);
    nodes.start_all();
    for (int i = 0; i < 20; ++i) edit_at_random(nodes, 1, random);
    nodes.spread(1);

    std::map<std::uint64_t, std::uint64_t> cursors;
    std::map<std::uint64_t, node_test::followed_names> known;
    for (const std::uint64_t id : {1u, 2u, 3u}) {
        cursors[id] = nodes.cursor(id);
        known[id].names = nodes.list(id);
    }
    for (int round = 0; round < 5; ++round) {
        INFO("seed " << seed << ", round " << round);
        for (int i = 0; i < 40; ++i) {
            edit_at_random(nodes, random.between(1, 3), random);
            if (random.one_in(3)) std::this_thread::sleep_for(std::chrono::milliseconds(random.below(60)));
        }
        // Repairs after conflicts are edits too, so a node may still be at work after a barrier.
        bool agree = false;
        for (const auto until = std::chrono::steady_clock::now() + 60s;
             !agree && std::chrono::steady_clock::now() < until;) {
            agree = true;
            for (auto& [id, cursor] : cursors) {
                nodes.settle(id);
                for (const folder_change& change : nodes.take_changes(id, cursor))
                    REQUIRE(known[id].apply(change) == "");
                agree = agree && known[id].names == nodes.list(id);
            }
        }
        if (!agree)
            for (auto& [id, followed] : known) REQUIRE(followed.names == nodes.list(id));
    }
}
