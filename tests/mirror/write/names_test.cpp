// File systems that treat two names as the same, such as `a` and `A`.
#include <tests/mirror/disk_fixture.hpp>

using namespace lockstep;
using namespace lockstep::sync;
using namespace sync_test;
using namespace std::chrono_literals;
using status = disk_outcome::status;

namespace {

struct folding_world : disk_world {
    folding_world() {
        disk().fold_case();
        write("Report", "of node 1");
        make_directory("Docs");
        wait(200ms);
        for (const auto& [name, n] : {std::pair("Report", 1), std::pair("Docs", 2)})
            local.put(record_at(name, static_cast<std::uint64_t>(n)));
    }
    disk_action step(disk_action::kind what, const std::string& path, std::uint64_t n, folder::entry_type type) const {
        disk_action action;
        action.what = what;
        action.path = path;
        action.entry = action.record.id = id(n);
        action.record.where = {root_entry, path};
        action.record.type = type;
        action.record.mode = type == folder::entry_type::directory ? 0755 : 0644;
        action.content = type == folder::entry_type::directory ? shared_bytes() : shared_bytes::copy_of("another");
        action.record.hash = sha256(action.content.view());
        action.record.size = action.content.size();
        return action;
    }
    local_tree local;
};

}  // namespace

TEST_CASE("a name that differs only in case from an existing one is not written, and the existing file stays") {
    folding_world w;
    const auto before = w.picture();
    const auto result =
        w.materialise({w.step(disk_action::kind::write, "report", 3, folder::entry_type::file),
                       w.step(disk_action::kind::make_directory, "docs", 4, folder::entry_type::directory)});
    for (const auto& outcome : result.outcomes) {
        CHECK(outcome.what == status::failed);
        CHECK(outcome.error == errc::name_taken);
    }
    CHECK(same_inode(*result.outcomes[0].taken_by, w.status("Report")));
    CHECK(same_inode(*result.outcomes[1].taken_by, w.status("Docs")));
    CHECK(w.picture() == before);
    CHECK(w.staging().empty());
}

TEST_CASE("a scan of another spelling of a name reports the file under its listed name") {
    folding_world w;
    for (const char* name : {"report", "docs"}) {
        const auto seen = w.scan(w.local, {{.path = name, .grace_over = true}});
        CHECK(seen.findings.empty());
        CHECK(seen.rest.size() == 1);
    }
    w.write("REPORT", "edited by another name");
    const auto all = w.scan(w.local, w.scan(w.local, {{.path = "REPORT", .grace_over = true}}).rest);
    REQUIRE(all.findings.size() == 1);
    CHECK(all.findings[0].path == "Report");
    CHECK(all.findings[0].what == finding::kind::changed);
}

TEST_CASE("a file that replaces another under a different spelling is reported under one name") {
    folding_world w;
    w.write("new", "saved");
    SECTION("renamed over the old file: the old spelling stays") {
        w.rename("new", "report");
        const auto seen = w.scan(w.local, {{.path = "report", .grace_over = true}});
        REQUIRE(seen.findings.size() == 1);
        CHECK(seen.findings[0].path == "Report");
        CHECK(seen.findings[0].what == finding::kind::changed);
    }
    SECTION("renamed after the old file was removed: the new spelling is used") {
        w.remove("Report");
        w.rename("new", "report");
        const auto seen = w.scan(w.local, {{.path = "Report", .grace_over = true}});
        REQUIRE(seen.findings.size() == 2);
        CHECK(seen.findings[0].path == "report");
        CHECK(seen.findings[0].what == finding::kind::appeared);
        CHECK(seen.findings[1].path == "Report");
        CHECK(seen.findings[1].what == finding::kind::vanished);
    }
}

TEST_CASE("a scan reports a file under the directory name that is listed") {
    folding_world w;
    w.write("Docs/new", "inside");
    for (const scan_target& target : {scan_target{.path = "docs/new", .grace_over = true},
                                      scan_target{.path = "docs", .inside = true, .grace_over = true}}) {
        const auto seen = w.scan(w.local, {target});
        REQUIRE(seen.findings.size() == 1);
        CHECK(seen.findings[0].path == "Docs/new");
    }
}

TEST_CASE("a scan tells that it has listed the directory in place of a missing name") {
    folding_world w;
    w.rename("Report", "Docs/Report");
    CHECK(w.scan(w.local, {{.path = "Report", .grace_over = true}}).widened == std::vector<std::string>{"Report"});
    CHECK(w.scan(w.local, {{.path = "Docs", .grace_over = true}}).widened.empty());
}

TEST_CASE("a recorded file is gone if it replaced a file with another spelling of its name") {
    folding_world w;
    w.write("new", "moved");
    local_record moved = w.record_at("new", 3);
    moved.where.name = "report";
    w.local.put(moved);
    w.rename("new", "report");
    REQUIRE(w.picture().contains("Report"));
    const auto seen = w.scan(w.local, {{.path = "report", .grace_over = true}});
    const auto gone = std::ranges::find(seen.findings, finding::kind::vanished, &finding::what);
    REQUIRE(gone != seen.findings.end());
    CHECK(gone->path == "report");
    CHECK(gone->entry == id(3));
}

TEST_CASE("after a restart, a file that replaced another spelling of its new name is not recorded there") {
    folding_world w;
    w.write("draft", "moved");
    journal_state state;
    state.synced = w.local;
    state.synced.put(w.record_at("draft", 3));
    w.rename("draft", "report");
    folder::tree committed;
    folder::entry e;
    e.id = id(3);
    e.where = {root_entry, "report"};
    e.hash = sha256(as_bytes("moved"));
    e.size = 5;
    e.content_version = log_index(3);
    e.placement_version = log_index(4);
    committed.put(e);
    state.lacks_move_intents = true;
    const auto recovered = run_recovery(w.fs(), w.root(), std::move(state), {committed});
    CHECK(recovered.state.synced.path_of(id(3)) == "draft");
}

TEST_CASE("a rename that changes only the case is replicated") {
    folding_world w;
    SECTION("the scanner finds it") {
        for (const auto& [from, to] : {std::pair("Report", "report"), std::pair("Docs", "docs")}) {
            w.rename(from, "between");
            w.rename("between", to);
        }
        std::map<std::string, finding::kind> found;
        for (const auto& f : w.scan_all(w.local)) found[f.path] = f.what;
        CHECK(found["report"] == finding::kind::moved);
        CHECK(found["docs"] == finding::kind::moved);
    }
    SECTION("the materialiser carries it out") {
        const bool is_closed = GENERATE(false, true);
        if (is_closed) {
            w.set_mode("Docs", 0500);
            w.local.put(w.record_at("Docs", 2));
            w.disk().enforce_modes(true);
        }
        std::vector<disk_action> steps;
        for (const auto& [from, to] : {std::pair("Report", "report"), std::pair("Docs", "docs")}) {
            disk_action move;
            move.what = disk_action::kind::move;
            move.path = from;
            move.to_path = to;
            move.expected = move.record = *w.local.find(*w.local.resolve(from));
            move.entry = move.record.id;
            move.record.where.name = to;
            steps.push_back(std::move(move));
        }
        for (const auto& outcome : w.materialise(steps).outcomes) CHECK(outcome.what == status::done);
        const auto now = w.picture();
        CHECK(now.contains("report"));
        CHECK(now.contains("docs"));
        CHECK(now.size() == 2);
    }
}
