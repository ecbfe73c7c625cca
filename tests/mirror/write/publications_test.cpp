// Links and renamed directories: which tree the planner gets while files below their targets are still missing.
#include <lockstep/base/random.hpp>
#include <lockstep/folder/mirror/local/link_goal.hpp>
#include <lockstep/folder/mirror/write/publications.hpp>

#include <tests/catch.hpp>

using namespace lockstep;

namespace {

entry_id id(std::uint64_t n) { return {session_id{node_id(1), 1}, n}; }

/// A committed tree, and a local tree that has a part of it.
struct released {
    folder::tree committed;
    sync::local_tree local;
    sync::backlog behind;
    sync::link_targets targets{"/srv"};
    sync::publications publications{committed, local, behind, targets};

    folder::entry put(std::uint64_t n, folder::entry_type type, const std::string& name, entry_id parent = root_entry,
                      std::uint64_t index = 1) {
        folder::entry e;
        e.id = id(n);
        e.where = {parent, name};
        e.type = type;
        if (type != folder::entry_type::directory) e.hash = sha256(as_bytes(name)), e.size = name.size();
        e.content_version = e.placement_version = log_index(index);
        committed.put(e);
        return e;
    }
    void have(const folder::entry& e) {
        sync::local_record r;
        r.id = e.id;
        r.where = e.where;
        r.type = e.type;
        r.hash = e.hash;
        r.size = e.size;
        r.content_version = e.content_version;
        r.placement_version = e.placement_version;
        local.put(r);
    }
    /// Commits a new target of a link.
    void point(entry_id link, log_index index, const std::string& target) {
        folder::entry e = *committed.find(link);
        e.hash = sha256(as_bytes(target));
        committed.put(e);
        targets.remember(target);
        publications.add(link, index);
    }
    folder::tree next(sync::arrival missing = sync::arrival::expected) {
        return publications.next_tree([=](entry_id) { return missing; });
    }
};

constexpr auto directory = folder::entry_type::directory;
constexpr auto file = folder::entry_type::file;
constexpr auto link_type = folder::entry_type::symlink;

}  // namespace

TEST_CASE("a link switches to its new target once all files committed before it are written") {
    released r;
    r.have(r.put(1, directory, "one"));
    r.have(r.put(2, directory, "two"));
    folder::entry current = r.put(3, link_type, "current");
    current.hash = sha256(as_bytes("one"));
    r.targets.remember("one");
    r.have(current);
    r.put(4, file, "page", id(2), 10);
    r.behind.add(id(4), log_index(10));
    current.hash = sha256(as_bytes("two"));
    current.content_version = log_index(11);
    r.committed.put(current);
    r.behind.add(id(3), log_index(11));
    r.put(5, file, "later", id(2), 12);
    r.behind.add(id(5), log_index(12));
    r.point(id(3), log_index(11), "two");

    CHECK(r.next().find(id(3))->hash == r.local.find(id(3))->hash);
    CHECK(r.publications.is_delayed(id(3)));
    CHECK(r.next().find(id(4)));  // nothing else waits
    SECTION("the missing file arrives") { r.behind.done(id(4)); }
    SECTION("the missing file cannot arrive") {
        CHECK(r.next(sync::arrival::not_awaited) == r.committed);
        return;
    }
    SECTION("the missing file arrives after a repair") {
        (void)r.next(sync::arrival::after_repair);
        r.publications.give_up();
        CHECK(r.next(sync::arrival::after_repair).find(id(3))->hash != current.hash);
        r.behind.done(id(4));
    }
    SECTION("the missing file needs a repair, and the old release was removed") {
        r.committed.erase(id(1));
        CHECK(r.next(sync::arrival::after_repair).find(id(3))->hash == current.hash);
        return;
    }
    SECTION("the wait times out") { r.publications.give_up(); }
    CHECK(r.next() == r.committed);
    CHECK_FALSE(r.publications.is_delayed(id(3)));
    r.have(current);
    (void)r.next();
    CHECK(r.publications.empty());
}

TEST_CASE("removals from the old release wait until its link has switched, and no other removal does") {
    released r;
    r.have(r.put(1, directory, "one"));
    r.have(r.put(2, directory, "below", id(1)));
    r.have(r.put(3, file, "page", id(2)));
    r.have(r.put(4, file, "unrelated"));
    r.put(5, link_type, "current");
    r.point(id(5), log_index(1), "one");
    r.have(*r.committed.find(id(5)));
    r.point(id(5), log_index(10), "two");
    for (const std::uint64_t n : {4u, 3u, 2u, 1u}) {
        r.committed.erase(id(n));
        r.behind.add(id(n), log_index(20 - n));
    }
    CHECK(r.next().resolve("one/below/page") == id(3));
    CHECK_FALSE(r.next().resolve("unrelated"));
    r.have(*r.committed.find(id(5)));
    CHECK(r.next() == r.committed);
}

