# The code blocks and the examples of the manual in RELEASE, without those that need SQLite or Protocol Buffers.
cmake_minimum_required(VERSION 4.4)
project(released_manual LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 20)   # the manual allows it, so the library's targets must raise it
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

set(blocks ${PROJECT_BINARY_DIR}/blocks)
execute_process(COMMAND ${CMAKE_COMMAND} -DTO=${blocks} -P ${RELEASE}/tests/manual/code_blocks.cmake
    COMMAND_ERROR_IS_FATAL ANY)
add_subdirectory(${blocks} tutorial)   # it fetches the library

# add_program(NAME TARGET SOURCE...): links the program with lockstep::TARGET.
function(add_program name target)
    add_executable(${name} ${ARGN})
    target_include_directories(${name} PRIVATE ${RELEASE})
    target_link_libraries(${name} PRIVATE lockstep::${target})
endfunction()

add_program(folder compiled_folder ${blocks}/folder.cpp)
add_program(shards compiled_groups ${blocks}/shards.cpp)
add_program(simulate_shop compiled_sim ${blocks}/simulate_shop.cpp)

file(CONFIGURE OUTPUT boost_json.cpp CONTENT "#include <boost/json/src.hpp>\n" @ONLY)
add_program(kv compiled_tls_cluster ${RELEASE}/examples/kv/main.cpp ${PROJECT_BINARY_DIR}/boost_json.cpp)
add_program(embed lockstep ${RELEASE}/examples/embed/main.cpp)
add_program(follow_folder compiled_folder ${RELEASE}/examples/follow_folder/main.cpp)
add_program(job_queue compiled_cluster ${RELEASE}/examples/job_queue/main.cpp)
add_program(policies lockstep ${RELEASE}/examples/policies/main.cpp)
add_program(sharded_kv compiled_groups ${RELEASE}/examples/sharded_kv/main.cpp)
add_program(simulate_yours compiled_sim ${RELEASE}/examples/simulate_yours/main.cpp)

# The other blocks have no main().
set(lines batches counted following leading readme secure settings)
list(TRANSFORM lines REPLACE ".+" "#include \"blocks/\\0.hpp\"")
list(JOIN lines "\n" lines)
file(CONFIGURE OUTPUT recipes.cpp CONTENT "${lines}\n" @ONLY)
add_library(recipes OBJECT ${PROJECT_BINARY_DIR}/recipes.cpp)
target_link_libraries(recipes PRIVATE lockstep::compiled_tls_cluster)
