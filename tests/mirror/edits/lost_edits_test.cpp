// Saves that follow an edit which has lost against another node's, before the cluster's version is on the disk.
#include <tests/catch.hpp>
#include <tests/mirror/tracked.hpp>

#include <set>
#include <string>

using namespace lockstep;

namespace {

/// This node has the file `plan` with the text "base". Another node has edited it since.
struct outdated_file : sync_test::tracked {
    outdated_file() {
        appears("plan", 10, "base");
        decide();
        edit_elsewhere("plan", "theirs");
    }

    void edit_elsewhere(const std::string& path, const std::string& text) {
        log.add(other.write(log.committed, log.at(path), text));
    }
    void save(const std::string& text) {
        changes("plan", 10, text);
        decide();
    }
    void restart() {
        sync::local_tree records = tracker.local();
        folder::command open;
        open.session = {mine.node, 2};
        log.add(open);
        tracker = sync::edit_tracker();
        tracker.start(open.session, std::move(records));
    }
    std::string name_of_copy() const {
        std::string name;
        log.committed.for_each([&](const folder::entry& e) {
            if (e.where.name != "plan") name = e.where.name;
        });
        return name;
    }
    /// Whether the cluster has one file with each of the texts, and no other.
    bool has_only(std::initializer_list<std::string_view> texts) const {
        std::multiset<content_hash> found, wanted;
        log.committed.for_each([&](const folder::entry& e) { found.insert(e.hash); });
        for (const std::string_view text : texts) wanted.insert(sha256(as_bytes(text)));
        return found == wanted && log.at("plan").hash == sha256(as_bytes("theirs"));
    }
};

}  // namespace

TEST_CASE("later saves replace the node's own conflict copy") {
    outdated_file t;
    t.save("first");
    t.save("second");
    t.changes("plan", 10, "last");
    CHECK(t.tracker.is_busy(t.log.at("plan").id));
    t.decide();
    CHECK(t.has_only({"theirs", "last"}));
    CHECK_FALSE(t.tracker.is_busy(t.log.at("plan").id));
}

TEST_CASE("a save replaces the node's own conflict copy also after the file was renamed") {
    outdated_file t;
    t.save("first");
    t.vanishes("plan", /*grace_over=*/false);
    while (t.proposed().empty()) t.moves("plan", "scheme");
    t.decide();
    t.changes("scheme", 10, "last");
    t.decide();
    CHECK(t.log.committed.size() == 2);
    CHECK(t.log.at("scheme").hash == sha256(as_bytes("theirs")));
    CHECK(t.log.at("plan.conflict-n1-5").hash == sha256(as_bytes("last")));
}

TEST_CASE("a conflict copy that somebody has changed is not replaced") {
    outdated_file t;
    t.save("first");
    SECTION("before the save") {
        t.edit_elsewhere(t.name_of_copy(), "merged");
        t.save("last");
    }
    SECTION("while the save is on its way") {
        t.changes("plan", 10, "last");
        t.edit_elsewhere(t.name_of_copy(), "merged");
        t.decide();
    }
    CHECK(t.has_only({"theirs", "merged", "last"}));
}

TEST_CASE("a file that is back at its base leaves no conflict copy") {
    outdated_file t;
    t.save("first");
    t.save("second");
    t.save("base");
    CHECK(t.has_only({"theirs"}));
    t.save("again");
    CHECK(t.has_only({"theirs", "again"}));
}

TEST_CASE("a save that is removed leaves no conflict copy, unless the user may have seen the copy") {
    outdated_file t;
    t.save("first");
    const bool is_on_disk = GENERATE(false, true);
    if (is_on_disk) {
        sync::local_record copy = t.local("plan");
        copy.id = t.log.at(t.name_of_copy()).id;
        copy.where.name = t.name_of_copy();
        copy.disk = sync_test::on_disk(11);
        t.tracker.placed(copy);
    }
    while (t.proposed().empty()) t.vanishes("plan");
    t.decide();
    t.decide();
    CHECK((is_on_disk ? t.has_only({"theirs", "first"}) : t.has_only({"theirs"})));
}

TEST_CASE("a conflict copy stays if a crash may have lost the record that the file was replaced") {
    outdated_file t;
    t.save("first");
    t.restart();
    SECTION("and the user saves the file") {
        t.save("on top of theirs");
        CHECK(t.has_only({"theirs", "first", "on top of theirs"}));
    }
    SECTION("and the user removes the file") {
        while (t.proposed().empty()) t.vanishes("plan");
        t.decide();
        t.decide();
        CHECK(t.has_only({"theirs", "first"}));
    }
}

TEST_CASE("a removed file that returns as it was makes no conflict copy") {
    outdated_file t;
    while (t.proposed().empty()) t.vanishes("plan");
    t.appears("plan", 11, "base");
    CHECK(t.proposed().size() == 1);
    t.decide();
    SECTION("with its old bytes") {
        t.appears("plan", 11, "base");
        t.decide();
        CHECK(t.has_only({"theirs"}));
        CHECK(t.local("plan").id == t.log.at("plan").id);
    }
    SECTION("after it had other bytes meanwhile") {
        t.appears("plan", 11, "new");
        t.decide();
        CHECK(t.has_only({"theirs", "new"}));
        t.changes("plan", 11, "base");
        t.decide();
        t.decide();
        CHECK(t.has_only({"theirs"}));
    }
}
