// Stops a change of owner, ACL and attributes after each of its calls, on a real disk. No state may grant more than the
// two versions, and the next start must propose nothing.
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/recovery/recovery.hpp>
#include <lockstep/folder/mirror/scan/scanner.hpp>
#include <lockstep/folder/mirror/write/materialiser.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <tests/catch.hpp>
#include <tests/mirror/memory_journal.hpp>
#include <tests/os/temporary_directory.hpp>
#include <tests/skip.hpp>

#include <fcntl.h>
#include <sys/fsuid.h>
#include <unistd.h>

#include <bitset>
#include <fstream>

using namespace lockstep;
namespace mirror = lockstep::sync;  // <unistd.h> has a function sync()

namespace {

struct process_killed {};
enum class fault : std::uint8_t { kill, refusal };

/// The change with the number `changes_left` meets the fault.
struct failing_disk : os::posix_file_system {
    using real = os::posix_file_system;
    result<> set_owner(file& f, const file_owner& o) { return passes() ? real::set_owner(f, o) : refused; }
    result<> set_mode_and_mask(file& f, std::uint32_t m) { return passes() ? real::set_mode_and_mask(f, m) : refused; }
    result<> set_acl(file& f, acl_kind k, const acl_entries& a) { return passes() ? real::set_acl(f, k, a) : refused; }
    result<> set_xattr(file& f, const std::string& name, const std::string* value) {
        return passes() ? real::set_xattr(f, name, value) : refused;
    }
    template <class Handle>
    result<> set_mode(Handle& opened, std::uint32_t mode) {
        ++modes_set;
        return real::set_mode(opened, mode);
    }
    template <class Handle>
    result<> set_mode_in(const directory& parent, Handle& opened, std::uint32_t mode) {
        ++modes_set;
        return real::set_mode_in(parent, opened, mode);
    }
    bool passes() {
        if (--changes_left == 0 && kind == fault::kill) throw process_killed{};
        return changes_left != 0;
    }
    const error_code refused = errc::rights_refused;
    fault kind = fault::kill;
    int changes_left = 0;
    int modes_set = 0;
};

constexpr folder::metadata_scope scope{owner_matching::numbers, true};
constexpr std::uint32_t owner = 63000, ann = 63001, ben = 63002;

mirror::detail::disk_rights version(int number, bool is_directory) {
    const acl_entries denies_ann{{acl_tag::user, {ann}, 0}, {acl_tag::owning_group, {}, 6}, {acl_tag::mask, {}, 6}};
    const acl_entries plain{{acl_tag::owner, {}, 7}, {acl_tag::owning_group, {}, 5}, {acl_tag::others, {}, 0}};
    const file_acls listed{denies_ann, is_directory ? plain : acl_entries(), is_directory};
    switch (number) {
        case 0: return {0760, {file_owner{{owner}, {ben}}, file_acls{}, file_xattrs{{"user.a", "1"}}}};
        case 1: return {0700, {file_owner{{owner}, {ann}}, file_acls{}, file_xattrs{{"user.b", "2"}, {"user.c", ""}}}};
        default: return {is_directory ? 01764u : 0764u, {file_owner{{owner}, {ann}}, listed, file_xattrs{}}};
    }
}

struct one_entry {
    explicit one_entry(bool is_directory) {
        std::filesystem::create_directories(top.path() + "/.lockstep/staging");
        std::filesystem::permissions(top.path(), std::filesystem::perms(0755));
        std::ofstream(top.path() + "/.lockstep/marker") << root.marker;
        wanted = {{{node_id(2), 1}, 1},
                  {root_entry, "e"},
                  is_directory ? folder::entry_type::directory : folder::entry_type::file,
                  0,
                  0,
                  is_directory ? content_hash() : sha256(byte_view()),
                  0,
                  {},
                  log_index(1),
                  log_index(1)};
    }

    /// Commits a version, and takes the step to it.
    mirror::disk_outcome write(int number) {
        using kind = mirror::disk_action::kind;
        const bool is_directory = wanted.type == folder::entry_type::directory;
        wanted.mode = version(number, is_directory).mode;
        wanted.metadata = version(number, is_directory).metadata;
        committed.put(wanted);
        mirror::disk_action step;
        step.expected = local.find(wanted.id);
        step.what = step.expected ? kind::set_attributes : is_directory ? kind::make_directory : kind::write;
        step.entry = wanted.id;
        step.path = "e";
        step.record = step.expected.value_or(mirror::local_record());
        static_cast<folder::local_entry&>(step.record) = {
            wanted.id,    wanted.where, wanted.type, wanted.mode,    0, wanted.hash, 0,
            log_index(1), log_index(1), false,       wanted.metadata};
        return mirror::run_batch(fs, journal, {.root = root, .actions = {step}, .nonce = ++batches, .scope = scope})
            .outcomes.at(0);
    }

