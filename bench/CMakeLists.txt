# Benchmarks, built by the target `benchmarks` and run by hand (bench/README.md). Each bench/*.cpp is a Google
# Benchmark program.

add_custom_target(benchmarks)

file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
foreach(source IN LISTS sources)
    cmake_path(GET source STEM name)
    add_executable(bench_${name} ${source})
    target_link_libraries(bench_${name}
        PRIVATE lockstep_compiled benchmark::benchmark_main lockstep_warnings)
    add_dependencies(benchmarks bench_${name})
endforeach()

file(CONFIGURE OUTPUT tls_cluster.cpp CONTENT "#include <lockstep/cluster/embed/impl/standard_tls_cluster.ipp>\n" @ONLY)
add_library(bench_standard_cluster STATIC ${PROJECT_BINARY_DIR}/generated/standard_cluster.cpp tls_cluster.cpp)
target_compile_definitions(bench_standard_cluster INTERFACE LOCKSTEP_COMPILED LOCKSTEP_COMPILED_TLS_CLUSTER)
target_link_libraries(bench_standard_cluster PUBLIC lockstep_tls_compiled PRIVATE lockstep_warnings)

target_link_libraries(bench_state_hashing PRIVATE bench_standard_cluster)
target_include_directories(bench_state_hashing PRIVATE ${PROJECT_SOURCE_DIR})

# Measures latency with three node processes: build/<preset>/bench/replication_latency.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/replication_latency/*.cpp)
add_executable(bench_replication_latency ${sources})
set_target_properties(bench_replication_latency PROPERTIES OUTPUT_NAME replication_latency UNITY_BUILD ON)
set_source_files_properties(replication_latency/commit_node.cpp replication_latency/cluster_node.cpp
    PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_link_libraries(bench_replication_latency
    PRIVATE lockstep_program bench_standard_cluster benchmark::benchmark range-v3::range-v3 lockstep_warnings)

# Measures the cost of many small files, with the same node processes: build/<preset>/bench/many_files.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/many_files/*.cpp)
add_executable(bench_many_files ${sources} replication_latency/arrivals.cpp
    replication_latency/child.cpp replication_latency/file_node.cpp)
set_target_properties(bench_many_files PROPERTIES OUTPUT_NAME many_files UNITY_BUILD ON)
target_link_libraries(bench_many_files PRIVATE lockstep_program CLI11::CLI11 lockstep_warnings)

# Measures the use of slow and long links, with the same node processes: build/<preset>/bench/slow_links.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/slow_links/*.cpp)
add_executable(bench_slow_links ${sources} many_files/file_set.cpp many_files/node_set.cpp
    replication_latency/arrivals.cpp replication_latency/child.cpp replication_latency/file_node.cpp)
set_target_properties(bench_slow_links PROPERTIES OUTPUT_NAME slow_links UNITY_BUILD ON)
target_link_libraries(bench_slow_links PRIVATE lockstep_program CLI11::CLI11 lockstep_warnings)

# Measures the speed of the simulator: build/<preset>/bench/simulator.
add_executable(bench_simulator ${CMAKE_CURRENT_SOURCE_DIR}/simulator/main.cpp
    ${PROJECT_SOURCE_DIR}/sim/commands/operator_new.cpp)
set_target_properties(bench_simulator PROPERTIES OUTPUT_NAME simulator)
target_link_libraries(bench_simulator PRIVATE lockstep_sim_program CLI11::CLI11 range-v3::range-v3 lockstep_warnings)

add_dependencies(benchmarks bench_replication_latency bench_many_files bench_slow_links bench_simulator)

# Smoke tests: each benchmark must run and print all its fields. They do not check speed.
add_test(NAME bench
    COMMAND ${CMAKE_COMMAND} -DPROGRAM=$<TARGET_FILE:bench_replication_latency>
        -DDIRECTORY=${CMAKE_CURRENT_BINARY_DIR} -P ${CMAKE_CURRENT_SOURCE_DIR}/smoke_test.cmake)
add_test(NAME bench_many_files
    COMMAND ${CMAKE_COMMAND} -DPROGRAM=$<TARGET_FILE:bench_many_files>
        -DDIRECTORY=${CMAKE_CURRENT_BINARY_DIR} -P ${CMAKE_CURRENT_SOURCE_DIR}/many_files/smoke_test.cmake)
add_test(NAME bench_slow_links
    COMMAND ${CMAKE_COMMAND} -DPROGRAM=$<TARGET_FILE:bench_slow_links>
        -DDIRECTORY=${CMAKE_CURRENT_BINARY_DIR} -P ${CMAKE_CURRENT_SOURCE_DIR}/slow_links/smoke_test.cmake)
add_test(NAME bench_simulator
    COMMAND ${CMAKE_COMMAND} -DPROGRAM=$<TARGET_FILE:bench_simulator> -P ${CMAKE_CURRENT_SOURCE_DIR}/simulator/smoke_test.cmake)
set_tests_properties(bench bench_many_files bench_slow_links bench_simulator PROPERTIES TIMEOUT 300 LABELS bench)
add_to_suites(thorough bench NEEDS bench_replication_latency)   # it also has a turn in .ci/run
add_to_suites(thorough bench_many_files bench_slow_links bench_simulator NEEDS benchmarks)

foreach(shape readers witness)
    add_test(NAME bench_${shape} COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/compare/shapes.py ${shape}
        --lockstep $<TARGET_FILE:lockstep_main> --readers 2 --edits 2 --mib 64)
    set_tests_properties(bench_${shape} PROPERTIES TIMEOUT 300 LABELS "bench;program")
    add_to_suites(thorough bench_${shape} NEEDS lockstep_main)
endforeach()

# Measures many groups on three hosts: python3 bench/groups.
file(CONFIGURE OUTPUT standard_groups.cpp CONTENT "#include <lockstep/cluster/groups/embed/impl/standard_groups.ipp>\n" @ONLY)
add_library(bench_standard_groups STATIC standard_groups.cpp)
target_compile_definitions(bench_standard_groups INTERFACE LOCKSTEP_COMPILED_GROUPS)
target_link_libraries(bench_standard_groups PUBLIC lockstep_compiled PRIVATE lockstep_warnings)
add_executable(bench_groups groups/host.cpp groups/syncs.cpp)
set_target_properties(bench_groups PROPERTIES OUTPUT_NAME groups_host)
target_link_libraries(bench_groups PRIVATE bench_standard_groups bench_standard_cluster lockstep_warnings)
add_dependencies(benchmarks bench_groups)
add_test(NAME bench_groups COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/groups --program $<TARGET_FILE:bench_groups>
    --turns 2 --seconds 0.3 --some 4 --many 12)
set_tests_properties(bench_groups PROPERTIES TIMEOUT 900 LABELS "bench;groups")
add_to_suites(thorough bench_groups NEEDS bench_groups)

# The comparison with peers is a Python program: python3 bench/compare.
set(compare_test python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/compare/smoke_test.py $<TARGET_FILE:lockstep_main>
    ${CMAKE_CURRENT_BINARY_DIR})
add_test(NAME bench_compare COMMAND ${compare_test})
add_test(NAME bench_compare_peers COMMAND ${compare_test} $<TARGET_FILE:bench_replication_latency>)
set_tests_properties(bench_compare bench_compare_peers PROPERTIES TIMEOUT 900 LABELS "bench;program")
add_to_suites(long bench_compare NEEDS lockstep_main)
add_to_suites(thorough bench_compare_peers NEEDS lockstep_main bench_replication_latency)
