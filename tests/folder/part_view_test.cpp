// Checks which entries a part has, and that its view follows the whole tree through random histories.
#include <lockstep/folder/tree/part_view.hpp>

#include <tests/catch.hpp>
#include <tests/folder/random_history.hpp>

using namespace lockstep;
using namespace lockstep::folder;

TEST_CASE("a part has its paths, all below them, and only directories above them") {
    const tree_part part({"site/public", "site-2", "site/public"});
    CHECK(part.tops() == std::vector<std::string>{"site-2", "site/public"});
    for (const char* inside : {"site/public", "site/public/a/b", "site-2"})
        CHECK(part.shows(inside, entry_type::symlink));
    for (const char* outside : {"site/public2", "site/pub", "site/private", "sit", "public", "a/site-2"})
        CHECK_FALSE(part.shows(outside, entry_type::directory));
    CHECK(part.shows("site", entry_type::directory));
    CHECK_FALSE(part.shows("site", entry_type::symlink));
    CHECK_FALSE(part.shows("site", entry_type::file));
    CHECK(tree_part().shows("any", entry_type::file));
}

TEST_CASE("a view has exactly the entries of its part after every command, and lists those that changed") {
    const std::vector<std::vector<std::string>> parts{{"a"}, {"a/b"}, {"a/a", "b/a/b", "c.txt"}, {"a", "a/b", "b/b"}};
    std::size_t carried = 0;
    for (std::uint64_t seed = 0; seed < 100; ++seed) {
        const tree_part part(parts[seed % parts.size()]);
        tree view;
        test::history log;
        test::run(seed, 150, log, [&](const tree&, const command&, const outcome& o, const tree& whole) {
            INFO("seed " << seed << " at " << log.last.value);
            tree wanted;
            whole.for_each([&](const entry& e) {
                if (part.shows(whole, e)) wanted.put(e);
            });
            std::vector<entry_id> differing;
            std::vector<entry> replaced, former;
            diff(view, wanted, [&](entry_id id, const entry* old, const entry*) {
                differing.push_back(id);
                if (old) replaced.push_back(*old);
            });
            REQUIRE(update_view(view, part, whole, o.touched, former) == differing);
            REQUIRE(former == replaced);
            REQUIRE(view == wanted);
            REQUIRE(part_of(part, whole) == wanted);
            carried += differing.size() > o.touched.size();
        });
    }
    CHECK(carried > 10);  // directories have crossed the border with their entries
}
