// A node loses the records of its last work, and the cluster moves on. Its return must change nothing.
#include <tests/mirror/mirror_world.hpp>

#include <tests/catch.hpp>

#include <functional>

using namespace sync_test;
using namespace lockstep;

namespace {

using job = std::function<void(const native::path&)>;

job moves(std::vector<std::pair<std::string, std::string>> pairs) {
    return [pairs = std::move(pairs)](const native::path& root) {
        for (const auto& [from, to] : pairs) native::rename(root / from, root / to);
    };
}
job sets_mode(const char* name, int mode) {
    return [=](const native::path& root) { native::permissions(root / name, static_cast<native::perms>(mode)); };
}
job removes(const char* name) {
    return [=](const native::path& root) { native::remove_all(root / name); };
}
job writes(const char* name, const char* text = "new text") {
    return [=](const native::path& root) { std::ofstream(root / name) << text; };
}

struct story {
    const char* name;
    job first;
    job meanwhile;  ///< on another node
};

std::vector<story> stories() {
    return {
        {"a move and back", moves({{"a", "c"}}), moves({{"c", "a"}})},
        {"two moves", moves({{"a", "c"}}), moves({{"c", "d/c"}})},
        {"a move and a removal", moves({{"a", "c"}}), removes("c")},
        {"a directory's moves", moves({{"d", "e"}}), moves({{"e", "f"}})},
        {"two modes", sets_mode("a", 0666), sets_mode("a", 0600)},
        {"a directory's modes", sets_mode("d", 0710), sets_mode("d", 0700)},
        {"a finished job", writes("job"), moves({{"job", "done"}})},
        {"a job in a removed directory", writes("d/job"), removes("d")},
        {"a write and a move", writes("a"), moves({{"a", "c"}})},
    };
}

struct two_nodes : world {
    two_nodes() : world(2) {
        for (const char* name : {"a", "d/a"}) write(1, name, name);
        sets_mode("a", 0640)(path(1, ""));
        sets_mode("d", 0750)(path(1, ""));
        settle();
    }
    void edit(std::size_t node, const job& what) {
        what(path(node, ""));
        for (int looks = 0; looks < 8; ++looks) look(node);
    }
    /// Ends the run of node 2 by a power failure, which loses nothing by itself.
    void cut_power(bool has_durable_proposals = true) {
        (*this)[2].sync.reset();
        (*this)[2].was_cut = true;
        (*this)[2].has_durable_proposals = has_durable_proposals;
    }
    /// Node 2 commits an edit with version 0.5, loses it as `undone` does, and returns with this version.
    void upgrade_after_power_failure(const job& committed, const job& undone) {
        edit(2, committed);
        cut_power(/*has_durable_proposals=*/false);
        undone(path(2, ""));
        restart(2);
        settle();
        CHECK(same());
    }
    std::vector<std::string> conflict_copies() {
        std::vector<std::string> texts;
        for (const auto& file : native::directory_iterator(path(1, "")))
            if (const std::string name = file.path().filename().string(); name.find(".conflict-") != name.npos)
                texts.push_back(read(1, name));
        return texts;
    }
    int mode_of(const char* name) { return static_cast<int>(native::status(path(1, name)).permissions()); }
    void expect_harmless_return(const job& meanwhile) {
        deliver(1);
        edit(1, meanwhile);
        deliver(1);
        const std::string wanted = picture(1);
        const std::size_t commands = log().size();
        restart(2);
        settle();
        CHECK(picture(2) == wanted);
        CHECK(log().size() == commands + 1);  // opens the session
    }
};

}  // namespace

TEST_CASE("a receiver that has only the intents of its last batch proposes nothing") {
    for (const story& s : stories()) {
        INFO(s.name);
        two_nodes w;
        w.edit(1, s.first);
        w.deliver(2);
        w[2].sync.reset();
        auto& records = w[2].journal->records;
        while (!std::holds_alternative<sync::intent_record>(sync::decode_record(records.back()).value()))
            records.pop_back();
        w.expect_harmless_return(s.meanwhile);
    }
}

TEST_CASE("an author that has only its proposals proposes nothing again, after a kill or a power failure") {
    const bool was_cut = GENERATE(false, true);
    for (const story& s : stories()) {
        CAPTURE(s.name, was_cut);
        two_nodes w;
        w.edit(2, s.first);
        w[2].sync.reset();
        w[2].was_cut = was_cut;
        w.expect_harmless_return(s.meanwhile);
    }
}

TEST_CASE("a file that was moved over another and then removed stays removed after a power failure") {
    two_nodes w;
    moves({{"a", "d/a"}})(w.path(2, ""));
    const std::size_t commands = w.log().size();
    w.look(2);
    REQUIRE(w.log().size() == commands + 1);  // the write of d/a; the removal of a waits for its grace period
    w.cut_power();
    removes("d/a")(w.path(2, ""));
    w.restart(2);
    w.settle();
    CHECK_FALSE(native::exists(w.path(1, "d/a")));
}

TEST_CASE("going back to the recorded state after a boot is an edit") {
    two_nodes w;
    w.edit(2, writes("a"));
    w.edit(2, sets_mode("d", 0777));
    w.cut_power();
    w.write(2, "a", "a");
    sets_mode("d", 0750)(w.path(2, ""));
    w.restart(2);
    w.settle();
    CHECK(w.read(1, "a") == "a");
    CHECK(w.conflict_copies().empty());
    CHECK(w.mode_of("d") == 0750);
}

TEST_CASE("a committed file that version 0.5 has lost in a power failure is written again") {
    two_nodes w;
    w.upgrade_after_power_failure(writes("job"), removes("job"));
    CHECK(w.read(2, "job") == "new text");
    CHECK(w.conflict_copies().empty());
}

TEST_CASE("other bytes than version 0.5 has committed before a power failure become a conflict copy") {
    const char* const name = GENERATE("a", "new");
    const char* const left = GENERATE("", "new", "other text");
    CAPTURE(name, left);
    two_nodes w;
    w.upgrade_after_power_failure(writes(name), writes(name, left));
    CHECK(w.read(1, name) == "new text");
    CHECK(w.conflict_copies() == std::vector<std::string>{left});
}

TEST_CASE("a mode that version 0.5 has lost in a power failure is set again") {
    const char* const name = GENERATE("a", "d");
    CAPTURE(name);
    two_nodes w;
    w.upgrade_after_power_failure(sets_mode(name, 0700), sets_mode(name, w.mode_of(name)));
    CHECK(w.mode_of(name) == 0700);
    CHECK(w.log().back().what == folder::operation::open_session);
}

TEST_CASE("a move that version 0.5 has lost in a power failure is made again") {
    const char* const name = GENERATE("a", "d");
    CAPTURE(name);
    two_nodes w;
    w.upgrade_after_power_failure(moves({{name, "moved"}}), moves({{"moved", name}}));
    CHECK(native::exists(w.path(1, "moved")));
    CHECK_FALSE(native::exists(w.path(1, name)));
}
