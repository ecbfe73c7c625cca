// A release that takes long to propose, because it has many files and commits are slow.
#include <tests/catch.hpp>
#include <tests/mirror/mirror_world.hpp>

#include <chrono>
#include <cstddef>
#include <filesystem>
#include <string>

using sync_test::world;
namespace native = std::filesystem;

namespace {

constexpr std::size_t pages = 200;

void publish(world& w, const std::string& release, bool by_link) {
    for (std::size_t n = 0; n < pages; ++n) w.write(1, release + "/page" + std::to_string(n), release);
    if (by_link) native::create_symlink(release, w.path(1, "next"));
    else if (native::exists(w.path(1, "site"))) native::rename(w.path(1, "site"), w.path(1, "old"));
    native::rename(w.path(1, by_link ? "next" : release), w.path(1, "site"));
}

/// How many files the committed `site` shows. Between two renames there is no `site`, and so nothing is incomplete.
std::size_t pages_shown(const lockstep::folder::tree& tree) {
    auto id = tree.resolve("site");
    if (!id) return pages;
    if (!tree.is_directory(*id))
        id = tree.resolve(tree.find(*id)->hash == lockstep::sha256(lockstep::as_bytes("old")) ? "old" : "new");
    return id ? tree.children(*id).size() : 0;
}

}  // namespace

TEST_CASE("the log never shows a part of a release that takes many commits") {
    using lockstep::hint;
    const bool by_link = GENERATE(true, false);
    const std::chrono::seconds commit_time(GENERATE(1, 3));
    CAPTURE(by_link, commit_time.count());
    world w(1);
    w[1].options.proposals_max = 32;
    w.restart(1);
    publish(w, "old", by_link);
    w.settle();

    publish(w, "new", by_link);
    native::remove_all(w.path(1, "old"));
    w[1].sync->hinted({{.what = hint::kind::name, .path = "new", .moved_here = true},
                       {.what = hint::kind::name, .path = "site", .moved_here = true},
                       {.what = hint::kind::name, .path = "old", .removed = true}});
    const std::size_t entries_before = w.log().size();
    for (int round = 0; round < 30; ++round) {
        w.runtime().advance(commit_time);
        for (const std::size_t proposed = w.log().size(); w[1].applied < proposed;) {
            w.deliver(1, w[1].applied + 1);
            REQUIRE(pages_shown(w[1].committed) == pages);
        }
    }
    CHECK(w.log().size() > entries_before + 2 * pages);
}
