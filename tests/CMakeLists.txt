# One executable for each area: test_<area> from tests/<area>/. One ctest entry for each test file: <area>_<name> runs
# the cases of <name>_test.cpp.

include(batch.cmake)

add_library(lockstep_test_main STATIC main.cpp skip.cpp)
set_source_files_properties(skip.cpp PROPERTIES COMPILE_DEFINITIONS LOCKSTEP_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
target_include_directories(lockstep_test_main PUBLIC ${PROJECT_SOURCE_DIR})
target_compile_definitions(lockstep_test_main PUBLIC CATCH_CONFIG_FAST_COMPILE)
target_link_libraries(lockstep_test_main
    PUBLIC lockstep_compiled Catch2::Catch2 lockstep_quickest_build PRIVATE lockstep_warnings)

# Extra libraries that each area links. The real node and the simulated node are each instantiated once, in the
# libraries of their programs.
set(libraries_of_certificates lockstep_standard_tls_cluster)
set(libraries_of_cluster lockstep_standard_cluster)
set(libraries_of_embed lockstep_real_node)
set(libraries_of_explore lockstep_sim_compiled)
set(libraries_of_groups lockstep_standard_groups lockstep_cluster_port lockstep_tls_compiled)
set(libraries_of_http lockstep_standard_cluster lockstep_cluster_port)
set(libraries_of_manual lockstep_standard_cluster)
set(libraries_of_mirror lockstep_sim_compiled)
set(libraries_of_node lockstep_real_node lockstep_standard_cluster)
set(libraries_of_os lockstep_tls_compiled)
set(libraries_of_policies lockstep_real_node)
set(libraries_of_program lockstep_program)
set(libraries_of_service lockstep_sim_service)
set(libraries_of_sim lockstep_sim_program)
set(libraries_of_spares lockstep_sim_compiled)

# Areas and entries that take long to build or to run. All others are everyday tests. Among those, the simulator and the
# real nodes run the code of member, mirror, snapshot and transfer.
set(long_tests embed explore groups manual member mirror policies service sim snapshot transfer traps
    content_chunker codec_tree_snapshot raft_cluster raft_changing_cluster
    cluster_preferred_leader program_rendezvous
    program_file_systems program_full_disk program_hosts program_mounts program_publish program_restored_state program_subvolumes)
set(thorough_tests program_embed)
# The address sanitizer sees most of the library in the simulator. These areas add foreign bytes and the real system.
set(address_tests certificates codec history http machine os service storage transport watch)
# The thread sanitizer also finds uses of freed memory in the real node.
set(threads_tests cluster groups node os)

# The tests of real nodes mostly wait, so they start first.
set(properties_of_program COST 1900)
set(properties_of_released COST 1900)
# Some tests in traps/ limit the latency of an edit, so they must not overlap with the write-heavy live_replication.
set(properties_of_traps RESOURCE_LOCK much_written COST 2500)
# Tests that need much CPU run at low priority beside the tests of real nodes. At the lowest, a busy machine would
# starve them until they time out.
set(lockstep_in_the_background nice -n 10)

set(file_test_seconds 900)
if(CMAKE_BUILD_TYPE STREQUAL "Debug")
    set(file_test_seconds 2700)
endif()

# add_file_test(AREA FILE): adds the ctest entry of a test file. Files of one name in one area share an entry.
function(add_file_test area file)
    cmake_path(GET file STEM stem)
    string(REGEX REPLACE "_test$" "" name ${area}_${stem})
    if(TEST ${name})
        return()
    endif()
    # Time out before ctest does, so that Catch names the hanging case and earlier failures.
    math(EXPR abort_after "${file_test_seconds} - 10")
    add_test(NAME ${name} COMMAND timeout --foreground --signal=ABRT ${abort_after}
        $<TARGET_FILE:test_${area}> --order decl --filenames-as-tags "[#${stem}]")   # Catch2 3.16 would shuffle
    set_tests_properties(${name} PROPERTIES TIMEOUT ${file_test_seconds} LABELS ${area} ${properties_of_${area}})
    set(suites everyday)
    foreach(tier long thorough)
        if(area IN_LIST ${tier}_tests OR name IN_LIST ${tier}_tests)
            set(suites ${tier})
        endif()
    endforeach()
    foreach(sanitizer address threads)
        if(area IN_LIST ${sanitizer}_tests AND NOT name IN_LIST long_tests)
            list(APPEND suites ${sanitizer})
        endif()
    endforeach()
    add_to_suites("${suites}" ${name} NEEDS test_${area} ${programs_of_${name}})
endfunction()
set(programs_of_program_embed lockstep-embed)
set(programs_of_manual_kv lockstep-kv)
set(programs_of_manual_kv_kills lockstep-kv)
set(programs_of_manual_tutorial manual_bank)
set(programs_of_manual_check_release manual_check_release)

file(GLOB areas CONFIGURE_DEPENDS LIST_DIRECTORIES true RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *)
list(REMOVE_ITEM areas consumer failpoints protobuf sqlite toolchains)
if(LOCKSTEP_PORTABLE)
    set(areas cluster)
endif()
foreach(area IN LISTS areas)
    if(NOT IS_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/${area})
        continue()
    endif()
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${area}/*.cpp)
    list(FILTER sources EXCLUDE REGEX "_main\\.cpp$")   # programs that tests start
    set(tests ${sources})
    list(FILTER tests INCLUDE REGEX "_test\\.cpp$")
    list(REMOVE_ITEM sources ${tests})
    batch_tests(batches ${area} ${tests})   # the other sources are compiled separately
    add_executable(test_${area} ${sources} ${batches})
    target_link_libraries(test_${area} PRIVATE lockstep_test_main ${libraries_of_${area}} lockstep_warnings)
    foreach(test IN LISTS tests)
        add_file_test(${area} ${test})
    endforeach()
endforeach()

if(LOCKSTEP_PORTABLE)
    return()
endif()

set(manual_dir ${PROJECT_BINARY_DIR}/generated/manual)   # the code blocks of the manual, as files
add_subdirectory(consumer)
add_subdirectory(failpoints)
add_subdirectory(groups/trial)
add_subdirectory(layers)
add_subdirectory(manual)
add_subdirectory(policies)
add_subdirectory(program)
add_subdirectory(protobuf)
add_subdirectory(released)
add_subdirectory(sqlite)
add_subdirectory(toolchains)
add_subdirectory(traps)
add_subdirectory(sim)
