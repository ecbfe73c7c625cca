// Tests which commands the calls on a disk justify.
#include <tests/catch.hpp>
#include <tests/sim/checkers/disk_bench.hpp>

#include <sim/folder/checkers/provenance.hpp>

#include <lockstep/folder/tree/apply.hpp>
#include <lockstep/folder/tree/path.hpp>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

using folder::operation;

/// Node 1 with its disk, and the committed tree. Both begin with the file `a`, whose credits are spent.
struct audited_node : disk_bench {
    explicit audited_node(std::uint64_t number = 1) : disk_bench(number) {
        checker.watch(session.node, disk, all_metadata_parts);
        restart();
        write("/data", "a", "old");
        commit(file(operation::create, "a", "old"));
    }

    void restart() {
        ++session.number;
        sequence = 0;
        commit({});
    }
    folder::command about(operation what, const std::string& path) const {
        const auto [above, name] = folder::split_last(path);
        folder::command c;
        c.what = what;
        c.path = path;
        c.where = {tree.resolve(above).value(), std::string(name)};
        c.mode = 0644;
        c.sets_mode = what != operation::write;
        c.sets_mtime = what != operation::set_attributes;
        if (const folder::entry* const e = tree.find(tree.resolve(path).value_or(root_entry))) {
            c.entry = e->id;
            c.type = e->type;
            c.content_base = e->content_version;
            c.placement_base = e->placement_version;
        }
        return c;
    }
    folder::command file(operation what, const std::string& path, std::string_view text) const {
        folder::command c = about(what, path);
        c.content = shared_bytes::copy_of(text);
        c.hash = sha256(c.content.view());
        c.size = text.size();
        return c;
    }
    folder::command directory(const std::string& path, std::uint32_t mode) const {
        folder::command c = about(operation::create, path);
        c.type = folder::entry_type::directory;
        c.mode = mode;
        return c;
    }
    folder::command move(const std::string& from, const std::string& to) const {
        folder::command c = about(operation::move, from);
        c.path = c.where.name = to;
        return c;
    }
    folder::command mode(const std::string& path, std::uint32_t bits) const {
        folder::command c = about(operation::set_attributes, path);
        c.mode = bits;
        c.placement_base = {};  // as in a user's chmod
        return c;
    }

    /// All earlier commands must have passed.
    void commit(folder::command c) {
        REQUIRE(verdict().empty());
        if (syncs_first) disk.sync_volume_of(disk.open_directory(sim_disk::user, "/").value());
        c.session = session;
        c.sequence = sequence++;
        if (c.what == operation::create) c.entry = {session, c.sequence};
        REQUIRE(folder::apply(tree, ++index, c).kind != folder::outcome_kind::invalid);
        checker.applied(index, c, tree);
    }
    bool accepts(const folder::command& c) {
        commit(c);
        return !w.failed();
    }

    tunables tuned;
    provenance checker{w, "/data", tuned};
    folder::tree tree;
    session_id session{node_id(1), 0};
    std::uint64_t sequence = 0;
    log_index index;
    bool syncs_first = true;
};

}  // namespace

TEST_CASE("a node may propose its user's calls, but not its own", "[provenance]") {
    for (const bool by_user : {true, false}) {
        const auto check = [by_user](const auto& change) {
            audited_node n;
            const auto acting = n.disk.act_as(by_user ? sim_disk::user : 7);
            n.commit(change(n));
            CHECK(n.failed_checker() == (by_user ? "" : "provenance"));
        };
        check([](audited_node& n) {
            n.write("/data", "b", "");
            return n.file(operation::create, "b", "");
        });
        check([](audited_node& n) {
            n.write("/data", "a", "new");
            return n.file(operation::write, "a", "new");
        });
        check([](audited_node& n) {
            n.make("/data", "d");
            return n.directory("d", 0755);
        });
        check([](audited_node& n) {
            n.rename("/data", "a", "/data", "b");
            return n.move("a", "b");
        });
        check([](audited_node& n) {
            n.chmod("/data", "a", 0600);
            return n.mode("a", 0600);
        });
        check([](audited_node& n) {
            n.remove("/data", "a");
            return n.about(operation::remove, "a");
        });
    }
}

