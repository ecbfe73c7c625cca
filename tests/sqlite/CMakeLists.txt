# The example sqlite, its benchmark, and the recipe of docs/stored_machines.md.

if(NOT TARGET lockstep-sqlite)
    return()
endif()

file(GLOB tests CONFIGURE_DEPENDS *_test.cpp)
batch_tests(batches sqlite ${tests})
add_executable(test_sqlite ${batches})
target_include_directories(test_sqlite PRIVATE ${PROJECT_BINARY_DIR}/generated)
target_link_libraries(test_sqlite
    PRIVATE lockstep_test_main lockstep_sqlite_store lockstep_standard_cluster lockstep_warnings)
add_test(NAME sqlite_store COMMAND test_sqlite)
add_to_suites(long sqlite_store NEEDS test_sqlite)

set(benchmark ${PROJECT_SOURCE_DIR}/bench/database)
set(nodes_test env PYTHONPATH=${benchmark} python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/nodes_test.py $<TARGET_FILE:lockstep-sqlite>)
add_test(NAME sqlite_interface COMMAND ${nodes_test} Interface Script Backup)
add_library(other_sqlite MODULE other_version.cpp)
add_test(NAME sqlite_damage COMMAND env OTHER_SQLITE=$<TARGET_FILE:other_sqlite> ${nodes_test} Damage)
add_test(NAME sqlite_full_disk COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/full_disk.sh ${nodes_test} FullDisk)
add_test(NAME sqlite_benchmark
    COMMAND python3 -B ${benchmark} --program $<TARGET_FILE:lockstep-sqlite> --mib 16 --kills 4 --restarts 1 --busy-machine)
set(node_tests sqlite_interface sqlite_damage sqlite_full_disk sqlite_benchmark)
add_to_suites(long ${node_tests} NEEDS lockstep-sqlite other_sqlite)

add_test(NAME sqlite_simulate COMMAND lockstep-sqlite-simulate)
add_to_suites(thorough sqlite_simulate NEEDS lockstep-sqlite-simulate)

set_property(TEST ${node_tests} APPEND PROPERTY LABELS program)
set_property(TEST sqlite_store sqlite_simulate ${node_tests} APPEND PROPERTY LABELS sqlite)
set_tests_properties(sqlite_store sqlite_simulate ${node_tests} PROPERTIES TIMEOUT 900)
