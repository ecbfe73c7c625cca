// Entries that are missing without evidence of a removal. The node proposes and writes nothing at their paths until
// they are found again, or an operator decides.
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>

#include <tests/catch.hpp>
#include <tests/folder/origin.hpp>

using namespace lockstep;
using folder::operation;
using sync::hold;

namespace {

/// A tracker with the decided files media/photo and media/film. A single log stands in for the cluster.
struct held_world {
    held_world() {
        folder::command open;
        open.session = mine;
        log.add(open);
        tracker.start(mine, {});
        finds(sync::finding::kind::appeared, "media", file_type::directory, 10);
        finds(sync::finding::kind::appeared, "media/photo", file_type::regular, 11);
        finds(sync::finding::kind::appeared, "media/film", file_type::regular, 12);
        decide();
    }
    void finds(sync::finding::kind what, const std::string& path, file_type type, std::uint64_t inode,
               hold missing = hold::none) {
        sync::finding found;
        found.what = what;
        found.path = path;
        found.disk = {type, 0644, 4, 1, inode, 1, 1000, 1000, 1};
        if (type == file_type::regular) {
            found.content = shared_bytes::copy_of("text");
            found.hash = sha256(found.content.view());
            found.size = 4;
        }
        if (const auto known = tracker.local().resolve(path)) found.entry = *known;
        found.grace_over = found.still = true;
        found.missing = missing;
        tracker.find(found, 1);
        tracker.check_invariants();
    }
    void misses(const std::string& path, hold why) {
        for (int looks = 0; looks < 3 && tracker.local().resolve(path) && tracker.held().empty(); ++looks)
            finds(sync::finding::kind::vanished, path, file_type::regular, 0, why);
    }
    std::vector<folder::outcome_kind> decide() {
        std::vector<folder::outcome_kind> outcomes;
        for (const auto& command : tracker.take_commands()) {
            const auto outcome = log.add(command);
            outcomes.push_back(outcome.kind);
            tracker.decided(log.last, command, outcome, log.committed);
        }
        return outcomes;
    }
    entry_id at(const std::string& path) const { return log.committed.resolve(path).value(); }

    const session_id mine{node_id(1), 1};
    folder::test::history log;
    sync::edit_tracker tracker;
};

}  // namespace

TEST_CASE("entries on an unmounted disk are held and busy until they are found again") {
    held_world w;
    w.misses("media", hold::disk_absent);
    CHECK(w.tracker.take_commands().empty());
    REQUIRE(w.tracker.held().size() == 1);
    CHECK(w.tracker.held().begin()->second.files == 2);
    CHECK(w.tracker.is_busy(w.at("media")));
    CHECK(w.tracker.local().find(w.at("media"))->held == hold::disk_absent);
    CHECK(w.tracker.take_newly_held().size() == 1);
    w.finds(sync::finding::kind::refreshed, "media", file_type::directory, 10);
    CHECK(w.tracker.held().empty());
    CHECK_FALSE(w.tracker.is_busy(w.at("media")));
    CHECK(w.tracker.take_found_again().size() == 1);
    CHECK(w.tracker.take_commands().empty());
}

TEST_CASE("a file missing without evidence is held only after repeated scans, and stays held after a restart") {
    held_world w;
    w.finds(sync::finding::kind::vanished, "media/photo", file_type::regular, 0, hold::unexplained);
    CHECK(w.tracker.held().empty());
    w.misses("media/photo", hold::unexplained);
    REQUIRE(w.tracker.held().size() == 1);
    CHECK(w.tracker.take_commands().empty());
    sync::edit_tracker next;
    next.start({node_id(1), 2}, w.tracker.local());
    CHECK(next.held().size() == 1);
}

