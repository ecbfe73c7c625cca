// Damage never replaces the cluster's version of a file, and a reported write that keeps size and mtime is no damage.
#include <tests/catch.hpp>
#include <tests/mirror/mirror_world.hpp>

#include <thread>

namespace {

using namespace sync_test;

/// Two nodes with the file "f", which is small or large. The disk of node 2 decays.
struct decaying_world : world {
    explicit decaying_world(std::size_t bytes) : world(2), good(bytes, 'g'), other(bytes, 'x') {
        write(1, "f", good);
        rest();
    }

    /// Settles, and lets the timestamps become trusted.
    void rest() {
        settle();
        std::this_thread::sleep_for(std::chrono::milliseconds(100));
        settle();
    }
    /// A user's edit that keeps size and mtime, with its event.
    void patch(const std::string& name) {
        overwrite(name);
        (*this)[2].sync->hinted({hint{.what = hint::kind::name, .path = name, .written = true}});
    }
    void overwrite(const std::string& name) {
        const auto mtime = native::last_write_time(path(2, name));
        write(2, name, other);
        native::last_write_time(path(2, name), mtime);
    }
    /// No program can keep a ctime. So the node restarts with the new ctime in the place of the old one.
    void decay(const std::string& name) {
        auto root = disk().open_directory((*this)[2].root.string()).value();
        const file_status before = disk().status_at(root, name).value();
        overwrite(name);
        for (byte_buffer& bytes : (*this)[2].journal->records) {
            auto record = sync::decode_record(bytes).value();
            auto* const file = std::get_if<sync::local_record>(&record);
            if (!file || !sync::same_state(file->disk, before)) continue;
            file->disk = disk().status_at(root, name).value();
            bytes = sync::encode_record(*file);
        }
        restart(2);
        rest();
    }
    void protect(const std::string& name) {
        native::permissions(path(1, name), native::perms::owner_read | native::perms::owner_write);
    }
    void distrust(const std::string& name) {
        (*this)[2].sync->distrust((*this)[2].sync->tracker().local().find_path(name).value());
    }
    /// The number of conflict copies that have the other bytes.
    std::ptrdiff_t copies() {
        return std::ranges::count_if(native::directory_iterator((*this)[1].root), [this](const auto& file) {
            const std::string name = file.path().filename().string();
            return name.find(".conflict-n2-") != name.npos && read(1, name) == other;
        });
    }
    bool is_good(const std::string& name) { return read(1, name) == good && same(); }

    std::string good, other;
};

}  // namespace

