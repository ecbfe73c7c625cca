// What a member of the library does with the note beside its log. tests/program/disks/memory_test.py has the directory.
#include <tests/node/replicated_cluster.hpp>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

using namespace replicated_test;
using namespace std::chrono_literals;

namespace {

void flip_a_bit_of(const std::string& command, const std::string& state) {
    std::fstream log(state + "/wal/" + storage::wal_format::segment_name(1));
    const std::size_t at = std::string(std::istreambuf_iterator<char>(log), {}).rfind(command);
    REQUIRE(at != std::string::npos);
    log.seekp(static_cast<std::streamoff>(at)).put(static_cast<char>(command.front() ^ 1));
}

}  // namespace

TEST_CASE("a log keeps its promise unless it has lost a term, a vote or an entry of its term") {
    const auto promise = [](std::uint64_t current, std::uint64_t vote, std::uint64_t last, std::uint64_t last_term) {
        return log_promise::of(term(current), node_id(vote), {log_index(last), term(last_term)});
    };
    CHECK(promise(3, 2, 9, 3).keeps(promise(3, 2, 9, 3)));
    CHECK_FALSE(promise(3, 2, 8, 3).keeps(promise(3, 2, 9, 3)));
    CHECK_FALSE(promise(3, 0, 9, 2).keeps(promise(3, 2, 9, 2)));
    CHECK_FALSE(promise(2, 2, 9, 2).keeps(promise(3, 0, 9, 2)));
    CHECK(promise(4, 0, 5, 2).keeps(promise(3, 2, 9, 3)));  // a later leader has replaced entries
    CHECK(promise(3, 2, 5, 1).keeps(promise(3, 2, 9, 2)));  // so has this one
}

TEST_CASE("a member whose last write is damaged elects no leader that lacks it") {
    test_cluster c;
    c.start_all();
    REQUIRE(c.propose(1, "first"));
    REQUIRE(c.all_have(1));
    c.members.erase(3);
    REQUIRE(c.propose(1, "only on nodes 1 and 2"));
    REQUIRE(c.all_have(2));
    c.members.clear();
    flip_a_bit_of("only on nodes 1 and 2", c.directory(2));

    REQUIRE_FALSE(c.start(2).started->code);
    CHECK(c.at(2).observer.kinds.contains(report_kind::lost_vote));
    c.start(3);
    c.rt.advance(10s);
    CHECK(c.at(3).node->leader() == no_node);
    c.start(1);
    CHECK(c.all_have(2));
}

TEST_CASE("a member stops if the others have gone on without its commands after a rollback") {
    test_cluster c;
    c.start_all();
    REQUIRE(c.propose(1, "first"));
    REQUIRE(c.all_have(1));
    c.members.clear();

    // Node 3 runs on a copy, so that its original is like a rolled back image.
    const std::string image = c.base.path() + "/image";
    c.copy(3, "copy");
    std::filesystem::rename(c.directory(3), image);
    c.put_back(3, "copy");
    replicated_options moved = c.options(3);
    moved.state_moved = true;
    c.start(3, moved);
    c.start(1);
    REQUIRE(c.propose(1, "thesis"));
    REQUIRE(c.all_have(2));
    c.rt.advance(1s);
    c.members.clear();
    std::filesystem::remove_all(c.directory(3));
    std::filesystem::rename(image, c.directory(3));

    // They use the term of the thesis again.
    c.start(2);
    c.start(3);
    const std::size_t later = GENERATE(0u, 5u);
    for (std::size_t i = 0; i < later; ++i) REQUIRE(c.propose(2, "later"));
    c.rt.advance(10s);
    for (int start = 0; start < 2; ++start) {
        c.start(1);
        REQUIRE(c.rt.run_until([&] { return c.at(1).node->failed(); }));
        CHECK(c.at(1).observer.kinds.contains(report_kind::lost_commits));
    }
    c.members.erase(1);
    REQUIRE(c.propose(3, "last"));
    CHECK(c.all_have(later + 2));
}
