#include <lockstep/folder/mirror/local/local_tree.hpp>

#include <lockstep/base/random.hpp>

#include <tests/catch.hpp>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

using namespace lockstep;
using namespace lockstep::sync;

namespace {

entry_id id_of(std::uint64_t n) { return {{node_id(1), 1}, n}; }

local_record record_of(std::uint64_t n, const std::string& name, std::uint64_t inode) {
    local_record r;
    r.id = id_of(n);
    r.where = {root_entry, name};
    r.disk.inode = inode;
    return r;
}

}  // namespace

TEST_CASE("an updated record is found only by its new place and inode", "[sync]") {
    local_tree tree;
    local_record r = record_of(1, "a", 10);
    tree.put(r);
    r.size = 5;
    tree.put(r);
    CHECK(tree.find(r.id)->size == 5);
    CHECK(tree.child(root_entry, "a") == r.id);
    r.where.name = "b";
    tree.put(r);
    CHECK_FALSE(tree.child(root_entry, "a"));
    CHECK(tree.child(root_entry, "b") == r.id);
    const file_status before = r.disk;
    r.disk.inode = 11;
    tree.put(r);
    CHECK(tree.find_inode(before) == std::nullopt);
    CHECK(tree.find_inode(r.disk) == tree.find(r.id));
    r.parked = true;
    tree.put(r);
    CHECK_FALSE(tree.child(root_entry, "b"));
    tree.put(record_of(2, "b", 12));  // the place is free
    tree.put(*tree.find(r.id));       // the argument is a reference into the tree
    CHECK(tree.find(r.id)->parked);
    CHECK(tree.size() == 2);
}

TEST_CASE("if several records have one inode, find_inode prefers the one whose state matches", "[sync]") {
    local_tree tree;
    for (std::uint64_t n = 1; n <= 3; ++n) {
        local_record r = record_of(n, std::string(1, static_cast<char>('a' + n)), 10);
        r.disk.size = n;
        tree.put(r);
    }
    file_status here = tree.find(id_of(2))->disk;
    CHECK(tree.find_inode(here)->id == id_of(2));
    here.size = 7;
    CHECK(tree.find_inode(here)->id == id_of(1));
}

TEST_CASE("a local tree matches a simple model after random changes", "[sync]") {
    random_generator random(3);
    local_tree tree;
    std::map<std::uint64_t, local_record> model;
    const auto place_free = [&](const local_record& r) {
        return std::none_of(model.begin(), model.end(), [&](const auto& item) {
            return item.second.id != r.id && !item.second.parked && item.second.where == r.where;
        });
    };
    for (int i = 0; i < 5000; ++i) {
        tree.check_invariants();
        const std::uint64_t n = 1 + random.below(40);
        if (random.one_in(4)) {
            tree.erase(id_of(n));
            model.erase(n);
            continue;
        }
        local_record r = record_of(n, std::string(1, static_cast<char>('a' + random.below(26))), 1 + random.below(50));
        if (const auto known = model.find(n); known != model.end() && random.one_in(2)) r = known->second;
        r.size = random.below(100);
        r.parked = random.one_in(5);
        r.held = random.one_in(5) ? hold::unexplained : hold::none;
        if (!r.parked && !place_free(r)) continue;
        tree.put(r);
        model[n] = r;
    }
    REQUIRE(tree.size() == model.size());
    std::size_t placed = 0;
    for (const auto& [n, r] : model) {
        REQUIRE(tree.find(r.id));
        CHECK(*tree.find(r.id) == r);
        const known_record same = tree.find_inode(r.disk);
        REQUIRE(same);
        CHECK(same->disk.inode == r.disk.inode);
        if (r.parked) continue;
        ++placed;
        CHECK(tree.child(root_entry, r.where.name) == r.id);
    }
    CHECK(tree.children(root_entry).size() == placed);
}

