// Which edits are late, and how they stay private.
#include <lockstep/folder/tree/late_edits.hpp>

#include <tests/catch.hpp>
#include <tests/folder/origin.hpp>

using namespace lockstep;
using namespace lockstep::folder;

namespace {

/// Both nodes have seen `private/case/report` and `team/plan`. Then `absent` sees nothing more.
struct crossing {
    crossing() {
        log.add(present.open());
        log.add(absent.open());
        for (const char* path : {"private", "private/case", "team", "public"})
            log.add(present.create(log.committed, path, entry_type::directory));
        for (const char* path : {"private/case/report", "team/plan"})
            log.add(present.create(log.committed, path, entry_type::file, "text"));
        chmod("private", 0700);
        chmod("team", 0750);
        seen = log.committed;
    }

    void chmod(const std::string& path, std::uint32_t mode) {
        log.add(present.set_attributes(log.committed, log.at(path), mode, 0));
    }
    void move(const std::string& path, const std::string& to) {
        log.add(present.move(log.committed, log.at(path), to));
    }
    const entry& as_seen(const std::string& path) const { return *seen.find(*seen.resolve(path)); }

    command save(const std::string& path, std::string_view content = "secret") {
        command c = seen.resolve(path) ? absent.write(seen, as_seen(path), content)
                                       : absent.create(seen, path, entry_type::file, content);
        c.mode = 0644;
        c.sets_mode = c.what == operation::create;
        return c;
    }
    /// Commits a command of `absent` as a leader does.
    outcome send(command c) {
        c.parent_modes = folder::detail::modes_above(seen, c.where.parent, c.path);
        tree after = log.committed;
        const outcome tried = apply(after, log.last + 1, c);
        if (folder::detail::is_in_closed_place(c)) folder::detail::keep_private(c, tried, log.committed, after);
        return log.add(c);
    }
    std::uint32_t mode_after(const command& c) { return log.committed.find(send(c).entry)->mode; }

    test::history log;
    tree seen;
    test::origin present{1}, absent{2};
};

}  // namespace

TEST_CASE("a save stays private if another node has opened its place") {
    crossing t;
    SECTION("by moving the file") { t.move("private/case/report", "public/report"); }
    SECTION("by moving its directory") { t.move("private/case", "public/case"); }
    SECTION("by a wider mode") { t.chmod("private", 0755); }
    SECTION("for a group") { t.move("private/case", "team/case"); }
    SECTION("after a redaction") {
        t.log.add(t.present.write(t.log.committed, t.log.at("private/case/report"), "redacted"));
        t.move("private/case/report", "public/report");
    }
    SECTION("after a removal") {
        t.log.add(t.present.remove(t.log.committed, t.log.at("private/case/report")));
        t.chmod("private", 0755);
    }
    CHECK(t.mode_after(t.save("private/case/report")) == 0600);
}

TEST_CASE("a new file stays within its group if another node has opened the group's directory") {
    crossing t;
    t.chmod("team", 0755);
    CHECK(t.mode_after(t.save("team/salaries")) == 0640);
}

TEST_CASE("a save keeps its mode if it publishes nothing") {
    crossing t;
    std::string_view content = "secret";
    SECTION("since nothing has changed") {}
    SECTION("since the file is still in the closed directory") { t.move("private/case/report", "private/report"); }
    SECTION("since another directory above it is closed") {
        t.chmod("private/case", 0700);
        t.chmod("private", 0755);
    }
    SECTION("since its directories return with their modes") {
        for (const char* path : {"private/case/report", "private/case", "private"})
            t.log.add(t.present.remove(t.log.committed, t.log.at(path)));
    }
    SECTION("since it has the published content") {
        t.chmod("private", 0755);
        content = "text";
    }
    CHECK(t.mode_after(t.save("private/case/report", content)) == 0644);
}

TEST_CASE("a move between closed directories is refused if another node has opened the second") {
    const bool is_opened = GENERATE(false, true);
    crossing t;
    if (is_opened) t.chmod("team", 0755);
    const outcome moved = t.send(t.absent.move(t.seen, t.as_seen("private/case"), "team/case"));
    CHECK(moved.kind == (is_opened ? outcome_kind::refused : outcome_kind::applied));
}
