# Tests the known pitfalls of watching a directory, on three nodes of the real program.

if(NOT TARGET test_traps)
    return()
endif()

add_dependencies(test_traps lockstep_main)
target_compile_definitions(test_traps PRIVATE LOCKSTEP_PROGRAM="$<TARGET_FILE:lockstep_main>")
# The test of editors' saves relaxes its checks if a busy machine delays the editor, so it also runs alone.
add_test(NAME traps_alone COMMAND test_traps "row 8:*")
set_tests_properties(traps_alone PROPERTIES TIMEOUT 120 LABELS thorough RUN_SERIAL ON FIXTURES_REQUIRED everything)
