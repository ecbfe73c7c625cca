// Tests how commands change owners, ACLs and attributes, which values are refused, and that all formats keep them.
#include <lockstep/folder/tree/metadata.hpp>

#include <lockstep/folder/codec/command.hpp>
#include <lockstep/folder/codec/tree_snapshot.hpp>
#include <lockstep/folder/tree/conflict_original.hpp>

#include <tests/catch.hpp>
#include <tests/folder/origin.hpp>

using namespace lockstep;
using namespace lockstep::folder;

namespace {

const file_owner ann{{1001, "ann"}, {50, "staff"}}, ben{{1002, "ben"}, {1002}};
const file_acls for_ben{{{acl_tag::user, ben.user, 6}, {acl_tag::owning_group, {}, 4}, {acl_tag::mask, {}, 6}}};
const file_metadata whole{ann, for_ben, file_xattrs{{"user.a", "first value"}}};

struct two_authors : folder::test::history {
    two_authors() {
        add(one.open());
        add(two.open());
        create("f", whole);
    }
    outcome create(const std::string& path, const file_metadata& value) {
        command c = one.create(committed, path, entry_type::file, "text");
        c.metadata = value;
        return add(c);
    }
    command change(const std::string& path, const file_metadata& value, metadata_changes changes) {
        command c = two.set_attributes(committed, at(path), 0, 0);
        c.sets_mode = c.sets_mtime = false;
        c.metadata = value;
        c.changes = std::move(changes);
        return c;
    }
    folder::test::origin one{1}, two{2};
};

}  // namespace

TEST_CASE("a command changes only the metadata that it flags, but its conflict copy gets all") {
    two_authors h;
    const entry old = h.at("f");
    h.add(h.change("f", {ben, file_acls{}, file_xattrs{{"user.b", ""}}}, {.sets = owner_part, .xattrs = {"user.b"}}));
    for (const char* content : {"wins", "loses"}) {
        command edit = h.one.write(h.committed, old, content);
        edit.metadata = whole;
        h.add(edit);
    }
    CHECK(*h.at("f").metadata == file_metadata{ben, for_ben, file_xattrs{{"user.a", "first value"}, {"user.b", ""}}});
    CHECK(*h.at("f.conflict-n1-6").metadata == whole);
}

TEST_CASE("only the first offer of an unknown part counts") {
    two_authors h;
    h.create("plain", {});
    CHECK(h.add(h.change("plain", {ben}, {.offers = owner_part})).kind == outcome_kind::applied);
    CHECK(h.add(h.change("plain", {ann}, {.offers = owner_part})).kind == outcome_kind::no_op);
    CHECK(*h.at("plain").metadata == file_metadata{ben});
}

TEST_CASE("a user does not get another's directory by making one of the same name") {
    two_authors h;
    const auto make = [&](const file_owner& owner, std::uint32_t mode) {
        command c = h.one.create(h.committed, "d", entry_type::directory);
        c.mode = mode;
        c.metadata = file_metadata{owner};
        return h.add(c).kind;
    };
    make(ann, 0755);
    CHECK(make(ben, 0777) == outcome_kind::merged);
    CHECK((h.at("d").metadata->owner == ann && h.at("d").mode == 0755));
    CHECK(make(ben, 0700) == outcome_kind::conflict_copy);
    CHECK(make(ann, 0770) == outcome_kind::merged);
    CHECK(make(ben, 0777) == outcome_kind::conflict_copy);
    CHECK(make({ben.user, ann.group}, 0770) == outcome_kind::merged);
}

TEST_CASE("a merge of two users' files leaves no part to the second one's disk") {
    two_authors h;
    h.create("g", {ben});
    REQUIRE(h.create("g", whole).kind == outcome_kind::merged);
    CHECK(*h.at("g").metadata == file_metadata{ben, file_acls{}, whole.xattrs});
}

TEST_CASE("a chmod without ACLs sets the mask only if the group's bits change") {
    two_authors h;
    for (const auto& [mode, mask] : {std::pair(0640u, 6), {0600u, 0}, {0650u, 5}}) {
        h.add(h.two.set_attributes(h.committed, h.at("f"), mode, 0));
        CHECK(h.at("f").metadata->acls->access.back().rights == mask);
    }
}

