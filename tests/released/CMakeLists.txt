# Tests compatibility with releases: their stored data, their binaries, and a user's program written against them. These
# files are in LOCKSTEP_RELEASED_DIR (default: ../shared/released). Without them the tests are skipped.

add_dependencies(test_released lockstep_main)
target_compile_definitions(test_released PRIVATE
    LOCKSTEP_PROGRAM="$<TARGET_FILE:lockstep_main>" LOCKSTEP_SOURCE_DIR="${PROJECT_SOURCE_DIR}")

if(LOCKSTEP_INSTALL)
    add_test(NAME released_user_program COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/user_program.sh
        ${PROJECT_SOURCE_DIR} ${CMAKE_BINARY_DIR}/tests/consumer/prefix ${CMAKE_CURRENT_BINARY_DIR}/user_program
        -G ${CMAKE_GENERATOR} -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER} "-DCMAKE_CXX_FLAGS=${CMAKE_CXX_FLAGS} -O0"
        -DCMAKE_CXX_COMPILER_LAUNCHER=${LOCKSTEP_CCACHE})
    set_tests_properties(released_user_program PROPERTIES TIMEOUT 900 LABELS released FIXTURES_REQUIRED installed_lockstep)
    add_to_suites(thorough released_user_program)
endif()
