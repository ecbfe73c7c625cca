# Splits the tests into everyday tests, which tests/run.sh builds and runs, and long tests. A test is long if it takes
# minutes to build or to run. Long tests run with the thorough ones, and unlike those also under the sanitizers.

add_custom_target(everyday_tests)

# long_tests(TEST...): call in the directory that adds the tests.
function(long_tests)
    set_property(TEST ${ARGN} APPEND PROPERTY LABELS long)
    set_property(TEST ${ARGN} APPEND PROPERTY FIXTURES_REQUIRED everything)
endfunction()

add_test(NAME everything_built COMMAND ${CMAKE_COMMAND} --build ${PROJECT_BINARY_DIR} --parallel 2)
set_tests_properties(everything_built PROPERTIES TIMEOUT 3600 LABELS long RUN_SERIAL ON FIXTURES_SETUP everything)