TEST_CASE("concurrent attributes never exceed the limit together") {
    two_authors h;
    for (const char* name : {"user.x", "user.y"})
        h.add(h.change("f", {.xattrs = file_xattrs{{name, std::string(40'000, 'v')}}}, {.xattrs = {name}}));
    CHECK(h.at("f").metadata->xattrs->size() == 2);
    CHECK_FALSE(find_fault(h.committed));
}

TEST_CASE("metadata that could grant a privilege is invalid") {
    two_authors h;
    for (const char* name : {"security.capability", "trusted.a", "system.posix_acl_access", "user.overlay.opaque"})
        CHECK(h.create("g", {.xattrs = file_xattrs{{name, "1"}}}).kind == outcome_kind::invalid);
    CHECK(h.create("g", {.acls = file_acls{.setgid = true}}).kind == outcome_kind::invalid);
    CHECK(h.create("g", {.acls = file_acls{{{acl_tag::user, ben.user, 6}}}}).kind == outcome_kind::invalid);
    CHECK(h.create("g", {file_owner{{~0u}, {0}}}).kind == outcome_kind::invalid);
    CHECK(h.add(h.change("f", {}, {.xattrs = {"user.a"}})).kind == outcome_kind::invalid);
    for (const std::uint32_t mode : {01644u, 02755u, 04755u})
        CHECK(h.add(h.two.set_attributes(h.committed, h.at("f"), mode, 0)).kind == outcome_kind::invalid);
}

TEST_CASE("a removed directory returns with its owner and its sticky bit") {
    two_authors h;
    command c = h.one.create(h.committed, "gone/f", entry_type::file, "text");
    c.parent_modes = {{01770, file_metadata{ben}}};
    h.add(decode_command(encode_command(c)).value());
    CHECK(h.at("gone").mode == 01770);
    CHECK(h.at("gone").metadata->owner == ben);
}

TEST_CASE("a node compares accounts only by the field that it matches") {
    const file_metadata renumbered{file_owner{{7, "ann"}, {8, "staff"}}}, renamed{file_owner{{1001}, {50, "x"}}};
    const metadata_scope names{owner_matching::names}, numbers{owner_matching::numbers};
    CHECK(names.outdated(whole, renumbered) == 0);
    CHECK(names.outdated(whole, renamed) == owner_part);
    CHECK(numbers.outdated(whole, renumbered) == owner_part);
    CHECK(numbers.outdated(whole, renamed) == 0);
    CHECK(names.outdated({}, whole) == (owner_part | acls_part));
}

TEST_CASE("a command with metadata has one encoding") {
    two_authors h;
    const command c = h.change("f", whole, {owner_part, acls_part, {"user.gone"}});
    const shared_bytes good = encode_command(c);
    CHECK(decode_command(good).value() == c);
    for (std::size_t bit = 0; bit < 8 * good.size(); ++bit) {
        byte_buffer bytes(good.view().begin(), good.view().end());
        bytes[bit / 8] ^= std::byte{1} << bit % 8;
        const shared_bytes changed(std::move(bytes));
        if (const auto decoded = decode_command(changed)) CHECK(encode_command(*decoded) == changed);
        CHECK_FALSE(decode_command(good.slice(0, bit / 8)).has_value());
    }
}

TEST_CASE("a snapshot stores equal metadata once, and its digest covers attributes") {
    two_authors h;
    h.create("plain", {});
    h.create("same", whole);
    CHECK(&*h.at("same").metadata == &*h.at("f").metadata);
    byte_buffer bytes = tree_encoder(h.committed).next(1 << 20);
    const std::size_t value = as_text(byte_view(bytes)).find("first value");
    CHECK(value == as_text(byte_view(bytes)).rfind("first value"));
    tree_decoder decoder;
    for (const std::byte& each : bytes) REQUIRE(decoder.feed(byte_view(&each, 1)));
    CHECK(decoder.finish().value() == h.committed);

    tree stripped = h.committed;
    entry e = h.at("f");
    e.metadata = whole.only(~xattrs_part);
    stripped.put(e);
    CHECK(stripped.digest() != h.committed.digest());
    CHECK(stripped.entries_digest() == h.committed.entries_digest());
}

TEST_CASE("a hidden conflict copy keeps its extension, and leads to its original") {
    two_authors h;
    const std::string long_name(255, 'n');
    const auto copy_of = [&](const std::string& name) {
        command c = h.two.create(h.committed, name, entry_type::file, "other");
        c.hides_conflicts = true;
        const entry_id copy = h.add(decode_command(encode_command(c)).value()).entry;
        CHECK(original_name(h.committed, copy) == name);
        return h.committed.find(copy)->where.name;
    };
    for (const char* name : {"a.php", ".f", long_name.c_str()}) h.create(name, {});
    CHECK(copy_of("a.php") == ".a.conflict-n2-7.php");
    CHECK(copy_of(".f") == ".f.conflict-n2-8");
    CHECK(copy_of("f") == ".f.conflict-n2-9-1");
    CHECK(copy_of(long_name).size() == 255);
    CHECK(without_conflict_marks(".d/.a.conflict-n2-7.php", /*was_hidden=*/true) == ".d/a.php");
}
