// A node whose snapshot is damaged keeps its log and its vote, and gets the state from another member.
#include <tests/cluster/nodes.hpp>

#include <filesystem>
#include <fstream>
#include <iterator>

using namespace cluster_test;
using Catch::Matchers::Contains;
namespace fs = std::filesystem;

namespace {

using line_list = std::vector<std::string>;
constexpr const char* first_line = "a line that will rot";

/// Changes a byte of the snapshot of a stopped node. A second call puts it back.
void flip_byte(const nodes& n, std::uint64_t id) {
    std::fstream pack(n.directory(id) + "/chunks/pack-0000000000000001", std::ios::in | std::ios::out);
    const std::string bytes(std::istreambuf_iterator<char>(pack), {});
    const std::size_t at = bytes.find(first_line + 1);
    REQUIRE(at != std::string::npos);
    pack.seekp(static_cast<std::streamoff>(at - 1)).put(static_cast<char>(bytes[at - 1] ^ 1));
}

/// Takes the same commands, but cannot read a diary's snapshot.
struct unreadable_diary : diary<> {
    template <class Archive>
    void serialize(Archive& ar) {
        if constexpr (Archive::is_loading::value) throw std::runtime_error("as asked");
        ar(lines);
    }
};

void save(nodes& n, std::uint64_t id) {
    lines_of(n[id]);
    get(n[id].async_snapshot(use_future));
}

void stop_and_damage(nodes& n, std::uint64_t id) {
    save(n, id);
    n.destroy(id);
    flip_byte(n, id);
}

line_list local_lines(cluster<diary<>>& node) {
    return get(node.async_read_local([](const diary<>& d) { return d.lines; }, use_future));
}

}  // namespace

TEST_CASE("a node with a damaged snapshot gets the state from another member, and keeps its vote") {
    nodes n(3);
    n.start_all();
    n.write(1, first_line);
    SECTION("the others have never saved a snapshot") { stop_and_damage(n, 3); }
    SECTION("the others have the same snapshot, and the chunks are gone") {
        for (const std::uint64_t id : {1U, 2U, 3U}) save(n, id);
        n.destroy(3);
        fs::remove_all(n.directory(3) + "/chunks");
    }
    n.write(1, "later");
    CHECK(local_lines(n.start(3)).at(0) == first_line);
    CHECK(n.reported("this node needs a copy from another member"));
    n.destroy(1);
    CHECK(n.write(3, "with two votes") == 3);
    n.destroy(3);
    CHECK(lines_of(n.start(3)).size() == 3);
    CHECK(n.status(3).installs == 0);
}

TEST_CASE("two nodes with damaged snapshots serve nothing until the third is back") {
    nodes n(3);
    n.start_all();
    n.write(1, first_line);
    for (const std::uint64_t id : {1U, 2U, 3U}) save(n, id);
    for (const std::uint64_t id : {1U, 2U, 3U}) n.destroy(id);
    for (const std::uint64_t id : {2U, 3U}) {
        flip_byte(n, id);
        n.start(id);
    }
    REQUIRE(n.reports_soon("no member that this node reaches has the machine"));
    CHECK(error_of(n[2].async_read_local([](const diary<>&) {}, within(50ms), use_future)) == errc::timed_out);
    CHECK(error_of(n[2].async_snapshot(within(50ms), use_future)) == errc::timed_out);
    CHECK(!n.status(2).caught_up);

    SECTION("it comes back") { n.start(1); }
    SECTION("or until a read error has passed, which has cost nothing") {
        n.destroy(2);
        flip_byte(n, 2);
        n.start(2);
    }
    for (const std::uint64_t id : {2U, 3U}) CHECK(lines_of(n[id]) == line_list{first_line});
}

TEST_CASE("a node with a damaged snapshot founds no cluster, and an interrupted repair begins again") {
    nodes n(3);
    n.start_all();
    n.write(1, first_line);
    stop_and_damage(n, 3);
    cluster_options anew = n.options(3);
    anew.found_anew = "rescue";
    n.destroy(2);  // a running majority would be another reason
    auto refused = n.make(anew);
    CHECK(error_of(refused->async_start(use_future)) == errc::corrupt);
    CHECK_THAT(refused->failure(), Contains("Use `found_anew` on another member"));
    refused.reset();
    lines_of(n.start(2));

    save_gate.close();
    n.start(3);
    save_gate.await_visitors(1);
    n.destroy(3);
    save_gate.open();
    CHECK(lines_of(n.start(3)) == line_list{first_line});
}

TEST_CASE("an intact snapshot that the program cannot read is not replaced") {
    nodes n(2);
    n.start_all();
    n.write(1, first_line);
    save(n, 2);
    n.destroy(2);
    CHECK(error_of(n.make<unreadable_diary>(n.options(2))->async_start(use_future)) == errc::machine_failed);
    CHECK(lines_of(n.start(2)) == line_list{first_line});
    CHECK(n.status(2).installs == 0);
}
