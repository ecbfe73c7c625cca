#include <tests/catch.hpp>

#include <lockstep/cluster/machine/spool_file.hpp>
#include <lockstep/os/posix_file_system.hpp>
#include <tests/os/temporary_directory.hpp>

#include <fstream>
#include <string>

using namespace lockstep;
using namespace lockstep::testing;

TEST_CASE("bytes that change in the spool file do not become a snapshot") {
    const temporary_directory directory;
    os::posix_file_system fs;
    spool_file spool(fs);
    REQUIRE(spool.create(directory.path()));
    REQUIRE(spool.append(as_bytes(std::string_view("first"))));
    REQUIRE(spool.append(as_bytes(std::string_view("second"))));
    std::fstream(directory.path() + "/" + std::string(spool_file_name)).seekp(6) << 'E' << std::flush;

    CHECK(spool.next(5).size() == 5);
    CHECK_FALSE(spool.done());
    (void)spool.next(6);
    CHECK(spool.error() == errc::corrupt);
}
