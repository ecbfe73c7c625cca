# One executable and one ctest entry per area: test_<area> from tests/<area>/*.cpp.

include(batch.cmake)

add_library(lockstep_test_main STATIC main.cpp)
target_include_directories(lockstep_test_main PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(lockstep_test_main PUBLIC lockstep_compiled lockstep_catch lockstep_quickest_build PRIVATE lockstep_warnings)

# Extra libraries that each area links; absent targets are skipped. The real node and the simulated node are each
# instantiated once, in the libraries of their programs.
set(lockstep_test_needs_node lockstep_program)
set(lockstep_test_needs_http lockstep_program)
set(lockstep_test_needs_program lockstep_program)
set(lockstep_test_needs_sim lockstep_sim_program)
# The longest time that an area may take, in seconds, on two slow cores with sanitizers.
set(lockstep_test_timeout 900)
set(lockstep_test_timeout_layers 300)
# These test files get their own ctest entries, so that they run in parallel. Their tests mostly wait.
set(lockstep_test_parts_program barrier embed file_systems full_disk limits mounts publish restored_state status)
# Some tests in traps/ limit the latency of an edit, so they must not overlap with the write-heavy live_replication.
set(lockstep_test_properties_traps RESOURCE_LOCK much_written COST 2500)
set(lockstep_test_properties_program COST 1900)
set(lockstep_test_properties_released SKIP_REGULAR_EXPRESSION "skipped: ")
# Tests that need much CPU run at low priority beside the tests of real nodes, which mostly wait.
set(lockstep_in_the_background nice -n 19)

file(GLOB areas CONFIGURE_DEPENDS LIST_DIRECTORIES true
    RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/*)
foreach(area IN LISTS areas)
    if(NOT IS_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/${area} OR area MATCHES "^(consumer|failpoints)$")
        continue()
    endif()
    file(GLOB_RECURSE tests CONFIGURE_DEPENDS ${area}/*_test.cpp)
    if(NOT tests)
        continue()
    endif()
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${area}/*.cpp)
    list(REMOVE_ITEM sources ${tests})
    batch_tests(batches ${area} ${tests})   # the other sources are compiled separately
    add_executable(test_${area} ${sources} ${batches})
    target_link_libraries(test_${area} PRIVATE lockstep_test_main lockstep_sim_compiled lockstep_warnings)
    foreach(needed IN LISTS lockstep_test_needs_${area})
        if(TARGET ${needed})
            target_link_libraries(test_${area} PRIVATE ${needed})
        endif()
    endforeach()
    set(timeout ${lockstep_test_timeout})
    if(DEFINED lockstep_test_timeout_${area})
        set(timeout ${lockstep_test_timeout_${area}})
    endif()
    # Time out before ctest does, so that Catch names the hanging test and earlier failures.
    math(EXPR told "${timeout} - 10")
    set(command timeout --foreground --signal=ABRT ${told} $<TARGET_FILE:test_${area}> --filenames-as-tags)
    set(entries ${area})
    set(others "")
    foreach(part IN LISTS lockstep_test_parts_${area})
        add_test(NAME ${area}_${part} COMMAND ${command} "[#${part}_test]")
        list(APPEND entries ${area}_${part})
        string(APPEND others "~[#${part}_test]")
    endforeach()
    add_test(NAME ${area} COMMAND ${command} ${others})
    set_tests_properties(${entries} PROPERTIES TIMEOUT ${timeout} LABELS ${area} ${lockstep_test_properties_${area}})
    if(area MATCHES "^(sim|traps)$")   # one takes minutes to compile, the other to run
        long_tests(${area})
    else()
        add_dependencies(everyday_tests test_${area})
    endif()
endforeach()
long_tests(program_embed program_file_systems program_full_disk program_mounts)

# The thread sanitizer preset builds this target: the areas whose tests use several threads.
add_custom_target(tests_with_threads)
foreach(area os node)
    if(TARGET test_${area})
        add_dependencies(tests_with_threads test_${area})
    endif()
endforeach()

add_subdirectory(consumer)
add_subdirectory(failpoints)
add_subdirectory(layers)
add_subdirectory(program)
add_subdirectory(released)
add_subdirectory(traps)
add_subdirectory(sim)
