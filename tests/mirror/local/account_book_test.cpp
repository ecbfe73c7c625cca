// Tests how a node names the accounts that it sends.
#include <lockstep/folder/mirror/local/account_book.hpp>

#include <tests/mirror/disk_fixture.hpp>

using namespace sync_test;

TEST_CASE("a number without a name carries its sender, unless numbers are matched or a peer would misread it") {
    disk_world w;
    const node_id self(3);
    const system_account nameless{sim::nameless_account};
    const auto sent = [&](owner_matching how, bool has_old_peer) {
        sync::detail::account_book<files> book(w.fs(), how);
        return book.for_cluster({file_owner{nameless, {}}}, self, has_old_peer).value.owner->user;
    };
    CHECK(sent(owner_matching::names, /*has_old_peer=*/false) == folder::bare_number(nameless.number, self));
    CHECK(sent(owner_matching::names, /*has_old_peer=*/true) == nameless);
    CHECK(sent(owner_matching::numbers, /*has_old_peer=*/false) == nameless);
}