TEST_CASE("a write justifies its bytes in its file, once", "[provenance]") {
    audited_node n;
    n.write("/data", "a", "one");
    n.write("/data", "a", "two");
    SECTION("a mixture") { n.commit(n.file(operation::write, "a", "twe")); }
    SECTION("another name") { n.commit(n.file(operation::create, "b", "two")); }
    SECTION("a mode") { n.commit(n.mode("a", 0666)); }
    SECTION("twice") {
        n.commit(n.file(operation::write, "a", "two"));
        folder::command again = n.file(operation::write, "a", "two");
        again.mtime_ns = 1;
        n.commit(again);
    }
    SECTION("after a later write") {
        for (const auto* text : {"two", "one"}) n.commit(n.file(operation::write, "a", text));
    }
    CHECK(n.failed_checker() == "provenance");
}

TEST_CASE("a rename justifies a move, or else a write and a removal", "[provenance]") {
    audited_node n;
    n.write("/data", "b", "other");
    n.commit(n.file(operation::create, "b", "other"));
    n.rename("/data", "a", "/data", "b");
    SECTION("a write") {
        n.commit(n.file(operation::write, "b", "old"));
        CHECK(n.accepts(n.about(operation::remove, "a")));
    }
    SECTION("a move, past a temporary name") {
        n.commit(n.move("b", ".b.lockstep-1-1-3"));
        n.commit(n.move("a", "b"));
        CHECK_FALSE(n.accepts(n.file(operation::create, "a", "old")));
    }
}

TEST_CASE("a write counts once for each hard link", "[provenance]") {
    audited_node n;
    n.link("/data", "a", "b");
    n.commit(n.file(operation::create, "b", "old"));
    n.write("/data", "a", "new");
    for (const auto* name : {"a", "b"}) n.commit(n.file(operation::write, name, "new"));
    n.remove("/data", "a");
    n.commit(n.about(operation::remove, "a"));
    CHECK_FALSE(n.accepts(n.file(operation::create, "a", "new")));
}

TEST_CASE("a refused removal may be repeated, but not after a barrier", "[provenance]") {
    audited_node n;
    n.remove("/data", "a");
    folder::command outdated = n.about(operation::remove, "a");
    outdated.content_base = {};
    n.commit(outdated);
    SECTION("without a barrier") { CHECK(n.accepts(n.about(operation::remove, "a"))); }
    SECTION("with one") {
        n.checker.barrier_passed(node_id(1), n.w.now() + duration(1));
        CHECK_FALSE(n.accepts(n.about(operation::remove, "a")));
    }
}

TEST_CASE("a node that has lost its records may propose each file once more", "[provenance]") {
    audited_node n;
    n.checker.lost_records(node_id(1));
    n.checker.replaces_destroyed("a");
    n.commit(n.about(operation::remove, "a"));
    n.commit(n.file(operation::create, "a", "old"));
    n.checker.replaces_destroyed("a");
    n.commit(n.about(operation::remove, "a"));
    CHECK_FALSE(n.accepts(n.file(operation::create, "a", "old")));
}

TEST_CASE("a save in place of a destroyed version justifies the removal of that path only", "[provenance]") {
    for (const char* destroyed : {"a", "b"}) {
        audited_node n;
        n.checker.replaces_destroyed(destroyed);
        CHECK(n.accepts(n.about(operation::remove, "a")) == (destroyed == std::string("a")));
    }
}

TEST_CASE("an edit must be durable before it is committed", "[provenance]") {
    const bool is_synced = GENERATE(false, true);
    audited_node n;
    n.syncs_first = is_synced;
    SECTION("bytes") {
        n.write("/data", "a", "new");
        n.commit(n.file(operation::write, "a", "new"));
    }
    SECTION("a name") {
        n.rename("/data", "a", "/data", "b");
        n.commit(n.move("a", "b"));
    }
    SECTION("a mode") {
        n.chmod("/data", "a", 0600);
        n.commit(n.mode("a", 0600));
    }
    CHECK(n.failed_checker() == (is_synced ? "" : "durable_proposals"));
}

