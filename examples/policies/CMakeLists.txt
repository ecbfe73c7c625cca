# Another project would link lockstep::lockstep.
add_executable(lockstep-policies main.cpp)
target_include_directories(lockstep-policies PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(lockstep-policies PRIVATE lockstep_real_node lockstep_warnings lockstep_quickest_build)
set_target_properties(lockstep-policies PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/examples)

add_test(NAME example_policies COMMAND lockstep-policies)
set_tests_properties(example_policies PROPERTIES TIMEOUT 300 LABELS policies)
add_to_suites(long example_policies NEEDS lockstep-policies)
