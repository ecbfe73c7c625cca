// Tests the rights that a path gets on a machine that lacks accounts, and what an edit of that path sends.
#include <lockstep/folder/mirror/edits/fitted_edits.hpp>
#include <lockstep/folder/mirror/edits/kept_names.hpp>

#include <tests/catch.hpp>

namespace {

using namespace lockstep;
using enum acl_tag;
using lockstep::sync::finding;
using lockstep::sync::local_record;

const system_account root{0, "root"}, team{20, "team"}, gone{30, "gone"}, service{999, "service"};
const entry_id file_id{{node_id(1), 1}, 1};

result<system_account> match(account_kind, const system_account& who) {
    if (who == gone) return make_error_code(errc::unknown_account);
    return system_account{who.number};
}

lockstep::sync::fitted_rights fit(std::uint32_t mode, const file_metadata& value, system_account self = service) {
    return lockstep::sync::fit_rights(mode, value, {self, self}, match).value();
}

file_metadata with_acl(acl_entries access) { return {file_owner{root, team}, file_acls{std::move(access)}}; }

/// A node that has written one path with these committed rights.
struct fitted_node {
    fitted_node(std::uint32_t mode, const file_metadata& committed, file_type type = file_type::regular) {
        const auto fitted = fit(mode, committed);
        local_record record;
        record.id = file_id;
        record.where = {root_entry, "f"};
        record.type = lockstep::sync::entry_type_of(type);
        record.mode = mode;
        record.metadata = committed;
        record.disk = {type, fitted.mode, 0, 1, 5};
        record.seen = on_disk = fitted.metadata;
        record.fit = lockstep::sync::shared_fit({fitted.missing, mode & ~fitted.mode});
        local.put(record);
        found.what = finding::kind::changed;
        found.path = "f";
        found.entry = file_id;
        found.disk = record.disk;
    }

    void make_new(std::string path) {
        found.what = finding::kind::appeared;
        found.path = std::move(path);
        found.disk.type = file_type::regular;
        ++found.disk.inode;
    }

    /// The mode and the metadata that an edit sends for `found` and `on_disk`.
    std::pair<std::uint32_t, file_metadata> sent() {
        file_metadata named = on_disk;
        named.change_accounts([](account_kind, system_account& a) {
            for (const system_account& known : {root, team, service})
                if (a.number == known.number) a = known;
        });
        found.metadata = {on_disk, named};
        const finding real = lockstep::sync::detail::with_real_rights(found, local, {}).value_or(found);
        return {real.mode(), *real.metadata.named};
    }

    lockstep::sync::local_tree local;
    finding found;
    file_metadata on_disk;
};

}  // namespace

TEST_CASE("the stand-in is the node's own account, and never root") {
    const file_metadata value{file_owner{gone, team}};
    CHECK(fit(0660, value).metadata.owner == file_owner{{999}, {20}});
    CHECK(fit(0660, value).mode == 0660);
    CHECK(fit(0660, value, root).metadata.owner == file_owner{{65533}, {20}});
}

TEST_CASE("a stand-in group gets only what both the real group and others had") {
    const file_metadata value{file_owner{root, gone}};
    CHECK(fit(0660, value).mode == 0600);
    CHECK(fit(0664, value).mode == 0644);
    CHECK(fit(0604, value).mode == 0600);
    CHECK(fit(01775, value).mode == 01755);
}

TEST_CASE("an ACL entry that is left out takes along the rights that it denied") {
    const auto of_user = fit(0664, with_acl({{user, gone, 4}, {owning_group, {}, 6}, {group, team, 6}, {mask, {}, 6}}));
    CHECK(of_user.mode == 0644);
    CHECK(of_user.metadata.acls->access == acl_entries{{owning_group, {}, 4}, {group, {20}, 4}, {mask, {}, 6}});
    CHECK(fit(0664, with_acl({{owning_group, {}, 6}, {group, gone, 0}, {mask, {}, 6}})).mode == 0660);
}

TEST_CASE("a look-up that fails leads to no stand-in") {
    const auto fails = [](account_kind, const system_account&) -> result<system_account> {
        return make_error_code(errc::lookup_failed);
    };
    CHECK(lockstep::sync::fit_rights(0600, with_acl({}), {}, fails).error() == errc::lookup_failed);
}

TEST_CASE("an edit of a path with stand-ins sends only what its user has changed") {
    const file_metadata committed{file_owner{gone, gone}, file_acls{}};
    fitted_node node(0660, committed);
    CHECK(node.sent() == std::pair(0660u, committed));
    node.found.disk.mode = 0700;
    CHECK(node.sent() == std::pair(0760u, committed));
    node.found.disk.mode = 0400;
    CHECK(node.sent().first == 0440);
    node.found.disk.mode = 0600;
    node.on_disk.owner->group = {20};
    CHECK(node.sent() == std::pair(0600u, file_metadata{file_owner{gone, team}, file_acls{}}));
}

