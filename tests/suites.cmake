# Sorts the tests into three tiers (docs/testing.md), and lets each test build the programs that it needs.
#
#   everyday   tests/run.sh runs them
#   long       every run of .ci/run adds them
#   thorough   slow tests that seldom fail: .ci/run --full adds them

# Each of these targets builds what the tests of its tier need.
foreach(tier everyday long thorough)
    add_custom_target(${tier}_tests)
endforeach()

cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
set(LOCKSTEP_JOBS ${cores} CACHE STRING "Compilers that run at a time when a test builds its programs")

# set_tier(TIER TEST... [NEEDS TARGET...]): call it once for each test, in the directory that adds the test.
function(set_tier tier)
    cmake_parse_arguments(PARSE_ARGV 1 arg "" "" NEEDS)
    set(tests ${arg_UNPARSED_ARGUMENTS})
    set_property(TEST ${tests} APPEND PROPERTY LABELS ${tier})
    set_property(TEST ${tests} PROPERTY SKIP_RETURN_CODE 77)   # of tests/skip.hpp and tests/skip.sh
    foreach(target IN LISTS arg_NEEDS)
        add_dependencies(${tier}_tests ${target})
        set_property(TEST ${tests} APPEND PROPERTY FIXTURES_REQUIRED ${target})
        get_property(has_fixture GLOBAL PROPERTY fixture_of_${target} SET)
        if(NOT has_fixture)
            set_property(GLOBAL PROPERTY fixture_of_${target} ON)
            add_test(NAME build_${target}
                COMMAND ${CMAKE_COMMAND} --build ${PROJECT_BINARY_DIR} --target ${target} --parallel ${LOCKSTEP_JOBS})
            set_tests_properties(build_${target} PROPERTIES TIMEOUT 3600 RUN_SERIAL ON FIXTURES_SETUP ${target})
        endif()
    endforeach()
endfunction()
