# Tests compatibility with releases: their stored data, their binaries, and users' programs written against them. These
# files are in LOCKSTEP_RELEASED_DIR (default: ../shared/released), and in that path with "-library" appended. Other
# tests take old sources from the git history. A test that lacks its input is left out by name (docs/internals/testing.md).

add_dependencies(test_released lockstep_main)
target_compile_definitions(test_released PRIVATE
    LOCKSTEP_PROGRAM="$<TARGET_FILE:lockstep_main>" LOCKSTEP_SOURCE_DIR="${PROJECT_SOURCE_DIR}")

add_test(NAME released_contents COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/contents.sh)
set_tests_properties(released_contents PROPERTIES TIMEOUT 60 LABELS released)
add_to_suites(everyday released_contents)

add_executable(counting_node EXCLUDE_FROM_ALL ../consumer/counting_node.cpp)
target_link_libraries(counting_node PRIVATE lockstep_standard_cluster lockstep_warnings lockstep_quickest_build)
add_test(NAME released_cluster_upgrade COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/cluster_upgrade.sh
    64d68e21 $<TARGET_FILE:counting_node> ${CMAKE_CURRENT_BINARY_DIR}/cluster_upgrade
    ${CMAKE_CXX_COMPILER} -I${Boost_INCLUDE_DIRS} -I${CEREAL_INCLUDE_DIR} -I${XXHASH_INCLUDE_DIR})
set_tests_properties(released_cluster_upgrade PROPERTIES TIMEOUT 900 LABELS released)
add_to_suites(thorough released_cluster_upgrade NEEDS counting_node)

add_test(NAME released_kv_upgrade COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/kv_upgrade.sh
    64d68e21 $<TARGET_FILE:lockstep-kv> ${CMAKE_CURRENT_BINARY_DIR}/kv_upgrade
    ${CMAKE_CXX_COMPILER} -I${Boost_INCLUDE_DIRS} -I${CEREAL_INCLUDE_DIR} -I${XXHASH_INCLUDE_DIR})
set_tests_properties(released_kv_upgrade PROPERTIES TIMEOUT 900 LABELS released)
add_to_suites(thorough released_kv_upgrade NEEDS lockstep-kv)

add_test(NAME released_hosts_upgrade COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/hosts_upgrade.sh
    a4af00e9 $<TARGET_FILE:lockstep-sharded-kv> ${CMAKE_CURRENT_BINARY_DIR}/hosts_upgrade
    ${CMAKE_CXX_COMPILER} -I${Boost_INCLUDE_DIRS} -I${CEREAL_INCLUDE_DIR} -I${XXHASH_INCLUDE_DIR})
set_tests_properties(released_hosts_upgrade PROPERTIES TIMEOUT 1800 LABELS "released;groups")
add_to_suites(thorough released_hosts_upgrade NEEDS lockstep-sharded-kv)

if(NOT LOCKSTEP_INSTALL)
    return()
endif()

# These tests compile the library without optimisation, from the copy that tests/consumer installs.
set(options -DCMAKE_PREFIX_PATH=${PROJECT_BINARY_DIR}/tests/consumer/prefix -DCMAKE_BUILD_TYPE=None
    -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER} "-DCMAKE_CXX_FLAGS=${CMAKE_CXX_FLAGS} -O0"
    -DCMAKE_CXX_COMPILER_LAUNCHER=${LOCKSTEP_CCACHE})

set(long_installed_tests ledger)

function(add_installed_test name)
    add_test(NAME released_${name} COMMAND ${ARGN})
    set_tests_properties(released_${name} PROPERTIES TIMEOUT 1800 LABELS released FIXTURES_REQUIRED installed_lockstep)
    if(name IN_LIST long_installed_tests)
        add_to_suites(long released_${name})
    else()
        add_to_suites(thorough released_${name})
    endif()
endfunction()

foreach(check kv kv_directories embed ledger)
    add_installed_test(${check} ${CMAKE_CURRENT_SOURCE_DIR}/user_program.sh
        ${check} ${CMAKE_CURRENT_BINARY_DIR}/${check} -G ${CMAKE_GENERATOR} ${options})
endforeach()

# The two tests share their builds of the library.
foreach(example kv sqlite)
    if(TARGET lockstep-${example})
        add_installed_test(example_${example} ${CMAKE_CURRENT_SOURCE_DIR}/example.sh ${example} 85a4920d
            $<TARGET_FILE:lockstep-${example}> ${CMAKE_CURRENT_BINARY_DIR}/examples -G ${CMAKE_GENERATOR} ${options})
        add_to_suites(thorough released_example_${example} NEEDS lockstep-${example})
        set_tests_properties(released_example_${example} PROPERTIES RESOURCE_LOCK released_examples)
    endif()
endforeach()
