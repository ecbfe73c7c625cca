# A program that includes every former path of a header from an installed copy, and uses types from two of them.
cmake_minimum_required(VERSION 3.25)
project(former_paths CXX)
find_package(lockstep 0.1 REQUIRED)

# Only the table is used. The headers that it writes are not on the include path.
include(../../../include/former_paths.cmake)
set(includes ${lockstep_former_library_headers} ${lockstep_former_sim_headers})
list(FILTER includes INCLUDE REGEX "\\.hpp$")
list(TRANSFORM includes REPLACE "^.*/former_paths/(.*)$" "#include <\\1>")
list(JOIN includes "\n" includes)

file(CONFIGURE OUTPUT main.cpp CONTENT [[
#include <lockstep/mirror/status.hpp>
#include <lockstep/node/options.hpp>
#include <lockstep/sync/scanner.hpp>
@includes@

lockstep::sync::scan_target target;
lockstep::mirror_status status;

int main() {}
]] @ONLY)
add_executable(program ${PROJECT_BINARY_DIR}/main.cpp)
target_link_libraries(program PRIVATE lockstep::sim)