TEST_CASE("a private file of another group gets no hidden bits from the file that it replaces") {
    fitted_node node(0604, {file_owner{gone, gone}, file_acls{}});
    node.on_disk.owner = {{20}, {20}};
    ++node.found.disk.inode;
    CHECK(node.sent().first == 0600);
}

TEST_CASE("a chmod keeps an entry that was left out, and lets nobody past it") {
    const auto denying = [](std::uint8_t limit) {
        return with_acl({{user, gone, 0}, {owning_group, {}, 4}, {mask, {}, limit}});
    };
    fitted_node node(0644, denying(4));
    CHECK(node.sent() == std::pair(0644u, denying(4)));
    node.on_disk.acls->access.back().rights = 0;
    CHECK(node.sent() == std::pair(0600u, denying(0)));
    node.on_disk.acls->access.clear();
    CHECK(node.sent() == std::pair(0600u, with_acl({})));
}

TEST_CASE("a copy of a file with stand-ins has the real rights") {
    const file_metadata committed{file_owner{gone, gone}, file_acls{}};
    fitted_node node(0660, committed);
    node.make_new("copy");
    CHECK(node.sent() == std::pair(0660u, committed));
    ++node.found.disk.mtime_ns;
    CHECK(node.sent().second.owner->user == service);
}

TEST_CASE("an account that an ACL has twice keeps what both entries give") {
    const auto fitted = fit(0660, with_acl({{user, {20}, 6}, {user, team, 5}, {owning_group, {}, 6}, {mask, {}, 7}}));
    CHECK(fitted.metadata.acls->access == acl_entries{{user, {20}, 4}, {owning_group, {}, 6}, {mask, {}, 7}});
}

TEST_CASE("a new file inherits the real group and default ACL of its directory") {
    const acl_entries defaults{{owner, {}, 7}, {user, gone, 4}, {owning_group, {}, 7}, {mask, {}, 7}, {others, {}, 0}};
    fitted_node node(0770, {file_owner{root, gone}, file_acls{{}, defaults, true}}, file_type::directory);
    node.make_new("f/new");
    node.found.disk.mode = 0600;
    node.on_disk.acls = file_acls{{{owning_group, {}, 0}, {mask, {}, 6}}};
    const file_acls inherited{{{user, gone, 4}, {owning_group, {}, 7}, {mask, {}, 6}}};
    CHECK(node.sent() == std::pair(0660u, file_metadata{file_owner{root, gone}, inherited}));
}

TEST_CASE("an entry that has lost its name keeps the cluster's, unless a user has removed one like it") {
    const system_account also_gone{31, "also gone"};
    const acl_entries committed{{user, team, 4}, {user, gone, 4}, {user, also_gone, 4}};
    const acl_entries before{{user, {20}, 4}, {user, {130}, 4}, {user, {131}, 4}};
    acl_entries now{{user, team, 4}, {user, {130}, 4}, {user, {131}, 4}};
    lockstep::sync::detail::keep_names(now, before, committed);
    CHECK(now == committed);

    const acl_entries without_team{{user, {130}, 4}, {user, {131}, 4}};
    lockstep::sync::detail::keep_names(now = without_team, before, committed);
    CHECK(now == without_team);
}

TEST_CASE("only its sender gives a bare number a name") {
    const node_id sender(3), other(4);
    local_record record;
    record.metadata = file_metadata{file_owner{folder::bare_number(20, sender), folder::bare_number(20, other)}};
    const file_metadata named{file_owner{team, team}};
    CHECK(folder::owner_text(*record.metadata->owner) == "20:20");
    CHECK_FALSE(lockstep::sync::has_late_names(node_id(5), record, named));
    CHECK(lockstep::sync::add_late_names(sender, record, named) == owner_part);
    CHECK(record.metadata->owner == file_owner{team, folder::bare_number(20, other)});
}

TEST_CASE("a bare number keeps the sender that the cluster has for its path") {
    const file_metadata committed{file_owner{folder::bare_number(4000, node_id(3)), root}};
    fitted_node node(0600, committed);
    node.found.metadata = {node.on_disk, file_metadata{file_owner{folder::bare_number(4000, node_id(1)), root}}};
    CHECK(*lockstep::sync::detail::with_kept_names(node.found, node.local, {}).value().metadata.named == committed);

    // A server that joins with a copy has no record of the path yet.
    folder::entry twin;
    twin.id = file_id;
    twin.where = {root_entry, "f"};
    twin.metadata = committed;
    folder::tree tree;
    tree.put(twin);
    CHECK(*lockstep::sync::detail::with_kept_names(node.found, {}, tree).value().metadata.named == committed);
}
