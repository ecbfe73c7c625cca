// Tests the checker of the feed of changes with right and wrong events.
#include <tests/sim/checkers/one_disk.hpp>

#include <sim/folder/checkers/feed_listing.hpp>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

/// A client that has listed the file a at index 1.
struct feed_bench : one_disk {
    using kind = history::change::kind;

    feed_bench() {
        commit("a", "old");
        listing.reset(log_index(1), tree);
    }
    /// Gives the only file this name and content.
    void commit(const std::string& name, std::string_view text) {
        folder::entry e;
        e.id = {{node_id(2), 1}, 1};
        e.where = {root_entry, name};
        e.mode = 0644;
        e.hash = sha256(as_bytes(text));
        e.size = text.size();
        tree = {};
        tree.put(e);
        written.stood(as_bytes(text));
        written.closed(node_id(2), name, as_bytes(text), {}, true);
    }
    /// Returns failed_checker().
    std::string tell(const history::change& change) {
        listing.apply({.index = log_index(2), .changes = {change}}, &disk);
        return failed_checker();
    }

    folder::tree tree;
    std::optional<folder::tree> at_2;  ///< if set, `tree` is that of a later index
    edit_history written;
    feed_listing listing{w, node_id(1), written,
                         [this](log_index at) -> const folder::tree& { return at_2 && at.value == 2 ? *at_2 : tree; }};
};

}  // namespace

TEST_CASE("an event must lead a client's listing to the committed tree") {
    for (const std::string_view text : {"old", "new"}) {
        feed_bench b;
        b.commit("b", text);
        CHECK(b.tell({feed_bench::kind::moved, "b", "a"}) == (text == "old" ? "" : "feed_listing"));
    }
}

TEST_CASE("an event must not come twice") {
    feed_bench b;
    CHECK(b.tell({feed_bench::kind::attributes, "a"}).empty());
    b.tell({feed_bench::kind::attributes, "a"});
    CHECK(b.failed_checker() == "feed_listing");
}

TEST_CASE("an event comes after its file, or says that the disk lacks it") {
    for (const bool is_written : {false, true}) {
        for (const bool on_disk : {false, true}) {
            feed_bench b;
            b.commit("a", "new");
            b.write("a", is_written ? "new" : "old");
            CHECK(b.tell({.what = feed_bench::kind::changed, .path = "a", .size = 3, .on_disk = on_disk}) ==
                  (on_disk && !is_written ? "feed_listing" : ""));
        }
    }
}

TEST_CASE("a file that a later entry has moved may be missing when its event comes") {
    for (const std::string later_name : {"a", "b"}) {
        feed_bench b;
        (void)b.disk.make_volume();
        b.commit("a", "new");
        b.at_2 = b.tree;
        b.commit(later_name, later_name == "a" ? "next" : "new");
        CHECK(b.tell({.what = feed_bench::kind::changed, .path = "a", .size = 3}) ==
              (later_name == "a" ? "feed_listing" : ""));
    }
}

TEST_CASE("a client's last listing must equal the disk") {
    for (const std::string_view text : {"old", "new"}) {
        feed_bench b;
        b.write("a", text);
        CHECK(b.listing.equals(b.disk, "/") == (text == "old"));
    }
}