TEST_CASE("the release that this disk shows stays whole, however many switches the node has missed") {
    released r;
    r.have(r.put(1, directory, "one"));
    r.have(r.put(2, file, "page", id(1)));
    r.put(3, link_type, "current");
    r.point(id(3), log_index(1), "one");
    r.have(*r.committed.find(id(3)));
    (void)r.next();

    r.point(id(3), log_index(10), "two");
    for (const std::uint64_t n : {2u, 1u}) {
        r.committed.erase(id(n));
        r.behind.add(id(n), log_index(13 - n));
    }
    r.put(4, directory, "three", root_entry, 20);
    r.put(5, file, "page", id(4), 21);
    r.behind.add(id(5), log_index(21));
    SECTION("the link gets a new target") { r.point(id(3), log_index(30), "three"); }
    SECTION("the link is removed and made anew") {
        r.committed.erase(id(3));
        r.put(6, link_type, "current", root_entry, 30);
        r.point(id(6), log_index(30), "three");
    }
    const folder::tree next = r.next();
    CHECK(next.resolve("one/page") == id(2));
    CHECK(next.find(next.resolve("current").value())->hash == sha256(as_bytes("one")));
}

TEST_CASE("a link is resolved through other links, and resolving a loop terminates") {
    released r;
    for (const std::uint64_t n : {1u, 2u}) r.put(n, link_type, "link" + std::to_string(n));
    r.point(id(1), log_index(2), "link2/public");
    const auto way = [&] { return r.targets.way(r.committed, "link1", r.committed.find(id(1))->hash); };
    CHECK(way() == sync::link_way{""});
    r.point(id(2), log_index(3), "/srv/releases/2");
    CHECK(way() == sync::link_way{"link2", "releases/2/public"});
    r.point(id(2), log_index(4), "link1");
    CHECK(way().size() == 8);
}

TEST_CASE("a new link is not written before the files of its target") {
    released r;
    r.have(r.put(1, directory, "one"));
    r.put(2, file, "page", id(1), 10);
    r.behind.add(id(2), log_index(10));
    r.put(3, link_type, "current", root_entry, 11);
    r.point(id(3), log_index(11), "one");
    CHECK_FALSE(r.next().find(id(3)));
    r.behind.done(id(2));
    CHECK(r.next().find(id(3)));
}

TEST_CASE("a directory keeps its name until the directory that replaces it is complete") {
    released r;
    folder::entry site = r.put(1, directory, "site");
    folder::entry fresh = r.put(2, directory, "site.new");
    r.have(site);
    const bool is_here = GENERATE(true, false);  // the new one was made here before it was renamed
    if (is_here) r.have(fresh);
    r.put(3, file, "page", id(2), 10);
    r.behind.add(id(3), log_index(10));
    site.where.name = "site.old";
    site.placement_version = log_index(11);
    r.committed.put(site);
    fresh.where.name = "site";
    fresh.placement_version = log_index(12);
    r.committed.put(fresh);
    r.publications.add(id(1), log_index(11));
    r.publications.add(id(2), log_index(12));

    const folder::tree next = r.next();
    CHECK(next.resolve("site") == id(1));
    CHECK_FALSE(next.resolve("site.old"));
    const std::string before = *next.path_of(id(2));
    CHECK((is_here ? before == "site.new" : before.starts_with(".site.lockstep-")));
    CHECK(next.resolve(before + "/page") == id(3));
    CHECK_FALSE(find_fault(next));
    r.behind.done(id(3));
    CHECK(r.next() == r.committed);
}

TEST_CASE("a removed directory stays intact until its replacement is complete, then frees its name at once") {
    released r;
    const folder::entry site = r.put(1, directory, "site");
    folder::entry fresh = r.put(2, directory, "site.new");
    r.have(site);
    r.have(fresh);
    r.have(r.put(3, file, "old page", id(1)));
    r.put(4, file, "page", id(2), 10);
    r.behind.add(id(4), log_index(10));
    fresh.where.name = "site";
    fresh.placement_version = log_index(12);
    r.committed.erase(id(3));
    r.committed.erase(id(1));
    r.committed.put(fresh);
    r.publications.add(id(2), log_index(12));
    r.behind.add(id(3), log_index(13));
    r.behind.add(id(1), log_index(14));

    CHECK(r.next().resolve("site/old page") == id(3));
    CHECK(r.next().resolve("site.new/page") == id(4));
    r.behind.done(id(4));
    const folder::tree next = r.next();
    CHECK(next.resolve("site/page") == id(4));
    CHECK(next.path_of(id(1)).value_or("").starts_with(".site.lockstep-"));
    CHECK(next.resolve(*next.path_of(id(1)) + "/old page") == id(3));
    CHECK(r.publications.is_delayed(id(3)));
    CHECK_FALSE(find_fault(next));
    r.have(*next.find(id(1)));
    r.have(fresh);
    CHECK(r.next() == r.committed);
    CHECK(r.publications.empty());
}

