# Tests the known pitfalls of watching a directory, on three nodes of the real program.

add_dependencies(test_traps lockstep_main)
target_compile_definitions(test_traps PRIVATE LOCKSTEP_PROGRAM="$<TARGET_FILE:lockstep_main>")
