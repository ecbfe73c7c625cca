// A process ends before an edit has its synced record, and the user edits the same entry again before the restart.
// Successive edits on one node must never conflict with each other.
#include <tests/mirror/mirror_world.hpp>

#include <tests/catch.hpp>

#include <functional>

using namespace sync_test;
using namespace lockstep;

namespace {

/// Whether the last edit of a run was decided before the run ended.
enum class end : std::uint8_t { undecided, decided };

struct trial {
    const char* name;
    std::function<void(const native::path&)> before;  ///< replicated to all nodes
    std::function<void(const native::path&)> first;   ///< proposed, and maybe decided
    std::function<void(const native::path&)> second;  ///< while the node is down
};

void save(const native::path& path, const std::string& text) { std::ofstream(path, std::ios::binary) << text; }
void save_by_rename(const native::path& path, const std::string& text) {
    save(path.string() + ".tmp", text);
    native::rename(path.string() + ".tmp", path);
}
void set_mode(const native::path& path, int mode) { native::permissions(path, static_cast<native::perms>(mode)); }

std::vector<trial> trials() {
    const auto nothing = [](const native::path&) {};
    const auto file = [](const native::path& root) { save(root / "f", "old"); };
    const auto directory = [](const native::path& root) {
        native::create_directory(root / "d");
        save(root / "d" / "f", "inside");
    };
    return {
        {"saved twice", file, [](const auto& root) { save(root / "f", "first"); },
         [](const auto& root) { save(root / "f", "newest"); }},
        {"saved by rename", file, [](const auto& root) { save_by_rename(root / "f", "first"); },
         [](const auto& root) { save_by_rename(root / "f", "newest"); }},
        {"the older text restored", file, [](const auto& root) { save(root / "f", "first"); },
         [](const auto& root) { save(root / "f", "old"); }},
        {"created, then saved", nothing, [](const auto& root) { save(root / "f", "first"); },
         [](const auto& root) { save(root / "f", "newest"); }},
        {"created, then removed", nothing, [](const auto& root) { save(root / "f", "first"); },
         [](const auto& root) { native::remove(root / "f"); }},
        {"created, then renamed", nothing, [](const auto& root) { save(root / "f", "first"); },
         [](const auto& root) { native::rename(root / "f", root / "g"); }},
        {"renamed twice", file, [](const auto& root) { native::rename(root / "f", root / "g"); },
         [](const auto& root) { native::rename(root / "g", root / "h"); }},
        {"renamed, then saved", file, [](const auto& root) { native::rename(root / "f", root / "g"); },
         [](const auto& root) { save(root / "g", "newest"); }},
        {"renamed back", file, [](const auto& root) { native::rename(root / "f", root / "g"); },
         [](const auto& root) { native::rename(root / "g", root / "f"); }},
        {"a directory renamed twice", directory, [](const auto& root) { native::rename(root / "d", root / "e"); },
         [](const auto& root) { native::rename(root / "e", root / "g"); }},
        {"a directory renamed, then a file in it saved", directory,
         [](const auto& root) { native::rename(root / "d", root / "e"); },
         [](const auto& root) { save(root / "e" / "f", "newest"); }},
        {"a directory made, then renamed and filled", nothing, directory,
         [](const auto& root) {
             native::rename(root / "d", root / "e");
             save(root / "e" / "f", "newest");
             save(root / "e" / "g", "more");
         }},
        {"removed and made again", file, [](const auto& root) { native::remove(root / "f"); },
         [](const auto& root) { save(root / "f", "newest"); }},
        {"a file replaced by a directory", file,
         [](const auto& root) {
             native::remove(root / "f");
             native::create_directory(root / "f");
         },
         [](const auto& root) { save(root / "f" / "g", "newest"); }},
        {"chmod and back", file, [](const auto& root) { set_mode(root / "f", 0600); },
         [](const auto& root) { set_mode(root / "f", 0644); }},
        {"a directory's chmod and back", directory, [](const auto& root) { set_mode(root / "d", 0700); },
         [](const auto& root) { set_mode(root / "d", 0755); }},
        {"large, saved twice", file, [](const auto& root) { save(root / "f", std::string(300'000, 'a')); },
         [](const auto& root) { save(root / "f", std::string(300'001, 'b')); }},
        {"two files that change places, then one is saved",
         [](const auto& root) {
             save(root / "f", "one");
             save(root / "g", "two");
         },
         [](const auto& root) {
             native::rename(root / "f", root / "t");
             native::rename(root / "g", root / "f");
             native::rename(root / "t", root / "g");
         },
         [](const auto& root) { save(root / "g", "newest"); }},
    };
}

}  // namespace

TEST_CASE("a second edit made while the node is down follows the first one") {
    for (const trial& t : trials())
        for (const end how : {end::undecided, end::decided})
            for (const int restarts : {1, 2}) {
                INFO(t.name << (how == end::decided ? ", decided" : ", undecided") << ", restarts: " << restarts);
                world w(2);
                const native::path root = w.path(1, "");
                t.before(root);
                w.settle();
                t.first(root);
                for (int looks = 0; looks < 8; ++looks) w.look(1);  // decides nothing
                if (how == end::undecided)
                    std::erase_if(w.log(), [&, n = std::size_t{0}](const folder::command&) mutable {
                        return n++ >= w[1].applied;
                    });
                w[1].sync.reset();
                t.second(root);
                const std::string wanted = w.picture(1);
                for (int i = 0; i < restarts; ++i) w.restart(1);
                w.settle();
                CHECK(w.picture(1) == wanted);
                CHECK(w.same());
            }
}

TEST_CASE("a node that lost its records does not propose files that equal the committed ones") {
    world w(2);
    save(w.path(1, "f"), "old");
    native::create_directory(w.path(1, "d"));
    save(w.path(1, "d/large"), std::string(300'000, 'a'));
    w.settle();
    REQUIRE(w.same());
    w[2].journal->records.clear();
    save(w.path(1, "f"), "newest");
    const std::size_t before = w.log().size();
    w.restart(2);
    w.settle();
    CHECK(w.same());
    CHECK(w.read(2, "f") == "newest");
    CHECK(w.picture(1).find(".conflict-") == std::string::npos);
    for (std::size_t at = before; at < w.log().size(); ++at)
        CHECK((w.log()[at].session.node == node_id(1) || w.log()[at].what == folder::operation::open_session));
}

TEST_CASE("a node that lost only some of its records creates no conflict copies") {
    world w(2);
    save(w.path(1, "f"), "old");
    save(w.path(1, "g"), "another");
    w.settle();
    REQUIRE(w.same());
    SECTION("its recorded proposals survived") {
        w[2].journal->records.clear();
        save(w.path(2, "g"), "edited");
        w.look(2);
        REQUIRE_FALSE(w[2].journal->records.empty());
    }
    SECTION("it stopped while it was rebuilding its records") {
        const auto& local = w[2].sync->tracker().local();
        w[2].journal->records = {lockstep::sync::encode_record(*local.find(*local.resolve("g")))};
    }
    save(w.path(1, "f"), "newest");
    w.restart(2);
    w.settle();
    CHECK(w.same());
    CHECK(w.read(2, "f") == "newest");
    CHECK(w.picture(1).find(".conflict-") == std::string::npos);
}