TEST_CASE("an entry that is carried into the new release keeps its path until nothing else is missing") {
    released r;
    r.have(r.put(1, directory, "site"));
    folder::entry fresh = r.put(2, directory, "site.new");
    folder::entry uploads = r.put(3, GENERATE(directory, file), "uploads", id(1));
    r.have(fresh);
    r.have(uploads);
    r.put(4, file, "page", id(2), 10);
    r.behind.add(id(4), log_index(10));
    uploads.where.parent = id(2);
    uploads.placement_version = log_index(11);
    r.committed.put(uploads);
    r.behind.add(id(3), log_index(11));
    r.publications.add(id(3), log_index(11));
    r.committed.erase(id(1));
    fresh.where.name = "site";
    fresh.placement_version = log_index(12);
    r.committed.put(fresh);
    r.publications.add(id(2), log_index(12));

    CHECK(r.next().resolve("site/uploads") == id(3));
    CHECK(r.publications.is_delayed(id(3)));
    CHECK_FALSE(find_fault(r.next()));
    r.behind.done(id(4));
    CHECK(r.next().resolve("site.new/uploads") == id(3));
    r.have(uploads);
    r.behind.done(id(3));
    CHECK(r.next().resolve("site/page") == id(4));
}

TEST_CASE("the tree without the delayed changes is valid after random changes") {
    const auto seed = GENERATE(range(0u, 400u));
    random_generator random(seed);
    released r;
    const auto any = [&](std::uint64_t count) { return random() % count; };
    std::uint64_t last = 0;
    for (std::uint64_t index = 1; index <= 60; ++index) {
        if (index == 20) r.committed.for_each([&](const folder::entry& e) { r.have(e); });
        const entry_id parent = last == 0 || any(3) == 0 ? root_entry : id(1 + any(last));
        const std::string name(1, static_cast<char>('a' + any(4)));
        if (!r.committed.is_directory(parent) || r.committed.child(parent, name)) continue;
        const entry_id moved = last == 0 ? root_entry : id(1 + any(last));
        const folder::entry* const known = r.committed.find(moved);
        entry_id changed = moved;
        if (any(2) == 0 || !known) {
            const folder::entry_type types[] = {directory, directory, file, link_type};
            changed = r.put(++last, types[any(4)], name, parent, index).id;
        } else if (any(4) == 0) {
            if (!r.committed.has_children(moved)) r.committed.erase(moved);
        } else if (moved != parent && !r.committed.is_ancestor(moved, parent)) {
            folder::entry e = *known;
            e.where = {parent, name};
            e.placement_version = log_index(index);
            r.committed.put(e);
        }
        r.behind.add(changed, log_index(index));
        const folder::entry* const now = r.committed.find(changed);
        if (index <= 20 || !now) continue;
        if (now->type == directory) r.publications.add(changed, log_index(index));
        if (now->type == link_type)
            r.point(changed, log_index(index), r.committed.path_of(id(1 + any(last))).value_or("a"));
        const auto fault = find_fault(r.next());
        INFO("seed " << seed << ", change " << index << ": " << fault.value_or(""));
        REQUIRE_FALSE(fault);
    }
}

TEST_CASE("link_goal resolves the target of a link lexically") {
    using sync::link_goal;
    CHECK(link_goal("a/b", "c", "/srv") == "a/b/c");
    CHECK(link_goal("a/b", "../c/./d/", "/srv") == "a/c/d");
    CHECK(link_goal("", ".", "/srv") == "");
    CHECK(link_goal("a", "../..", "/srv") == std::nullopt);
    CHECK(link_goal("a", "/srv/www/one", "/srv/www/") == "one");
    CHECK(link_goal("a", "/srv/www", "/srv/www") == "");
    CHECK(link_goal("a", "/srv/www2/one", "/srv/www") == std::nullopt);
    CHECK(link_goal("a", "/etc", "relative") == std::nullopt);
}
