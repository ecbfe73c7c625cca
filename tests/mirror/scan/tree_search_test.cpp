// The search of the whole tree for entries that have left their paths.
#include <lockstep/folder/mirror/scan/tree_search.hpp>

#include <tests/mirror/disk_fixture.hpp>

using namespace sync_test;

namespace {

using places = std::map<entry_id, std::string>;

const entry_id project = id(1), plan = id(2), note = id(4);

struct searched_world : disk_world {
    searched_world() {
        make_directory("project");
        make_directory("archive");
        write("project/plan", "text");
        write("note", "text");
        for (const auto& record : {record_at("project", 1), record_at("project/plan", 2, project),
                                   record_at("archive", 3), record_at("note", 4)})
            local.put(record);
        wait(std::chrono::seconds(1));
    }
    sync::tree_search<files> search_for(entry_id sought) { return {fs(), root(), local, {}, {sought}}; }

    static places finish(sync::tree_search<files> search, std::size_t names_at_once = 1000) {
        while (!search.is_done()) REQUIRE(search.step(names_at_once));
        places found;
        for (const sync::moved_inode& moved : search.take_moved()) found[moved.entry] = moved.path;
        return found;
    }
    places find(entry_id sought) { return finish(search_for(sought)); }

    sync::local_tree local;
};

}  // namespace

TEST_CASE("a search finds a moved directory below new ones, in steps of any size") {
    searched_world w;
    w.make_directory("archive/2026");
    w.rename("project", "archive/2026/done");
    w.rename("note", "archive/note");  // nobody seeks it
    CHECK(w.finish(w.search_for(project), GENERATE(1u, 1000u)) == places{{project, "archive/2026/done"}});
}

TEST_CASE("a search tells a directory from a new one with its name") {
    searched_world w;
    w.rename("project", "draft");
    w.make_directory("project");
    w.rename("draft", "project/2026");
    CHECK(w.find(project) == places{{project, "project/2026"}});
}

TEST_CASE("a search finds the files that have left a removed directory") {
    searched_world w;
    w.rename("project/plan", "note");
    w.remove("project");
    CHECK(w.find(project) == places{{plan, "note"}});
}

TEST_CASE("a search finds nothing of an entry that is gone") {
    searched_world w;
    SECTION("although a new file may have its inode number") {
        w.remove("note");
        w.write("archive/note", "text");
    }
    SECTION("into the control directory") { w.rename("note", ".lockstep/staging/note"); }
    CHECK(w.find(note).empty());
}

TEST_CASE("a step of a search that lacks descriptors can be repeated") {
    searched_world w;
    w.rename("note", "archive/note");
    for (std::uint64_t call = 1;; ++call) {
        CAPTURE(call);
        auto search = w.search_for(note);
        w.box().fail_at_call(call, errc::too_many_open_files, &sim::is_any);
        const result<> first = search.step(1000);
        CHECK(w.finish(std::move(search)) == places{{note, "archive/note"}});
        if (first) break;
        CHECK(first.error() == errc::too_many_open_files);
    }
}
