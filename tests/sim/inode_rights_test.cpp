// Compares the rights of simulated inodes with those of a real disk, and tests what a power failure keeps of them.
#include <tests/catch.hpp>
#include <tests/os/temporary_directory.hpp>
#include <tests/sim/checkers/disk_bench.hpp>
#include <tests/skip.hpp>

#include <sim/folder/checkers/committed_rights.hpp>

#include <lockstep/os/posix_file_system.hpp>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <set>

using namespace lockstep;
using namespace lockstep::sim;

TEST_CASE("simulated inodes get the rights that Linux gives them") {
    const testing::temporary_directory top;
    os::posix_file_system fs;
    const auto dir = fs.open_directory(top.path()).value();
    const auto real_rights = [&](const std::string& name) {
        const auto entry = fs.open_entry(dir, name).value();
        file_metadata named = fs.read_metadata(entry, owner_part | acls_part).value();
        named.change_accounts([](account_kind, system_account& a) { a.name = word_for_account(a.number); });
        return committed_rights(fs.status(entry)->mode, std::move(named));
    };
    auto itself = fs.open_entry(dir, "").value();
    inode_rights model = real_rights("");
    if (!fs.set_acl(itself, acl_kind::access, model.access_acl()) || !fs.set_owner(itself, {{0}, {nameless_account}}))
        return report_skip("needs root, and a file system with ACLs");
    model = real_rights("");

    const mode_t former_umask = ::umask(0);
    random_generator random(1);
    for (int round = 0; round < 300; ++round) {
        const edit_order edit = draw_rights_edit(random, "", /*is_directory=*/true, owner_part | acls_part);
        const auto bits = static_cast<std::uint32_t>(random.below(01000));
        model = rights_after(edit, file_type::directory, model).value();
        if (edit.verb == edit_verb::chmod) CHECK(fs.set_mode_and_mask(itself, static_cast<std::uint32_t>(edit.number)));
        if (edit.verb == edit_verb::chown) CHECK(fs.set_owner(itself, {{model.metadata.user}, {model.metadata.group}}));
        if (edit.verb == edit_verb::setfacl) {
            CHECK(fs.set_acl(itself, acl_kind::access, model.access_acl()));
            CHECK(fs.set_acl(itself, acl_kind::defaults, model.metadata.defaults));
        }
        if (random.one_in(4)) {
            model.set_permissions(bits);
            CHECK(fs.set_mode(itself, bits));
        }
        CHECK(real_rights("").text() == model.text());

        const std::string file = "f" + std::to_string(round), directory = "d" + std::to_string(round);
        CHECK(::mknodat(dir.native_handle(), file.c_str(), S_IFREG | bits, 0) == 0);
        CHECK(::mkdirat(dir.native_handle(), directory.c_str(), bits) == 0);
        CHECK(real_rights(file).text() == model.of_new_entry(file_type::regular, bits).text());
        CHECK(real_rights(directory).text() == model.of_new_entry(file_type::directory, bits).text());
    }
    ::umask(former_umask);
}

TEST_CASE("an ACL, a sticky bit and a group can each take rights away") {
    const auto with = [](std::uint32_t mode, edit_verb verb, const char* what) {
        return rights_after({verb, "d", what}, file_type::directory, {mode}).value();
    };
    const auto is_narrower = [](const inode_rights& a, const inode_rights& b) {
        return a.is_within(b) && !b.is_within(a);
    };
    CHECK(is_narrower(with(0755, edit_verb::setfacl, "u:ann:---"), {0755}));
    CHECK(is_narrower({0750}, with(0750, edit_verb::setfacl, "g:ann:r--")));
    CHECK(is_narrower({01777}, {0777}));
    CHECK(is_narrower({0700}, with(0, edit_verb::chown, "ann:ann")));
    CHECK(!with(0705, edit_verb::chown, "root:ann").is_within({0705}));
}

TEST_CASE("a power failure keeps the unsynced changes of rights up to some point") {
    std::set<std::string> outcomes;
    for (std::uint64_t number = 1; number < 100; ++number) {
        disk_bench b(number);
        b.write("/data", "f", "text");
        b.disk.sync_volume_of(b.disk.open_directory(sim_disk::user, "/").value());
        b.chmod("/data", "f", 0600);
        b.change("/data", {edit_verb::chown, "f", "ann:bob"});
        b.change("/data", {edit_verb::setfattr, "f", "user.a=1"});
        b.disk.lose_power();
        outcomes.insert(b.disk.find("/data/f")->rights().text());
    }
    CHECK(outcomes ==
          std::set<std::string>{"mode 644", "mode 600", "mode 600, ann:bob", "mode 600, ann:bob, user.a=1"});
}
