# The library examples use the header-only target, as an outside project would.
add_executable(lockstep-embed embed/main.cpp)
target_link_libraries(lockstep-embed PRIVATE lockstep::lockstep lockstep_warnings lockstep_quickest_build)

# These examples show how to simulate your own state machine and your own policy.
add_executable(lockstep-simulate-yours simulate_yours/main.cpp)
target_link_libraries(lockstep-simulate-yours PRIVATE lockstep_sim_compiled lockstep_warnings lockstep_quickest_build)
add_test(NAME example_simulate_yours COMMAND lockstep-simulate-yours)

add_executable(lockstep-simulate-your-storage simulate_your_storage/main.cpp)
target_link_libraries(lockstep-simulate-your-storage PRIVATE lockstep_sim_compiled lockstep_warnings lockstep_quickest_build)
file(MAKE_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/storage)
add_test(NAME example_simulate_your_storage COMMAND lockstep-simulate-your-storage ${CMAKE_CURRENT_BINARY_DIR}/storage 200)
set_tests_properties(example_simulate_yours example_simulate_your_storage PROPERTIES TIMEOUT 300 LABELS sim)
long_tests(example_simulate_yours example_simulate_your_storage)

# The program `lockstep`. Everything but its main() is a library too, so that tests use the one
# translation unit that instantiates the real node.

set(main_source ${CMAKE_CURRENT_SOURCE_DIR}/lockstep/main.cpp)
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/lockstep/*.cpp)
list(REMOVE_ITEM sources ${main_source})

if(sources)
    add_library(lockstep_program STATIC ${sources})
    target_include_directories(lockstep_program PUBLIC ${PROJECT_SOURCE_DIR})
    target_link_libraries(lockstep_program
        PUBLIC lockstep_compiled CLI11::CLI11 spdlog::spdlog PRIVATE lockstep_warnings)
    # The commands are compiled together, because headers take most of the time. Sources that tests link stay separate.
    set_target_properties(lockstep_program PROPERTIES UNITY_BUILD ON)
    foreach(alone describe_entry printable real_node run_log status_text)
        set_source_files_properties(${CMAKE_CURRENT_SOURCE_DIR}/lockstep/${alone}.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
    endforeach()
endif()

if(EXISTS ${main_source})
    add_executable(lockstep_main ${main_source})
    set_target_properties(lockstep_main PROPERTIES
        OUTPUT_NAME lockstep RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
    target_link_libraries(lockstep_main PRIVATE lockstep_compiled CLI11::CLI11 spdlog::spdlog lockstep_warnings lockstep_quickest_build)
    if(TARGET lockstep_program)
        target_link_libraries(lockstep_main PRIVATE lockstep_program)
    endif()
    install(TARGETS lockstep_main)
endif()