    /// Recovers and scans. Returns the edits that the node proposes.
    std::vector<folder::command> restart() {
        mirror::journal_state state;
        for (const byte_buffer& record : journal.records) REQUIRE(mirror::replay_record(state, record));
        mirror::scan_request request;
        request.root = root;
        request.local = mirror::run_recovery(fs, root, state, {.now = committed, .scope = scope}).state.synced;
        request.committed = committed;
        request.targets = {mirror::whole_directory()};
        request.rights = {scope};
        mirror::edit_tracker tracker;
        tracker.start({node_id(1), 1}, request.local);
        for (const mirror::finding& found : mirror::run_scan(fs, request).findings) tracker.find(found, 1);
        local = tracker.local();
        return tracker.take_commands();
    }

    /// Whether the kernel lets Ann and Ben read and write. Each has a group of the same number.
    std::bitset<4> granted() {
        const auto parent = fs.open_directory(top.path()).value();
        std::bitset<4> all;
        for (std::size_t i = 0; i < all.size(); ++i) {
            ::setfsgid(i < 2 ? ann : ben);
            ::setfsuid(i < 2 ? ann : ben);
            all[i] = ::faccessat(parent.native_handle(), "e", i % 2 == 0 ? R_OK : W_OK, AT_EACCESS) == 0;
            ::setfsuid(::geteuid());
            ::setfsgid(::getegid());
        }
        return all;
    }

    file_metadata on_disk() {
        return fs.read_metadata(fs.open_entry(fs.open_directory(top.path()).value(), "e").value(), scope.parts())
            .value();
    }

    testing::temporary_directory top;
    const mirror::root_location root{top.path(), "m"};
    failing_disk fs;
    sync_test::memory_journal journal;
    folder::entry wanted;
    folder::tree committed;
    mirror::local_tree local;
    std::uint64_t batches = 0;
};

bool can_run() {
    one_entry trial(/*is_directory=*/false);
    const bool can = trial.fs.may_set_owners() && !trial.write(1).error && !trial.on_disk().xattrs->empty();
    if (!can) report_skip("it needs root, and extended attributes");
    return can;
}

}  // namespace

TEST_CASE("a step makes no needless chmod, which could undo that of a user") {
    if (!can_run()) return;
    one_entry file(/*is_directory=*/false);
    file.write(1);
    file.fs.modes_set = 0;
    for (const int number : {1, 2}) {
        file.restart();
        CHECK(file.write(number).what == mirror::disk_outcome::status::done);
        CHECK(file.fs.modes_set == 0);
    }
}

TEST_CASE("a change of metadata that stops at any call grants nothing new, and is never proposed") {
    if (!can_run()) return;
    const bool is_directory = GENERATE(false, true);
    const fault kind = GENERATE(fault::kill, fault::refusal);
    const int from = GENERATE(0, 1, 2), distance = GENERATE(1, 2), to = (from + distance) % 3;
    for (int call = 1;; ++call) {
        CAPTURE(is_directory, kind, from, to, call);
        one_entry e(is_directory);
        e.local.put(e.write(from).record);
        const auto before = e.granted();
        e.fs.kind = kind;
        e.fs.changes_left = call;
        try {
            const mirror::disk_outcome outcome = e.write(to);
            if (e.fs.changes_left > 0) break;
            if (outcome.error) CHECK(e.on_disk() == version(from, is_directory).metadata);
            else CHECK(has_unequal_xattrs(outcome.record));
        } catch (const process_killed&) {
        }
        const auto between = e.granted();
        CHECK(e.restart().empty());
        const mirror::disk_outcome again = e.write(to);
        REQUIRE(again.what == mirror::disk_outcome::status::done);
        CHECK((e.on_disk() == *e.wanted.metadata || (kind == fault::refusal && has_unequal_xattrs(again.record))));
        CHECK((between & ~(before | e.granted())).none());
    }
}

TEST_CASE("a user's chown after a half-made change is proposed, and nothing else") {
    if (!can_run()) return;
    one_entry e(GENERATE(false, true));
    e.local.put(e.write(0).record);
    e.fs.changes_left = 3;
    CHECK_THROWS_AS(e.write(2), process_killed);
    REQUIRE(::chown((e.top.path() + "/e").c_str(), ben, ben) == 0);
    const auto edits = e.restart();
    REQUIRE(edits.size() == 1);
    CHECK(edits[0].changes == folder::metadata_changes{.sets = owner_part});
    CHECK_FALSE(edits[0].sets_mode);
}
