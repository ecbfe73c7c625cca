# The program of docs/groups.md, against an installed copy. MANUAL is the directory of the manual's code blocks.
cmake_minimum_required(VERSION 4.4)
project(groups_consumer LANGUAGES CXX)

find_package(lockstep REQUIRED)
add_executable(shards ${MANUAL}/shards.cpp)
target_link_libraries(shards PRIVATE lockstep::compiled_groups)
add_executable(key key.cpp)
target_link_libraries(key PRIVATE lockstep::compiled_tls_groups)

enable_testing()
add_test(NAME key COMMAND key)
add_test(NAME empty COMMAND ${CMAKE_COMMAND} -E rm -rf data)
add_test(NAME found COMMAND shards --found)
add_test(NAME reopen COMMAND shards)
set_tests_properties(found PROPERTIES DEPENDS empty TIMEOUT 120 PASS_REGULAR_EXPRESSION "shard 16 counts 1\n")
set_tests_properties(reopen PROPERTIES DEPENDS found TIMEOUT 120 PASS_REGULAR_EXPRESSION "shard 16 counts 2\n")