TEST_CASE("a damaged file is repaired when another node changes its attributes") {
    decaying_world w(GENERATE(10u, 70'000u));
    w.decay("f");
    std::string name = "f";
    std::fstream held;
    SECTION("the mode") { w.protect("f"); }
    SECTION("the mtime") { native::last_write_time(w.path(1, "f"), native::file_time_type::clock::now()); }
    SECTION("of an open file") {
        held.open(w.path(2, "f"));
        std::this_thread::sleep_for(std::chrono::milliseconds(500));
        w.protect("f");
        w.look(1);
        w.deliver(2);
        held.close();
    }
    SECTION("the name and the mode, while the node is down") {
        name = "g";
        native::rename(w.path(1, "f"), w.path(1, name));
        w.protect(name);
        w.look(1);
        w.deliver(1);
        w.look(1);
        w.restart(2);
    }
    SECTION("the node crashes before its next record") {
        const auto records = w[2].journal->records;
        w.protect("f");
        w.look(1);
        w.runtime().hold(lane::scan);
        w.deliver(2);
        w[2].journal->records = records;
        w.restart(2);
        w.runtime().hold(lane::scan, false);
    }
    w.rest();
    CHECK(w.is_good(name));
    CHECK(w.copies() == 1);
}

TEST_CASE("damage does not spread through another hard link of a file that the node changes") {
    decaying_world w(GENERATE(10u, 70'000u));
    native::create_hard_link(w.path(2, "f"), w.path(2, "link"));
    w.rest();
    w.decay("f");
    SECTION("mode") { w.protect("link"); }
    SECTION("move") { native::rename(w.path(1, "link"), w.path(1, "moved")); }
    SECTION("removal") { native::remove(w.path(1, "link")); }
    SECTION("edit") { w.write(1, "link", "new"); }
    SECTION("repair") { w.distrust("link"); }
    w.rest();
    CHECK(w.is_good("f"));
    CHECK(w.copies() >= 1);
}

TEST_CASE("damage that was found is repaired after a restart") {
    decaying_world w(GENERATE(10u, 70'000u));
    w.decay("f");
    w.runtime().hold(lane::scan);
    w.distrust("f");
    w.runtime().run_until_idle();
    w.restart(2);
    w.runtime().hold(lane::scan, false);
    w.rest();
    CHECK(w.is_good("f"));
    CHECK(w.copies() == 1);
}

TEST_CASE("damage does not bring a removed file back") {
    decaying_world w(GENERATE(10u, 70'000u));
    w.decay("f");
    native::remove(w.path(1, "f"));
    w.look(1);
    w.runtime().hold(lane::scan);
    w.distrust("f");
    w.runtime().run_until_idle();
    w.deliver(2);
    w.runtime().hold(lane::scan, false);
    w.rest();
    CHECK(w.picture(1).empty());
    CHECK(w.same());
}

TEST_CASE("damaged bytes do not take the name of a file whose removal is committed first") {
    decaying_world w(GENERATE(10u, 70'000u));
    w.decay("f");
    native::remove(w.path(1, "f"));
    w.look(1);
    w.distrust("f");
    w.pass_seconds(1);
    REQUIRE(w.log().back().what == folder::operation::write);
    w.rest();
    CHECK_FALSE(native::exists(w.path(1, "f")));
    CHECK(w.copies() == 1);
    CHECK(w.same());
}

TEST_CASE("a damaged file that a user moves while another node removes it returns only as a conflict copy") {
    decaying_world w(GENERATE(10u, 70'000u));
    w.decay("f");
    native::remove(w.path(1, "f"));
    w.look(1);
    native::rename(w.path(2, "f"), w.path(2, "g"));
    w.rest();
    CHECK_FALSE(native::exists(w.path(1, "g")));
    CHECK(w.copies() == 1);
    CHECK(w.same());
}

TEST_CASE("a write counts even if a scan sees it before its event arrives") {
    decaying_world w(GENERATE(10u, 70'000u));
    w.overwrite("f");
    w[2].watch.everything = [&w] { w[2].sync->hinted({hint{.what = hint::kind::name, .path = "f", .written = true}}); };
    w.rest();
    CHECK((w.read(1, "f") == w.other));
    CHECK(w.copies() == 0);
}

TEST_CASE("an edit that keeps size and mtime is no damage, even beside the node's own chmod") {
    decaying_world w(GENERATE(10u, 70'000u));
    const lane waiting = GENERATE(lane::scan, lane::files, lane::reads);
    w.protect("f");
    w.look(1);
    w.runtime().hold(waiting);
    w.deliver(2);
    w.patch("f");
    w.runtime().hold(waiting, false);
    w.rest();
    CHECK((w.read(1, "f") == w.other));
    CHECK(w.copies() == 0);
}

TEST_CASE("a barrier waits for the edit of a renamed file that keeps size and mtime") {
    decaying_world w(70'000);
    w.runtime().hold(lane::scan);
    w.patch("f");
    native::rename(w.path(2, "f"), w.path(2, "g"));
    w.runtime().hold(lane::scan, false);
    w.runtime().hold(lane::reads);
    bool has_passed = false;
    w[2].sync->flush([&] { has_passed = true; });
    w.pass_seconds(1);
    w.deliver(2);
    w.pass_seconds(1);
    REQUIRE(w.log().back().what == folder::operation::move);
    CHECK_FALSE(has_passed);
    w.runtime().hold(lane::reads, false);
    w.rest();
    CHECK(has_passed);
    CHECK((w.read(1, "g") == w.other));
}

TEST_CASE("a disk with a torn file is not whole before the conflict copy is committed") {
    decaying_world w(70'000);
    w.write(2, "f", w.other);
    w[2].was_cut = true;
    w.leaderless(true);
    w.restart(2);
    w.pass_seconds(1);
    CHECK_FALSE(w[2].sync->whole_at());  // the file is being read
    w.leaderless(false);
    w.pass_seconds(1);
    REQUIRE(w[2].sync->tracker().proposals().size() == 1);
    CHECK_FALSE(w[2].sync->whole_at());
    w.settle();
    CHECK(w[2].sync->whole_at() == log_index(w.log().size()));
    CHECK(w.is_good("f"));
}
