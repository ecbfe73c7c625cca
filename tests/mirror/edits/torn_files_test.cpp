// Which files that differ after a boot count as edits.
#include <lockstep/mirror/edits/torn_files.hpp>

#include <tests/catch.hpp>

using namespace lockstep;
using namespace lockstep::sync;

namespace {

// Times, in their order.
constexpr std::int64_t long_ago = 10, recorded = 20, before_boot = 30, boot = 40, after_boot = 50;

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

enum class torn : std::uint8_t { never, if_empty, always };

struct change {
    const char* name;
    std::int64_t birth_ns, mtime_ns, ctime_ns;
    torn after_clean_stop, after_cut;
};

}  // namespace

TEST_CASE("an unread change may be torn only if its bytes are from before the boot") {
    const change c =
        GENERATE(change{"written before the boot", recorded, before_boot, before_boot, torn::if_empty, torn::always},
                 change{"unpacked before the boot", before_boot, long_ago, before_boot, torn::if_empty, torn::always},
                 change{"written before the boot, chown after it", before_boot, before_boot, after_boot, torn::if_empty,
                        torn::if_empty},
                 change{"unpacked before the boot, chown after it", before_boot, long_ago, after_boot, torn::if_empty,
                        torn::if_empty},
                 change{"written after the boot", recorded, after_boot, after_boot, torn::never, torn::never},
                 change{"cp -p after the boot", recorded, long_ago, after_boot, torn::never, torn::never},
                 change{"unpacked after the boot", after_boot, before_boot, after_boot, torn::never, torn::never});
    const bool was_cut = GENERATE(false, true);
    const bool is_empty = GENERATE(false, true);
    CAPTURE(c.name, was_cut, is_empty);
    journal_state state;
    state.boot = {boot, was_cut ? boot : 0};
    finding found;
    found.disk = {
        .type = file_type::regular, .inode = 7, .mtime_ns = c.mtime_ns, .ctime_ns = c.ctime_ns, .birth_ns = c.birth_ns};
    found.looks_torn = is_empty;
    const torn wanted = was_cut ? c.after_cut : c.after_clean_stop;
    CHECK(sync::detail::torn_files(state).may_be_torn(found, recorded_page()) ==
          (wanted == torn::always || (wanted == torn::if_empty && is_empty)));
}

TEST_CASE("cp -p of a recent archive after the boot is an edit, although the archive ends in zeros") {
    journal_state state;
    state.boot = {boot, boot};
    finding found;
    found.disk = recorded_page().disk;
    found.disk.size = 10240;
    found.disk.mtime_ns = before_boot;
    found.disk.ctime_ns = after_boot;
    found.looks_torn = true;
    CHECK_FALSE(sync::detail::torn_files(state).may_be_torn(found, recorded_page()));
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
