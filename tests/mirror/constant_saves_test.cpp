// Files that are saved more often than their edits are committed, as on a slow link. Each always has an undecided edit.
#include <tests/catch.hpp>
#include <tests/mirror/mirror_world.hpp>

#include <chrono>
#include <cstddef>
#include <string>
#include <thread>
#include <vector>

using lockstep::lane;
using sync_test::world;
namespace native = std::filesystem;

namespace {

void hint(world& w, const std::string& name) {
    w[1].sync->hinted({lockstep::hint{lockstep::hint::kind::name, name, false}});
}

/// Makes a barrier begin at once and scan nothing but the root, as with kernel events and `search=false`.
void rely_on_hints(world& w) {
    w[1].options.barriers_search = false;
    w.restart(1);
    w[1].watch.everything = [] {};
}

/// One node, with a file `other` and some files that are saved in turns.
class saving_world : public world {
public:
    static constexpr std::size_t commit_ticks = 20;

    saving_world(std::size_t files, bool by_rename) : world(1), files_(files), by_rename_(by_rename) {
        write(1, "other", "text");
        settle();
        // The first saves are spread out, so that the edits of the files are decided at different times.
        for (saved_ = 1; saved_ <= files_; ++saved_) run(commit_ticks / files_, [] { return false; });
        saved_ = files_;
    }

    /// Goes on saving until `done()`, or for `ticks_max` ticks of 10 ms. Returns the last result of `done()`.
    template <class F>
    bool run(std::size_t ticks_max, F done) {
        for (std::size_t i = 0; i < ticks_max && !done(); ++i) tick();
        return done();
    }

private:
    /// The scanner is busy while the saves and decisions of a tick arrive, so one batch can take all their scans.
    void tick() {
        runtime().hold(lane::scan);
        hint(*this, "none");
        for (std::size_t file = 0; file < saved_; ++file) {
            const std::string name = "f" + std::to_string(file);
            write(1, by_rename_ ? "new" : name, std::to_string(proposed_.size()));
            if (by_rename_) native::rename(path(1, "new"), path(1, name));
            hint(*this, name);
        }
        proposed_.push_back(log().size());
        if (proposed_.size() > commit_ticks) deliver(1, proposed_[proposed_.size() - 1 - commit_ticks]);
        runtime().hold(lane::scan, false);
        runtime().advance(std::chrono::milliseconds(10));
    }

    std::size_t files_;
    bool by_rename_;
    std::size_t saved_ = 0;
    std::vector<std::size_t> proposed_;  ///< the length of the log in each tick
};

}  // namespace

TEST_CASE("a barrier does not wait for later saves of files that always have an undecided edit") {
    saving_world w(GENERATE(1U, 4U), GENERATE(false, true));
    bool passed = false;
    w[1].sync->flush([&] { passed = true; });
    CHECK(w.run(4 * saving_world::commit_ticks, [&] { return passed; }));
}

TEST_CASE("a disk does not count as behind because its own user goes on saving") {
    saving_world w(GENERATE(1U, 4U), GENERATE(false, true));
    const lockstep::log_index last(w.log().size());
    CHECK(w.run(4 * saving_world::commit_ticks,
                [&] { return w[1].applied >= last.value && w[1].sync->first_behind().value_or(last + 1) > last; }));
}

TEST_CASE("a disk is behind if its user saves over a version that the cluster has changed") {
    const bool by_chmod = GENERATE(false, true);
    world w(2);
    w.write(1, "f", "one");
    native::permissions(w.path(1, "f"), native::perms(0644));
    w.settle();
    if (by_chmod) native::permissions(w.path(2, "f"), native::perms(0600));
    else w.write(2, "f", "theirs");
    w.look(2);
    const lockstep::log_index theirs(w.log().size());
    w.write(1, "f", "mine");
    w.runtime().hold(lane::scan);
    hint(w, "f");
    w.deliver(1);
    w.runtime().hold(lane::scan, false);
    w.runtime().run_until_idle();
    REQUIRE(w.log().size() > theirs.value);
    CHECK(w[1].sync->first_behind() == theirs);
}

TEST_CASE("a removal is proposed beside files that always have an undecided edit") {
    saving_world w(4, GENERATE(false, true));
    native::remove(w.path(1, "other"));
    hint(w, "other");
    CHECK(w.run(40 * saving_world::commit_ticks, [&] { return !w[1].committed.resolve("other"); }));
}

TEST_CASE("a barrier does not wait for a stream of later removals") {
    saving_world w(4, false);
    rely_on_hints(w);
    std::size_t made = 0;
    bool passed = false;
    const auto replace_a_file = [&] {
        w.write(1, "t" + std::to_string(++made), "text");
        hint(w, "t" + std::to_string(made));
        if (made > 2 && native::remove(w.path(1, "t" + std::to_string(made - 2))))
            hint(w, "t" + std::to_string(made - 2));
        return passed;
    };
    w.run(2 * saving_world::commit_ticks, replace_a_file);
    w[1].sync->flush([&] { passed = true; });
    CHECK(w.run(40 * saving_world::commit_ticks, replace_a_file));
}

TEST_CASE("a file that is saved before a barrier and renamed after it is moved, not removed") {
    world w(1);
    rely_on_hints(w);
    w.write(1, "a", "text");
    w.settle();
    w.runtime().hold(lane::scan);
    hint(w, "none");
    hint(w, "a");
    w[1].sync->flush([] {});
    w.runtime().run_until_idle();
    native::rename(w.path(1, "a"), w.path(1, "b"));
    w[1].sync->hinted({{.what = lockstep::hint::kind::name, .path = "a", .removed = true},
                       {.what = lockstep::hint::kind::name, .path = "b", .moved_here = true}});
    const std::size_t before = w.log().size();
    w.runtime().hold(lane::scan, false);
    w.runtime().run_until_idle();
    w.settle();
    REQUIRE(w.log().size() == before + 1);
    CHECK(w.log().back().what == lockstep::folder::operation::move);
}

TEST_CASE("a barrier does not wait for later saves of a large file") {
    world w(1);
    w[1].options.inline_max = 100;
    w.restart(1);
    w.settle();
    const auto save = [&](int version) {
        w.write(1, "f", std::string(1000, 'x') + std::to_string(version));
        std::this_thread::sleep_for(std::chrono::milliseconds(70));  // so that the timestamps are trusted
        hint(w, "f");
    };
    bool passed = false;
    w.runtime().hold(lane::scan);
    for (int version = 0; version < 20 && !passed; ++version) {
        save(version);
        if (version == 0) w[1].sync->flush([&] { passed = true; });
        w.runtime().run_until_idle();
        // Only the scans that wait now may run, so that each finds a new version.
        for (auto left = w.runtime().jobs_waiting(lane::scan); left > 0; --left) w.runtime().run_one_job(lane::scan);
        w.runtime().run_until_idle();
        w.deliver(1);
    }
    CHECK(passed);
}
