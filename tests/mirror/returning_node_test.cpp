// A node loses the records of its last work, and the cluster moves on. Its return must change nothing.
#include <tests/mirror/mirror_world.hpp>

#include <tests/catch.hpp>

#include <chrono>
#include <functional>
#include <thread>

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
job writes(const char* name) {
    return [=](const native::path& root) { std::ofstream(root / name) << "new text"; };
}
job loses_bytes(const char* name) {
    return [=](const native::path& root) {
        const auto mtime = native::last_write_time(root / name);
        native::resize_file(root / name, 0);
        native::last_write_time(root / name, mtime);
    };
}

struct story {
    const char* name;
    job first;
    job undone;     ///< what a power failure may do to `first` on its author's disk
    job meanwhile;  ///< on another node
};

std::vector<story> stories() {
    return {
        {"a move and back", moves({{"a", "c"}}), moves({{"c", "a"}}), moves({{"c", "a"}})},
        {"two moves", moves({{"a", "c"}}), moves({{"c", "a"}}), moves({{"c", "d/c"}})},
        {"a move and a removal", moves({{"a", "c"}}), moves({{"c", "a"}}), removes("c")},
        {"a directory's moves", moves({{"d", "e"}}), moves({{"e", "d"}}), moves({{"e", "f"}})},
        {"two modes", sets_mode("a", 0666), sets_mode("a", 0640), sets_mode("a", 0600)},
        {"a directory's modes", sets_mode("d", 0777), sets_mode("d", 0750), sets_mode("d", 0700)},
        {"a finished job", writes("job"), removes("job"), moves({{"job", "done"}})},
        {"a job in a removed directory", writes("d/job"), loses_bytes("d/job"), removes("d")},
        {"a write and a move", writes("a"), loses_bytes("a"), moves({{"a", "c"}})},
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
    void boot() {
        constexpr std::chrono::milliseconds beyond_a_tick(20);  // of the files' clock
        std::this_thread::sleep_for(beyond_a_tick);
        (*this)[2].boot = {disk().clock_ns(), disk().clock_ns()};
        std::this_thread::sleep_for(beyond_a_tick);
    }
    /// A power failure leaves an earlier ctime than the proposal's. The calls that imitate it cannot.
    void date_proposals_at_boot() {
        for (byte_buffer& bytes : (*this)[2].journal->records) {
            auto record = sync::decode_record(bytes).value();
            auto* const edit = std::get_if<sync::proposed_edit>(&record);
            if (!edit || !edit->record) continue;
            edit->record->disk.ctime_ns = disk().clock_ns();
            bytes = sync::encode_record(record);
        }
    }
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

TEST_CASE("an author that has only its proposals proposes nothing again, whatever a power failure has undone") {
    const bool is_undone = GENERATE(false, true);
    for (const story& s : stories()) {
        CAPTURE(s.name, is_undone);
        two_nodes w;
        w.edit(2, s.first);
        w[2].sync.reset();
        if (is_undone) s.undone(w.path(2, ""));
        w.boot();
        if (is_undone) w.date_proposals_at_boot();
        w.expect_harmless_return(s.meanwhile);
    }
}

TEST_CASE("a file that was moved over another and then removed stays removed after a power failure") {
    two_nodes w;
    moves({{"a", "d/a"}})(w.path(2, ""));
    const std::size_t commands = w.log().size();
    w.look(2);
    REQUIRE(w.log().size() == commands + 1);  // the write of d/a; the removal of a waits for its grace period
    w[2].sync.reset();
    removes("d/a")(w.path(2, ""));
    w.boot();
    w.restart(2);
    w.settle();
    CHECK_FALSE(native::exists(w.path(1, "d/a")));
}

TEST_CASE("a user who goes back to the recorded state after the boot loses neither bytes nor a narrow mode") {
    two_nodes w;
    w.edit(2, writes("a"));
    w.edit(2, sets_mode("d", 0777));
    w[2].sync.reset();
    w.boot();
    w.write(2, "a", "a");
    sets_mode("d", 0750)(w.path(2, ""));
    w.restart(2);
    w.settle();
    CHECK(w.picture(1).find("a.conflict-n2-") != std::string::npos);
    CHECK(native::status(w.path(1, "d")).permissions() == static_cast<native::perms>(0750));
}
