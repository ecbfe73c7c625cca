# Sorts the tests into suites (docs/internals/testing.md), and lets each test build the programs that it needs. A suite is a label
# of ctest, and the target <suite>_tests builds its programs.
#
# Each test is in one of three tiers:
#   everyday    tests/run.sh runs them
#   long        each run of .ci/run adds one half of them
#   thorough    slow tests that seldom fail: .ci/run --full adds them
# Some tests also run with sanitizers, which take turns in .ci/run:
#   address     with the address and undefined-behaviour sanitizers
#   threads     with the thread sanitizer

foreach(suite everyday long thorough address threads)
    add_custom_target(${suite}_tests)
endforeach()

# add_to_suites(SUITES TEST... [NEEDS TARGET...]): call it in the directory that adds the tests.
function(add_to_suites suites)
    cmake_parse_arguments(PARSE_ARGV 1 arg "" "" NEEDS)
    set(tests ${arg_UNPARSED_ARGUMENTS})
    set_property(TEST ${tests} APPEND PROPERTY LABELS ${suites})
    set_property(TEST ${tests} PROPERTY SKIP_RETURN_CODE 77)   # of tests/skip.hpp and tests/skip.sh
    foreach(target IN LISTS arg_NEEDS)
        foreach(suite IN LISTS suites)
            add_dependencies(${suite}_tests ${target})
        endforeach()
        add_build_fixture(${target})
        set_property(TEST ${tests} APPEND PROPERTY FIXTURES_REQUIRED ${target})
    endforeach()
endfunction()

function(add_build_fixture target)
    get_property(exists GLOBAL PROPERTY fixture_of_${target} SET)
    if(exists)
        return()
    endif()
    set_property(GLOBAL PROPERTY fixture_of_${target} ON)
    add_test(NAME build_${target}
        COMMAND ${CMAKE_COMMAND} --build ${PROJECT_BINARY_DIR} --target ${target} --parallel ${lockstep_jobs_max})
    set_tests_properties(build_${target} PROPERTIES TIMEOUT 3600 RUN_SERIAL ON FIXTURES_SETUP ${target})
endfunction()
