# Tests the promises to releases: the state of each one opens, and the last one's nodes and manual work with this code.
# Archives and binaries are in LOCKSTEP_RELEASED_DIR (default: ../shared/released), and in that path with "-library"
# appended. Sources come from the git history. A test that lacks its input is left out by name (docs/internals/testing.md).

set(last_release 86b1375a)

add_dependencies(test_released lockstep_main)
target_compile_definitions(test_released PRIVATE
    LOCKSTEP_PROGRAM="$<TARGET_FILE:lockstep_main>" LOCKSTEP_SOURCE_DIR="${PROJECT_SOURCE_DIR}")

add_test(NAME released_contents COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/contents.sh)
set_tests_properties(released_contents PROPERTIES TIMEOUT 60 LABELS released)
add_to_suites(everyday released_contents)

# add_released_test(TIER NAME SCRIPT ARGUMENT... [NEEDS TARGET...])
function(add_released_test tier name script)
    cmake_parse_arguments(PARSE_ARGV 3 arg "" "" NEEDS)
    add_test(NAME released_${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${arg_UNPARSED_ARGUMENTS})
    set_tests_properties(released_${name} PROPERTIES TIMEOUT 3600 LABELS released)
    add_to_suites(${tier} released_${name} NEEDS ${arg_NEEDS})
endfunction()

# The scripts compile without optimisation, with one of these.
set(compiler ${CMAKE_CXX_COMPILER} -std=c++23 -I${Boost_INCLUDE_DIRS} -I${CEREAL_INCLUDE_DIR} -I${XXHASH_INCLUDE_DIR})
set(options -G ${CMAKE_GENERATOR} -DCMAKE_BUILD_TYPE=None -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER}
    "-DCMAKE_CXX_FLAGS=${CMAKE_CXX_FLAGS} -O0" -DCMAKE_CXX_COMPILER_LAUNCHER=${LOCKSTEP_CCACHE})
set(work ${CMAKE_CURRENT_BINARY_DIR})

# --- the last release ---

add_released_test(thorough manual manual.sh ${last_release} ${work}/manual ${options})

add_executable(counting_node EXCLUDE_FROM_ALL ../consumer/counting_node.cpp)
target_link_libraries(counting_node PRIVATE lockstep_standard_cluster lockstep_warnings lockstep_quickest_build)
add_released_test(thorough cluster_upgrade cluster_upgrade.sh
    ${last_release} $<TARGET_FILE:counting_node> ${work}/cluster_upgrade ${compiler} NEEDS counting_node)
add_released_test(thorough kv_upgrade kv_upgrade.sh
    ${last_release} $<TARGET_FILE:lockstep-kv> ${work}/kv_upgrade ${compiler} NEEDS lockstep-kv)
add_released_test(thorough hosts_one_by_one hosts_upgrade.sh one_by_one
    ${last_release} $<TARGET_FILE:lockstep-sharded-kv> ${work}/hosts_upgrade ${compiler} NEEDS lockstep-sharded-kv)

# --- the stored state of earlier releases ---

add_released_test(thorough hosts_at_once hosts_upgrade.sh at_once
    a4af00e9 $<TARGET_FILE:lockstep-sharded-kv> ${work}/hosts_upgrade ${compiler} NEEDS lockstep-sharded-kv)
set_property(TEST released_hosts_one_by_one released_hosts_at_once APPEND PROPERTY LABELS groups)

# The two tests share their build of the release's library.
foreach(example kv sqlite)
    if(TARGET lockstep-${example})
        add_released_test(thorough example_${example} example.sh ${example} 85a4920d
            $<TARGET_FILE:lockstep-${example}> ${work}/examples ${options} NEEDS lockstep-${example})
        set_tests_properties(released_example_${example} PROPERTIES RESOURCE_LOCK released_examples)
    endif()
endforeach()

if(LOCKSTEP_INSTALL)
    list(APPEND options -DCMAKE_PREFIX_PATH=${PROJECT_BINARY_DIR}/tests/consumer/prefix)   # tests/consumer installs it
    add_released_test(thorough kv_directories user_program.sh kv_directories ${work}/kv_directories ${options})
    add_released_test(long ledger user_program.sh ledger ${work}/ledger ${options})
    set_tests_properties(released_kv_directories released_ledger PROPERTIES FIXTURES_REQUIRED installed_lockstep)
endif()
