#include <tests/catch.hpp>

#include <lockstep/storage/make_directories.hpp>
#include <tests/storage/storage_fixture.hpp>

using namespace lockstep;
using namespace lockstep::testing;

TEST_CASE("the name of a directory is synced even if an interrupted run has made it") {
    const temporary_directory top;
    os::posix_file_system base;
    faulty_files files{base};
    auto parent = base.open_directory(top.path()).value();
    REQUIRE(base.make_directory(parent, "state", 0700).has_value());

    REQUIRE(storage::make_directories(files, top.path() + "/state").has_value());
    CHECK(files.syncs() == 1);

    spit(top.path() + "/state/identity", "in use");
    REQUIRE(storage::make_directories(files, top.path() + "/state").has_value());
    CHECK(files.syncs() == 1);
}
