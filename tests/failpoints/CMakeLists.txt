# Runs the real program on a real disk, and kills it or injects an error at the Nth intercepted call. This spot-checks
# the simulator's results. Sanitizer builds omit the test, because their runtime must be loaded before the shim.

if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")
    return()
endif()

add_library(lockstep_failpoints MODULE shim.cpp)
target_link_libraries(lockstep_failpoints PRIVATE lockstep_warnings ${CMAKE_DL_LIBS})

add_executable(test_failpoints failpoints_test.cpp)
add_dependencies(test_failpoints lockstep_main lockstep_failpoints)
target_link_libraries(test_failpoints PRIVATE lockstep_test_main lockstep_warnings)
target_compile_definitions(test_failpoints PRIVATE
    LOCKSTEP_PROGRAM="$<TARGET_FILE:lockstep_main>" LOCKSTEP_FAILPOINTS="$<TARGET_FILE:lockstep_failpoints>")
add_test(NAME failpoints COMMAND test_failpoints)
set_tests_properties(failpoints PROPERTIES TIMEOUT 300 LABELS program COST 2000)
add_to_suites(thorough failpoints NEEDS test_failpoints)
