// The pace of files that are saved all the time: alone, and on mirrors with real directories and virtual time.
#include <tests/catch.hpp>
#include <tests/mirror/mirror_world.hpp>

namespace {

using namespace lockstep;
using namespace std::chrono_literals;
using sync::save_pace;
namespace native = std::filesystem;

const time_point start = time_point{} + 1h;

/// Saves a file every 10 ms, and returns how many of the saves may be sent.
unsigned sent_of(save_pace& pace, unsigned saves, std::uint64_t bytes) {
    unsigned sent = 0;
    sync::finding found;
    found.path = "f";
    const sync::local_record known;
    for (unsigned i = 0; i < saves; ++i) {
        const time_point now = start + i * 10ms;
        ++found.disk.ctime_ns;
        pace.scanned(found.path);
        if (pace.due(found, known, now) > now) continue;
        pace.sent(found.path, bytes, /*is_new=*/false, now);
        ++sent;
    }
    return sent;
}

/// Two mirrors. The first has saved `f` so often that the last save waits.
struct busy_world : sync_test::world {
    explicit busy_world(std::size_t bytes, bool by_rename = false) : world(2), text(bytes, 'x'), renames(by_rename) {
        write(1, "f", text);
        settle();
        for (unsigned i = 0; i < 2 * save_pace::quick_saves; ++i) save();
        REQUIRE(read(2, "f") != text);
        REQUIRE((*this)[1].sync->paces_saves());
    }
    void save() {
        const std::string temporary = "temporary" + std::to_string(text.size());
        text += 'y';
        write(1, renames ? temporary : "f", text);
        if (renames) {
            changed(1, temporary);
            native::rename(path(1, temporary), path(1, "f"));
            changed(1, temporary);
        }
        changed(1, "f");
        pass(10ms);
    }
    void changed(std::size_t node, const std::string& name) {
        (*this)[node].sync->hinted({hint{hint::kind::name, name}});
        runtime().run_until_idle();
    }
    void pass(duration time) {
        runtime().advance(time);
        for (int round = 0; round < 3; ++round)
            for (std::size_t node : {1u, 2u}) deliver(node);
    }

    std::string text;
    bool renames;
};

}  // namespace

TEST_CASE("after its quick saves, a file is sent once a second, or as its size allows") {
    save_pace pace({1s, 1 << 20, 30ms});
    SECTION("tiny") { CHECK(sent_of(pace, 2000, save_pace::tiny_bytes) == 2000); }
    SECTION("tiny, without end") { CHECK(sent_of(pace, 10'000, 1) == save_pace::quick_tiny_saves + 99); }
    SECTION("small") { CHECK(sent_of(pace, 2000, save_pace::tiny_bytes + 1) == save_pace::quick_saves + 19); }
    SECTION("large") { CHECK(sent_of(pace, 2000, 4 << 20) == save_pace::quick_saves + 4); }
}

TEST_CASE("the pace remembers a limited number of files, and forgets those that rest") {
    save_pace pace({1s, 1 << 20, 30ms});
    for (std::size_t i = 0; i <= save_pace::files_max; ++i) pace.sent(std::to_string(i), 1, /*is_new=*/false, start);
    CHECK(pace.size() == save_pace::files_max);
    pace.sent("new", 1, /*is_new=*/true, start + 1s);
    CHECK(pace.size() == 0);
}

TEST_CASE("a file that is saved all the time causes few commands, and its last save arrives") {
    const std::size_t bytes = GENERATE(10'000u, 100'000u);
    busy_world w(bytes, /*by_rename=*/GENERATE(false, true));
    for (int i = 0; i < 50; ++i) w.save();
    const std::size_t before = w.log().size();
    for (int i = 0; i < 200; ++i) w.save();
    const auto sent = std::count_if(w.log().begin() + static_cast<std::ptrdiff_t>(before), w.log().end(),
                                    [](const folder::command& command) { return !command.content.empty(); });
    CHECK(sent >= 1);
    CHECK(sent <= 3);
    w.pass(save_pace::last_save_after);
    CHECK(w.read(2, "f") == w.text);
}

TEST_CASE("a barrier sends a waiting save at once") {
    busy_world w(GENERATE(10'000u, 100'000u));
    bool flushed = false;
    w[1].sync->flush([&] { flushed = true; });
    w.pass({});
    CHECK(flushed);
    CHECK(w.read(2, "f") == w.text);
}

TEST_CASE("another node's edit makes a waiting save a conflict copy at once") {
    busy_world w(GENERATE(10'000u, 100'000u));
    w.write(2, "f", "other");
    w.changed(2, "f");
    w.pass({});
    std::multiset<std::string> contents;
    for (const auto& item : native::directory_iterator(w[2].root))
        if (item.is_regular_file()) contents.insert(w.read(2, item.path().filename().string()));
    CHECK(contents == std::multiset<std::string>{"other", w.text});
}

TEST_CASE("a waiting save is proposed before the removal of a file with its content") {
    busy_world w(10'000);
    w.text += "copied";
    w.write(1, "source", w.text);
    w.changed(1, "source");
    w.pass({});
    w.write(1, "f", w.text);
    w.changed(1, "f");
    REQUIRE(w.log().back().path == "source");
    native::remove(w.path(1, "source"));
    w.changed(1, "source");
    CHECK(w.log().back().path == "f");
}