TEST_CASE("entries have no path if damaged records form a cycle") {
    constexpr entry_id a{{node_id(1), 1}, 1}, b{{node_id(1), 1}, 2};
    sync::local_tree tree;
    for (const auto& [id, in] : {std::pair(a, b), std::pair(b, a)}) {
        sync::local_record record;
        record.id = id;
        record.where = {in, "d"};
        record.type = folder::entry_type::directory;
        tree.put(record);
    }
    CHECK_FALSE(tree.path_of(a));
    CHECK_FALSE(tree.is_rooted(b));
}

TEST_CASE("the other names of an inode are found", "[sync]") {
    local_tree tree;
    tree.put(record_of(1, "a", 10));
    tree.put(record_of(2, "b", 10));
    tree.put(record_of(3, "c", 11));
    CHECK(tree.other_paths_of(*tree.find(id_of(1))) == std::vector<std::string>{"b"});
    CHECK(tree.other_paths_of(*tree.find(id_of(3))).empty());
}

namespace {

/// A record in which no field has its default value.
local_record full_record() {
    local_record r = record_of(1, "a name that is too long for a short string", 10);
    r.where.parent = id_of(9);
    r.type = folder::entry_type::symlink;
    r.mode = 0640;
    r.mtime_ns = -5;
    r.hash = sha256(as_bytes("content"));
    r.size = 7;
    r.content_version = log_index(3);
    r.placement_version = log_index(2);
    r.disk = {file_type::symlink, 0777, 7, 1, 10, 2, -5, 6, 4, mount_point::no};
    r.held = hold::stranded;
    r.listed_ns = 11;
    r.volume = 12;
    return r;
}

folder::tree committed_with(const local_record& r) {
    folder::tree committed;
    committed.put({r.id, r.where, r.type, r.mode, r.mtime_ns, r.hash, r.size, sha256(as_bytes("manifest")),
                   r.content_version, r.placement_version});
    return committed;
}

/// How many local records point to the committed entry.
unsigned sharers(const folder::tree& committed, entry_id id) { return committed.share(id)->use_count() - 2; }

}  // namespace

TEST_CASE("the local tree returns every field of a record as it was stored", "[sync]") {
    for (unsigned flags = 0; flags < 32; ++flags) {
        local_record r = full_record();
        r.parked = (flags & 1) != 0;
        r.stamps_trusted = (flags & 2) != 0;
        r.doubted = (flags & 4) != 0;
        r.maybe_open = (flags & 8) != 0;
        r.subvolume = (flags & 16) != 0;
        local_tree tree;
        tree.put(r);
        CHECK(tree.find(r.id) == r);
        CHECK(tree.sharing(committed_with(r)).find(r.id) == r);
    }
}

TEST_CASE("a local record shares the committed entry for as long as the disk holds it", "[sync]") {
    local_record r = full_record();
    const folder::tree committed = committed_with(r);
    local_tree tree;
    tree.put(r);
    CHECK(sharers(committed, r.id) == 0);
    tree.share(r.id, committed);
    CHECK(sharers(committed, r.id) == 1);
    r.disk.ctime_ns += 1;
    tree.put(r);
    CHECK(sharers(committed, r.id) == 1);
    tree.check_invariants();
    r.size += 1;
    tree.put(r);
    CHECK(sharers(committed, r.id) == 0);
}

TEST_CASE("a local record that differs from the committed entry in any field does not share it", "[sync]") {
    const folder::tree committed = committed_with(full_record());
    std::vector<local_record> others(9, full_record());
    others[0].where.name += "2";
    others[1].where.parent = root_entry;
    others[2].type = folder::entry_type::file;
    others[3].mode = 0600;
    others[4].mtime_ns = 0;
    others[5].hash = {};
    others[6].size = 8;
    ++others[7].content_version;
    ++others[8].placement_version;
    for (const local_record& other : others) {
        local_tree tree;
        tree.put(other);
        tree.share(other.id, committed);
        CHECK(tree.find(other.id) == other);
        CHECK(tree.sharing(committed).find(other.id) == other);
    }
}