TEST_CASE("overlapping faults excuse what is extra, but no harm", "[provenance]") {
    audited_node n;
    n.tuned.overlapping_faults = GENERATE(false, true);
    bool is_extra = true;
    SECTION("a conflict copy") {
        folder::command edit = n.file(operation::write, "a", "never written");
        edit.content_base = {};
        n.commit(edit);
    }
    SECTION("a new file") { n.commit(n.file(operation::create, "b", "never written")); }
    SECTION("harm") {
        is_extra = false;
        SECTION("a replacement") { n.commit(n.file(operation::write, "a", "never written")); }
        SECTION("a removal") { n.commit(n.about(operation::remove, "a")); }
        SECTION("a wider mode") { n.commit(n.mode("a", 0664)); }
    }
    CHECK(n.failed_checker() == (is_extra && n.tuned.overlapping_faults ? "" : "provenance"));
}

TEST_CASE("a command without effect needs no call, unless it is a move", "[provenance]") {
    audited_node n;
    n.commit(n.mode("a", 0644));
    CHECK(n.accepts(n.file(operation::write, "a", "old")));
    CHECK_FALSE(n.accepts(n.move("a", "a")));
}

TEST_CASE("a node may amend and withdraw its own conflict copy", "[provenance]") {
    audited_node n;
    n.write("/data", "a", "first");
    folder::command lost = n.file(operation::write, "a", "first");
    lost.content_base = {};
    n.commit(lost);
    const std::string copy = folder::conflict_name("a", node_id(1), n.index, 0);
    n.write("/data", "a", "second");
    SECTION("with its user's later save") {
        n.commit(n.file(operation::write, copy, "second"));
        CHECK(n.accepts(n.about(operation::remove, copy)));
    }
    SECTION("but with nothing else") { CHECK_FALSE(n.accepts(n.file(operation::write, copy, "third"))); }
}

TEST_CASE("a save that a power failure has emptied may only become a conflict copy", "[provenance]") {
    int emptied = 0;
    for (std::uint64_t number = 1; number <= 20; ++number) {
        audited_node n(number);
        n.write("/data", "a.new", "new");
        n.rename("/data", "a.new", "/data", "a");
        n.disk.lose_power();
        if (!n.disk.find("/data/a")->content.empty()) continue;
        n.restart();
        folder::command edit = n.file(operation::write, "a", "");
        const bool is_copy = ++emptied % 2 == 0;
        if (is_copy) edit.content_base = {};
        CHECK(n.accepts(edit) == is_copy);
    }
    CHECK(emptied >= 2);
}

TEST_CASE("a directory must not return with a mode that it had long ago", "[provenance]") {
    for (const std::uint32_t mode : {0755u, 0700u}) {
        audited_node n;
        n.make("/data", "d");
        n.commit(n.directory("d", 0755));
        n.chmod("/data", "d", mode);
        n.commit(n.mode("d", mode));
        n.rename("/data", "d", "/elsewhere", "d");
        n.rename("/elsewhere", "d", "/data", "d");
        n.write("/data/d", "f", "text");
        const folder::command edit = n.file(operation::create, "d/f", "text");
        n.commit(n.about(operation::remove, "d"));
        CHECK(n.accepts(edit) == (mode == 0755));
    }
}

TEST_CASE("a node may propose the owners and attributes that its user sets, and no others", "[provenance]") {
    const bool by_user = GENERATE(true, false);
    const auto [edit, changes] = GENERATE(table<edit_order, folder::metadata_changes>(
        {{{edit_verb::chown, "a", "ann:root"}, {.sets = owner_part}},
         {{edit_verb::setfacl, "a", "m::r--"}, {.sets = acls_part}},
         {{edit_verb::setfattr, "a", "user.a=1"}, {.xattrs = {"user.a"}}}}));
    audited_node n;
    const auto acting = n.disk.act_as(by_user ? sim_disk::user : 7);
    n.change("/data", edit);
    const inode_metadata& on_disk = n.disk.find("/data/a")->metadata;
    folder::command c = n.mode("a", 0644);
    c.sets_mode = false;
    c.metadata = file_metadata{file_owner{{on_disk.user, word_for_account(on_disk.user)}}, file_acls{on_disk.access},
                               on_disk.xattrs};
    c.changes = changes;
    CHECK(n.accepts(c) == by_user);
}

TEST_CASE("a new file has an owner that it had on its author's disk", "[provenance]") {
    const std::uint32_t user = GENERATE(0u, nameless_account);
    audited_node n;
    n.write("/data", "b", "new");
    folder::command c = n.file(operation::create, "b", "new");
    c.metadata = file_metadata{file_owner{{user}}};
    CHECK(n.accepts(c) == (user == 0));
}
