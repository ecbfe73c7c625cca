// The defaults of the optional calls of a file system.
#include <lockstep/concepts/with_defaults.hpp>

#include <tests/catch.hpp>
#include <tests/os/temporary_directory.hpp>
#include <tests/policies/minimal_file_system.hpp>

using namespace lockstep;

namespace {

/// A directory with the empty file `a`.
template <class FileSystem>
struct one_file {
    testing::temporary_directory place;
    FileSystem fs;
    typename FileSystem::directory dir = fs.open_directory(place.path()).value();
    typename FileSystem::file file = fs.open_file(dir, "a", open_mode::create_new, 0600).value();
    with_defaults<FileSystem> calls{fs};
};

struct files_with_own_syncs : os::posix_file_system {
    result<> sync_data(file& f) { return sync_file(f); }
    result<> sync_file(file& f) { return posix_file_system::sync_file(f); }
};

}  // namespace

TEST_CASE("required calls do the work of missing optional calls") {
    one_file<testing::minimal_file_system> w;
    const file_status before = w.calls.status_at(w.dir, "a", nullptr).value();
    REQUIRE(w.calls.set_mode_in(w.dir, w.file, 0640));
    CHECK(w.calls.status_at(w.dir, "a", &before).value().mode == 0640);
}

TEST_CASE("a file system without optional calls counts as a plain local volume") {
    one_file<testing::minimal_file_system> w;
    CHECK(w.calls.sharing(w.dir).empty());
    CHECK(w.calls.mount_id(w.dir).empty());
    CHECK(w.calls.mounts_below(w.dir).empty());
    CHECK(w.calls.mapped_writes_in(w.dir) == mapped_writes::unknown);
    CHECK_FALSE(w.calls.is_subvolume(w.dir));
    CHECK(w.calls.subvolume_number(w.dir) == 0);
    CHECK_FALSE(w.calls.is_own_name(w.dir, "lost+found"));
    CHECK_FALSE(w.calls.ignores_case(w.dir, "a"));
    CHECK_FALSE(w.calls.has_lost_name(w.dir, "b", w.file));
    CHECK(w.calls.generation(w.file) == 0);
    CHECK(w.calls.next_data(w.file, 7).value() == 7);
    CHECK(w.calls.open_files().value().empty());
    CHECK_FALSE(w.calls.prefers_volume_sync(w.dir, 1000));
}

TEST_CASE("a missing optional call without a substitute is unsupported") {
    one_file<testing::minimal_file_system> w;
    CHECK(w.calls.absolute_path(".").error() == errc::unsupported);
    CHECK(w.calls.allocated_bytes_at(w.dir, "a").error() == errc::unsupported);
    CHECK(w.calls.allocate(w.file, 4096).error() == errc::unsupported);
    CHECK(w.calls.open_synchronous(w.dir, "a").error() == errc::unsupported);
    CHECK(w.calls.is_open_elsewhere(w.file).error() == errc::unsupported);
    CHECK(w.calls.sync_volume(w.dir).error() == errc::unsupported);
}

TEST_CASE("an inherited optional call is made, unless it would bypass a replaced member") {
    one_file<files_with_own_syncs> w;
    CHECK(w.calls.has_lost_name(w.dir, "b", w.file));
    CHECK(w.calls.allocated_bytes_at(w.dir, "a").has_value());
    CHECK(w.calls.open_synchronous(w.dir, "a").error() == errc::unsupported);
    CHECK(w.calls.sync_volume(w.dir).error() == errc::unsupported);
}
