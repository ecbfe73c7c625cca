// Which files that differ after a boot count as edits.
#include <lockstep/folder/mirror/edits/torn_files.hpp>

#include <tests/catch.hpp>

using namespace lockstep;
using namespace lockstep::sync;

namespace {

constexpr std::int64_t recorded = 20;

local_record recorded_page() {
    local_record page;
    page.id = {{node_id(1), 1}, 1};
    page.where = {root_entry, "page"};
    page.hash = sha256(as_bytes("old"));
    page.content_version = log_index(3);
    page.disk = {
        .type = file_type::regular, .inode = 7, .mtime_ns = recorded, .ctime_ns = recorded, .birth_ns = recorded};
    page.doubted = true;
    return page;
}

bool may_be_torn(const finding& found, const local_record& old, bool was_cut) {
    journal_state state;
    state.was_cut = was_cut;
    return sync::detail::torn_files(state).may_be_torn(found, old);
}

}  // namespace

TEST_CASE("the form of a changed file decides whether it may be torn, whatever its timestamps are") {
    const std::int64_t stamp = GENERATE(recorded - 1, recorded, recorded + 1);
    const bool was_cut = GENERATE(false, true);
    finding found;
    found.disk = {.type = file_type::regular, .inode = 7, .mtime_ns = stamp, .ctime_ns = stamp, .birth_ns = recorded};
    found.looks_torn = GENERATE(false, true);
    CHECK(may_be_torn(found, recorded_page(), was_cut) == found.looks_torn);
}

TEST_CASE("a file of several pages that was overwritten in place may be torn, unless the node had stopped cleanly") {
    local_record old = recorded_page();
    finding found;
    found.disk = old.disk;
    found.size = old.size = 4097;
    CHECK(may_be_torn(found, old, /*was_cut=*/true));
    CHECK_FALSE(may_be_torn(found, old, /*was_cut=*/false));

    SECTION("but not with another size") { ++found.size; }
    SECTION("but not with another inode") { ++found.disk.inode; }
    SECTION("but not within one page") { found.size = old.size = 4095; }
    CHECK_FALSE(may_be_torn(found, old, /*was_cut=*/true));
}

TEST_CASE("bytes are whole if the node has read them from the same inode") {
    const local_record page = recorded_page();
    finding found;
    found.disk = {.type = file_type::regular, .inode = 8};
    found.hash = sha256(as_bytes("new"));
    found.disk.size = 3;
    journal_state state;
    CHECK_FALSE(sync::detail::torn_files(state).is_whole(found, page, state.synced));
    SECTION("as an edit that had to wait") { state.read[page.id] = {page.id, 8, found.hash}; }
    SECTION("under another name") {
        local_record draft = page;
        draft.disk = found.disk;
        draft.hash = found.hash;
        state.synced.put(draft);
    }
    CHECK(sync::detail::torn_files(state).is_whole(found, page, state.synced));
    found.disk.inode = 9;
    CHECK_FALSE(sync::detail::torn_files(state).is_whole(found, page, state.synced));
}
