// The changes that a node derives from its local tree: their order, their authors, and the readers' cursors.
#include <lockstep/base/random.hpp>
#include <lockstep/folder/node/report/folder_change_feed.hpp>

#include <tests/catch.hpp>
#include <tests/node/followed_names.hpp>

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

using namespace lockstep;
using lines = std::vector<std::string>;
using folder::entry_type;

namespace {

constexpr node_id self{1};

content_hash hash_of(const std::string& text) { return sha256(shared_bytes::copy_of(text).view()); }

struct fed_disk {
    folder::tree committed;
    sync::local_tree local;
    std::set<entry_id> made_up;
    folder_change_feed feed{committed, 77};
    std::uint64_t cursor = 0;
    std::uint64_t last_id = 0;

    fed_disk() { REQUIRE(next().rescan); }

    std::optional<folder_changes> read(std::uint64_t from) {
        std::optional<folder_changes> answer;
        const auto number = feed.queue().read(from, [&](folder_changes found) { answer = std::move(found); });
        feed.look_at(local, made_up, self);
        feed.queue().answer_readers();
        feed.queue().give_up(number);
        return answer;
    }
    folder_changes next() {
        const folder_changes found = read(cursor).value_or(folder_changes{cursor});
        cursor = found.cursor;
        return found;
    }
    lines told() {
        lines texts;
        for (const folder_change& c : next().changes)
            texts.push_back(node_test::text_of(c) + " by " + std::to_string(c.author.value));
        return texts;
    }

    entry_id add(entry_id parent, const std::string& name, entry_type type = entry_type::file) {
        sync::local_record record;
        record.id = {{self, 1}, ++last_id};
        record.where = {parent, name};
        record.type = type;
        local.put(record);
        return record.id;
    }
    template <class F>
    void change(entry_id id, F f) {
        sync::local_record record = *local.find(id);
        f(record);
        local.put(record);
    }
    void rename(entry_id id, const std::string& name) {
        change(id, [&](auto& r) { r.where.name = name; });
    }
    void erase(entry_id id) {
        for (const entry_id child : local.children(id)) erase(child);
        local.erase(id);
    }
    /// Gives the entry another id, as a merge with another node's entry does.
    void renumber(entry_id id) {
        sync::local_record record = *local.find(id);
        local.erase(id);
        record.id = {{self, 1}, ++last_id};
        local.put(record);
        for (const entry_id child : local.children(id)) change(child, [&](auto& r) { r.where.parent = record.id; });
    }

    void edit_at_random(random_generator& random) {
        std::vector<entry_id> all, directories{root_entry};
        local.for_each([&](const sync::local_record& r) {
            all.push_back(r.id);
            if (r.type == entry_type::directory && local.path_of(r.id)) directories.push_back(r.id);
        });
        const folder::placement place{directories[random.below(directories.size())],
                                      std::string(1, static_cast<char>('a' + random.below(3)))};
        const bool is_free = !local.child(place.parent, place.name);
        const std::uint64_t choice = all.empty() ? 0 : random.below(16);
        if (choice < 5 && is_free) add(place.parent, place.name, choice < 3 ? entry_type::directory : entry_type::file);
        if (choice < 5) return;
        const entry_id id = all[random.below(all.size())];
        if (choice == 5) return erase(id);
        if (choice == 6) return renumber(id);
        if (choice == 7) return change(id, [](auto& r) { r.parked = true; });
        if (choice == 8) return change(id, [&](auto& r) { r.hash = hash_of(std::to_string(random())); });
        for (entry_id above = place.parent; above != root_entry; above = local.find(above)->where.parent)
            if (above == id) return;
        if (!is_free) change(*local.child(place.parent, place.name), [](auto& r) { r.parked = true; });
        change(id, [&](auto& r) {
            r.where = place;
            r.parked = false;
        });
    }
};

}  // namespace

TEST_CASE("the changes lead from any local tree to the next, in an order that a file system accepts") {
    for (std::uint64_t seed = 0; seed < 100; ++seed) {
        random_generator random(seed);
        fed_disk disk;
        node_test::followed_names known;
        for (int round = 0; round < 20; ++round) {
            INFO("seed " << seed << ", round " << round);
            const sync::local_tree before = disk.local;
            for (std::uint64_t edits = random.between(1, 20); edits > 0; --edits) disk.edit_at_random(random);
            std::map<std::string, content_hash> contents;  // of the files that no change has written
            before.for_each([&](const sync::local_record& r) {
                if (const auto path = before.path_of(r.id)) contents[*path] = r.hash;
            });
            for (const folder_change& change : disk.next().changes) {
                const std::set<std::string> old_names = known.names;
                REQUIRE(known.apply(change).empty());
                contents.erase(change.path);
                for (const std::string& name : old_names)
                    if (!change.from.empty() && sync::lies_in(name, change.from))
                        if (const auto moved = contents.extract(name))
                            contents[change.path + name.substr(change.from.size())] = moved.mapped();
            }
            std::set<std::string> names;
            disk.local.for_each([&](const sync::local_record& r) {
                const auto path = disk.local.path_of(r.id);
                if (path) names.insert(*path);
                if (path && r.type == entry_type::file && contents.contains(*path)) REQUIRE(contents[*path] == r.hash);
            });
            REQUIRE(known.names == names);
        }
    }
}

