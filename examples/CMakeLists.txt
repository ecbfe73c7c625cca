# The library examples use the header-only target, as an outside project would.
add_executable(lockstep-embed embed/main.cpp)
target_link_libraries(lockstep-embed PRIVATE lockstep::lockstep lockstep_warnings lockstep_quickest_build)

add_executable(lockstep-follow-folder follow_folder/main.cpp)
target_link_libraries(lockstep-follow-folder PRIVATE lockstep::lockstep lockstep_warnings lockstep_quickest_build)
add_test(NAME example_follow_folder
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/follow_folder/test.sh $<TARGET_FILE:lockstep-follow-folder>)
set_tests_properties(example_follow_folder PROPERTIES TIMEOUT 300 LABELS embed)
add_to_suites(thorough example_follow_folder NEEDS lockstep-follow-folder)

add_library(lockstep_kv_http STATIC kv/http_server.cpp)
target_link_libraries(lockstep_kv_http PRIVATE lockstep_compiled lockstep_warnings lockstep_quickest_build)

# Another project would link lockstep::compiled_tls_cluster, lockstep::compiled_cluster_port and Boost::json.
add_executable(lockstep-kv kv/main.cpp)
target_link_libraries(lockstep-kv
    PRIVATE lockstep_kv_http lockstep_standard_tls_cluster lockstep_cluster_port lockstep_warnings lockstep_quickest_build)

add_executable(lockstep-sharded-kv sharded_kv/main.cpp)
target_link_libraries(lockstep-sharded-kv
    PRIVATE lockstep_kv_http lockstep_standard_groups lockstep_warnings lockstep_quickest_build)
add_test(NAME example_sharded_kv COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/sharded_kv/demo.sh $<TARGET_FILE:lockstep-sharded-kv>)
set_tests_properties(example_sharded_kv PROPERTIES TIMEOUT 600 LABELS groups)
add_to_suites(long example_sharded_kv NEEDS lockstep-sharded-kv)

add_subdirectory(policies)
add_subdirectory(sqlite)

# These examples show how to simulate your own state machine and your own policy.
add_executable(lockstep-simulate-yours simulate_yours/main.cpp)
target_link_libraries(lockstep-simulate-yours PRIVATE lockstep_sim_compiled lockstep_warnings lockstep_quickest_build)
add_test(NAME example_simulate_yours COMMAND lockstep-simulate-yours)

add_executable(lockstep-simulate-your-storage simulate_your_storage/main.cpp)
target_link_libraries(lockstep-simulate-your-storage
    PRIVATE lockstep_compiled lockstep_sim_compiled lockstep_warnings lockstep_quickest_build)
file(MAKE_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/storage)
add_test(NAME example_simulate_your_storage COMMAND lockstep-simulate-your-storage ${CMAKE_CURRENT_BINARY_DIR}/storage 200)
set_tests_properties(example_simulate_yours example_simulate_your_storage PROPERTIES TIMEOUT 300 LABELS sim)
add_to_suites(thorough example_simulate_yours NEEDS lockstep-simulate-yours)
add_to_suites(thorough example_simulate_your_storage NEEDS lockstep-simulate-your-storage)

add_executable(lockstep-kv-simulate kv/simulate.cpp)
target_link_libraries(lockstep-kv-simulate PRIVATE lockstep_sim_nodes lockstep_warnings lockstep_quickest_build)
add_test(NAME example_kv_simulate COMMAND lockstep-kv-simulate 2000)
set_tests_properties(example_kv_simulate PROPERTIES TIMEOUT 900 LABELS sim)
add_to_suites(thorough example_kv_simulate NEEDS lockstep-kv-simulate)

# One service, on real nodes and in the simulator. g++ warns about each coroutine in a header that holds a lambda.
add_executable(lockstep-job-queue job_queue/main.cpp)
target_link_libraries(lockstep-job-queue PRIVATE lockstep_standard_cluster)
add_executable(lockstep-job-queue-simulate job_queue/simulate.cpp)
target_link_libraries(lockstep-job-queue-simulate PRIVATE lockstep_sim_service)
foreach(program lockstep-job-queue lockstep-job-queue-simulate)
    target_link_libraries(${program} PRIVATE lockstep_warnings lockstep_quickest_build)
    target_compile_options(${program} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
endforeach()
add_test(NAME example_job_queue COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/job_queue/demo.sh $<TARGET_FILE:lockstep-job-queue>)
add_test(NAME example_job_queue_seeds COMMAND lockstep-job-queue-simulate 1000)
add_test(NAME example_job_queue_retry COMMAND lockstep-job-queue-simulate --retry-without-session 50)
add_test(NAME example_job_queue_fence COMMAND lockstep-job-queue-simulate --work-without-fence 50)
set_tests_properties(example_job_queue_retry PROPERTIES PASS_REGULAR_EXPRESSION "queued twice.*async_apply")
set_tests_properties(example_job_queue_fence PROPERTIES PASS_REGULAR_EXPRESSION "went back.*async_lead.*publishes")
set_tests_properties(example_job_queue example_job_queue_seeds example_job_queue_retry example_job_queue_fence
    PROPERTIES TIMEOUT 900 LABELS service)
add_to_suites(long example_job_queue_retry example_job_queue_fence NEEDS lockstep-job-queue-simulate)
add_to_suites(thorough example_job_queue_seeds NEEDS lockstep-job-queue-simulate)
add_to_suites(thorough example_job_queue NEEDS lockstep-job-queue)

# The program `lockstep`. Everything but its main() is in libraries, so that tests and benchmarks use the one
# instantiation of the real node.

set(node_sources real_node.cpp disk_jobs.cpp describe_entry.cpp process_limits.cpp spare_memory.cpp)
list(TRANSFORM node_sources PREPEND lockstep/run/)
target_sources(lockstep_real_node PRIVATE ${node_sources})
target_include_directories(lockstep_real_node PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(lockstep_real_node PUBLIC lockstep_tls_compiled PRIVATE lockstep_warnings lockstep_quick_build)
set_target_properties(lockstep_real_node PROPERTIES ${lockstep_joined})

file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} lockstep/*.cpp)
list(REMOVE_ITEM sources lockstep/main.cpp ${node_sources})
add_library(lockstep_program STATIC ${sources})
# As shared libraries, spdlog and fmt would bring a second C++ runtime into the program.
target_compile_definitions(lockstep_program PUBLIC FMT_HEADER_ONLY)
target_link_libraries(lockstep_program
    PUBLIC lockstep_real_node CLI11::CLI11 spdlog::spdlog_header_only PRIVATE lockstep_warnings lockstep_quick_build)
# The commands are compiled together, because headers take most of the time.
set_target_properties(lockstep_program PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)

add_executable(lockstep_main lockstep/main.cpp)
set_target_properties(lockstep_main PROPERTIES OUTPUT_NAME lockstep RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
target_link_libraries(lockstep_main PRIVATE lockstep_program lockstep_own_runtime lockstep_warnings lockstep_quickest_build)
install(TARGETS lockstep_main)

if(PROJECT_IS_TOP_LEVEL)
    add_subdirectory(lockstep/package)
endif()