TEST_CASE("a held file whose inode is confirmed at another path is written again, and blocks that path no longer") {
    held_world w;
    w.misses("media/photo", hold::unexplained);
    sync::local_record film = *w.tracker.local().find(w.at("media/film"));
    film.disk = w.tracker.local().find(w.at("media/photo"))->disk;
    w.tracker.placed(film);
    REQUIRE(w.tracker.is_busy(film.id));
    w.tracker.found_as_known("media/film");
    CHECK_FALSE(w.tracker.is_busy(film.id));
    CHECK(w.tracker.held().empty());
    CHECK(w.tracker.take_stale().contains(w.at("media/photo")));
    CHECK(w.tracker.take_commands().empty());
}

TEST_CASE("evidence of a removal from one scan counts even if the next scan has none") {
    held_world w;
    w.finds(sync::finding::kind::vanished, "media/photo", file_type::regular, 0, hold::none);
    w.misses("media/photo", hold::unexplained);
    CHECK(w.tracker.held().empty());
    const auto commands = w.tracker.take_commands();
    REQUIRE(commands.size() == 1);
    CHECK(commands.front().what == operation::remove);
}

TEST_CASE("an accepted removal spares files that another node has edited since") {
    held_world w;
    w.misses("media", hold::disk_absent);
    const entry_id photo = w.at("media/photo"), film = w.at("media/film");
    folder::test::origin other{2};
    w.log.add(other.open());
    w.log.add(other.write(w.log.committed, w.log.at("media/photo"), "newer"));
    CHECK(w.tracker.accept_removals("elsewhere", 1) == 0);
    CHECK(w.tracker.accept_removals("media", 1) == 1);
    w.decide();
    CHECK(w.log.committed.find(photo) != nullptr);
    CHECK(w.log.committed.find(film) == nullptr);
    CHECK(w.tracker.held().empty());
}

TEST_CASE("a held file is written to the disk again when it is restored") {
    held_world w;
    w.misses("media/photo", hold::unexplained);
    (void)w.tracker.take_stale();
    CHECK(w.tracker.restore_removals("") == 1);
    CHECK(w.tracker.take_commands().empty());
    CHECK_FALSE(w.tracker.local().contains(w.at("media/photo")));
    CHECK(w.tracker.take_stale().contains(w.at("media/photo")));
}

TEST_CASE("a file stays held after a restart while its directory is parked") {
    held_world w;
    w.misses("media/photo", hold::unexplained);
    sync::local_tree recorded = w.tracker.local();
    sync::local_record media = *recorded.find(w.at("media"));
    media.parked = true;
    recorded.put(media);
    w.tracker = sync::edit_tracker();
    w.tracker.start({node_id(1), 2}, recorded);
    REQUIRE(w.tracker.held().size() == 1);
    CHECK(w.tracker.held().begin()->second.path == "media/photo");
    media.parked = false;
    w.tracker.placed(media);
    for (int scans = 0; scans < 3; ++scans)
        w.finds(sync::finding::kind::vanished, "media/photo", file_type::regular, 0, hold::unexplained);
    CHECK(w.tracker.held().size() == 1);
    CHECK(w.tracker.take_commands().empty());
}

TEST_CASE("evidence of a removal ends with the local record of its file") {
    held_world w;
    const sync::local_record photo = *w.tracker.local().find(w.at("media/photo"));
    w.finds(sync::finding::kind::vanished, "media/photo", file_type::regular, 0);
    w.tracker.removed(photo.id);
    w.tracker.placed(photo);
    w.misses("media/photo", hold::unexplained);
    CHECK(w.tracker.take_commands().empty());
    CHECK(w.tracker.held().size() == 1);
}

TEST_CASE("a large directory is removed in parts, each after the one before is decided") {
    held_world w;
    const std::size_t part = sync::tracker_options().removals_at_once;
    for (std::size_t n = 0; n < 2 * part; ++n)
        w.finds(sync::finding::kind::appeared, "media/" + std::to_string(n), file_type::regular, 100 + n);
    w.decide();
    for (const std::size_t removals : {part, part, std::size_t{3}}) {
        w.misses("media", hold::none);
        CHECK(w.decide() == std::vector(removals, folder::outcome_kind::applied));
    }
    CHECK_FALSE(w.log.committed.resolve("media"));
}