TEST_CASE("renames are reported as moves wherever an order exists") {
    fed_disk disk;
    const entry_id a = disk.add(root_entry, "a"), b = disk.add(root_entry, "b");
    const entry_id d = disk.add(root_entry, "d", entry_type::directory), f = disk.add(d, "f");
    CHECK(disk.told() == lines{"written a by 1", "written b by 1", "written d by 1", "written d/f by 1"});

    SECTION("a chain") {
        disk.rename(b, "c");
        disk.rename(a, "b");
        CHECK(disk.told() == lines{"moved b c by 1", "moved a b by 1"});
    }
    SECTION("a file replaces another") {
        disk.erase(b);
        disk.rename(a, "b");
        CHECK(disk.told() == lines{"moved a b by 1"});
    }
    SECTION("a file leaves a directory that is removed") {
        disk.change(f, [](auto& r) { r.where.parent = root_entry; });
        disk.erase(d);
        CHECK(disk.told() == lines{"moved d/f f by 1", "removed d by 1"});
    }
    SECTION("a new id, mode or time is no change") {
        disk.renumber(d);
        disk.renumber(a);
        disk.change(b, [](auto& r) { r.mode = 0600; });
        CHECK_FALSE(disk.read(disk.cursor));
    }
}

TEST_CASE("a change has the author of the version that is on the disk") {
    fed_disk disk;
    const entry_id f = disk.add(root_entry, "f");
    disk.next();
    const auto arrive = [&](std::uint64_t version, const std::string& text) {
        disk.change(f, [&](auto& r) {
            r.content_version = log_index(version);
            r.hash = hash_of(text);
        });
    };
    disk.feed.applied(log_index(5), node_id(2), {});
    disk.feed.applied(log_index(6), node_id(3), {});
    arrive(5, "of node 2");
    CHECK(disk.told() == lines{"written f by 2"});
    arrive(5, "edited here");
    CHECK(disk.told() == lines{"written f by 1"});
    arrive(7, "from a snapshot");
    CHECK(disk.told() == lines{"written f by 0"});
    disk.feed.applied(log_index(8), node_id(3), {f});
    disk.erase(f);
    CHECK(disk.told() == lines{"removed f by 3"});
}

TEST_CASE("the authors of old commands are forgotten") {
    folder_authors authors;
    const entry_id gone{{self, 1}, 1};
    authors.applied(log_index(1), self, {gone}, {});
    for (std::uint64_t i = 2; i <= folder_authors::commands_max; ++i) authors.applied(log_index(i), self, {}, {});
    CHECK(authors.of_removal(gone) == self);
    authors.applied(log_index(folder_authors::commands_max + 1), self, {}, {});
    CHECK_FALSE(authors.of_removal(gone));
    CHECK(authors.of(log_index(1)) == no_node);
    CHECK(authors.of(log_index(2)) == self);
}

TEST_CASE("a name that is not on the disk is not reported") {
    fed_disk disk;
    const entry_id d = disk.add(root_entry, "temporary", entry_type::directory);
    disk.add(d, "f");
    disk.made_up = {d};
    CHECK(disk.told().empty());
    disk.rename(d, "d");
    disk.made_up.clear();
    CHECK(disk.told() == lines{"written d by 1", "written d/f by 1"});
}

TEST_CASE("a cursor that the queue cannot serve gives rescan at once") {
    fed_disk disk;
    const std::uint64_t first = disk.cursor;
    CHECK_FALSE(disk.read(first));
    CHECK(disk.read(first + 1)->rescan);
    CHECK(disk.read(first - 1)->rescan);
    CHECK(disk.read(0)->cursor == first);

    SECTION("after a gap") {
        disk.feed.queue().add_gap();
        CHECK(disk.next().rescan);
    }
    SECTION("after the reader has fallen too far behind") {
        for (std::size_t i = 0; i < folder_change_queue::changes_max; ++i) disk.feed.queue().add({});
        CHECK(disk.read(first)->changes.size() == folder_change_queue::changes_max);
        disk.feed.queue().add({});
        CHECK_FALSE(disk.read(first + 1)->rescan);
        CHECK(disk.next().rescan);
    }
    SECTION("after too many changes at once") {
        for (std::size_t i = 0; i <= folder_change_queue::changes_max; ++i) disk.add(root_entry, std::to_string(i));
        CHECK(disk.next().rescan);
    }
    disk.add(root_entry, "next");
    CHECK(disk.told() == lines{"written next by 1"});
}
