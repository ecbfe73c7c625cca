// Tests the checkers of the order and the durability of the files that a node writes, and of conflict copies.
#include <tests/catch.hpp>
#include <tests/sim/checkers/disk_bench.hpp>

#include <sim/folder/checkers/durable_arrivals.hpp>
#include <sim/folder/checkers/single_copies.hpp>
#include <sim/folder/checkers/whole_releases.hpp>
#include <sim/folder/checkers/write_order.hpp>

#include <lockstep/folder/tree/apply.hpp>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

/// Node 1 has the directories `a` and `b`, in which node 2 works.
struct lagging_node : disk_bench {
    lagging_node() {
        commit({});
        for (const char* name : {"a", "b"}) {
            make("/data", name);
            create(name, folder::entry_type::directory);
        }
    }

    void commit(folder::command c) {
        c.session = {node_id(2), 1};
        c.sequence = index.value;
        if (c.what == folder::operation::create) c.entry = {c.session, c.sequence};
        REQUIRE(folder::apply(tree, ++index, c).kind != folder::outcome_kind::invalid);
        order.applied(index, c, tree);
        releases.applied(c, tree);
        copies.applied(index, c, tree);
    }
    folder::command about(folder::operation what, const std::string& path, folder::entry_type type) const {
        const auto [above, name] = folder::split_last(path);
        folder::command c;
        c.what = what;
        c.path = path;
        c.where = {tree.resolve(above).value(), std::string(name)};
        c.type = type;
        c.mode = type == folder::entry_type::file ? 0644 : 0755;
        return c;
    }
    void create(const std::string& path, folder::entry_type type = folder::entry_type::file) {
        folder::command c = about(folder::operation::create, path, type);
        if (type == folder::entry_type::file) {
            c.content = shared_bytes::copy_of("text");
            c.hash = sha256(c.content.view());
            c.size = c.content.size();
        }
        commit(c);
    }
    /// A write without a base becomes a conflict copy.
    void write_text(const std::string& path, std::string_view text, bool loses) {
        folder::command c = about(folder::operation::write, path, folder::entry_type::file);
        c.entry = tree.resolve(path).value();
        if (!loses) c.content_base = tree.find(c.entry)->content_version;
        c.content = shared_bytes::copy_of(text);
        c.hash = sha256(c.content.view());
        c.size = c.content.size();
        commit(c);
    }
    void point_current_at(const std::string& target) {
        const auto old = tree.resolve("current");
        folder::command c =
            about(old ? folder::operation::write : folder::operation::create, "current", folder::entry_type::symlink);
        c.mode = 0777;
        c.content = shared_bytes::copy_of(target);
        c.hash = sha256(c.content.view());
        c.size = c.content.size();
        if (old) {
            c.entry = *old;
            c.content_base = tree.find(*old)->content_version;
        }
        commit(c);
    }

    void arrives(const std::string& directory, const std::string& name) {
        as_node([&] { write("/data/" + directory, name, "text"); });
        order.after_event(w);
    }

    void link_arrives(const std::string& target) {
        as_node([&] {
            REQUIRE(disk.make_symlink(disk.open_directory(sim_disk::user, "/data").value(), "new", target));
            rename("/data", "new", "/data", "current");
        });
    }

    write_order order{w, disk, node_id(1), "/data"};
    whole_releases releases{w, disk, node_id(1), "/data"};
    single_copies copies;
    folder::tree tree;
    log_index index;
};

}  // namespace

TEST_CASE("a new file may overtake only those in other top-level directories") {
    lagging_node n;
    for (const char* path : {"a/1", "a/2", "b/3"}) n.create(path);
    n.arrives("b", "3");
    CHECK(n.verdict().empty());
    n.arrives("a", "2");
    CHECK(n.verdict() == "node 1 shows a/2 before a/1");
    CHECK(n.failed_checker() == "write_order");
}

TEST_CASE("a file that was edited again holds back no new file") {
    lagging_node n;
    for (const char* path : {"a/1", "a/2"}) n.create(path);
    n.write_text("a/1", "newer", /*loses=*/false);
    n.arrives("a", "2");
    CHECK(n.verdict().empty());
}

TEST_CASE("a link arrives only after its release") {
    lagging_node n;
    n.create("a/1");
    n.point_current_at("a");
    n.link_arrives("a");
    n.releases.after_event(n.w);
    CHECK(n.verdict() == "current on node 1 leads to a, which lacks 1");
}

TEST_CASE("a node must sync a file before users see it, even if the power stays on") {
    const bool is_synced = GENERATE(true, false);
    disk_bench b;
    const durable_arrivals checker(b.w, b.disk, node_id(1), "/data");
    b.as_node([&] {
        b.write("/data/.lockstep", "new", "text");
        if (is_synced) b.disk.sync_volume_of(b.disk.open_directory(sim_disk::user, "/").value());
        b.rename("/data/.lockstep", "new", "/data", "f");
    });
    CHECK(b.failed_checker() == (is_synced ? "" : "durable_arrivals"));
}

TEST_CASE("the release that a link leads to must stay whole") {
    lagging_node n;
    n.create("a/1");
    n.point_current_at("a");
    n.arrives("a", "1");
    n.link_arrives("a");
    n.releases.after_event(n.w);
    CHECK(n.verdict().empty());
    n.as_node([&] { n.remove("/data/a", "1"); });
    n.releases.after_event(n.w);
    CHECK(n.verdict() == "current on node 1 leads to a, which lacks 1");
    CHECK(n.failed_checker() == "whole_releases");
}

TEST_CASE("a node may make one conflict copy of a file, and it must have new bytes") {
    lagging_node n;
    n.create("a/1");
    n.write_text("a/1", "theirs", /*loses=*/false);
    SECTION("two copies") {
        n.write_text("a/1", "first", /*loses=*/true);
        n.copies.at_end(n.w);
        CHECK(n.verdict().empty());
        n.write_text("a/1", "last", /*loses=*/true);
    }
    SECTION("a copy of a save that was removed") {
        n.write_text("a/1", "first", /*loses=*/true);
        folder::command removal = n.about(folder::operation::remove, "a/1", folder::entry_type::file);
        removal.entry = n.tree.resolve("a/1").value();
        n.commit(removal);
    }
    SECTION("a copy of the old version") { n.write_text("a/1", "text", /*loses=*/true); }
    n.copies.at_end(n.w);
    CHECK(n.failed_checker() == "single_copies");
}
