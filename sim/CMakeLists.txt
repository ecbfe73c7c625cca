# The simulator's header-only library (lockstep::sim) and its program, lockstep-sim. The program without main() is a
# library too, so that tests reuse the one translation unit that instantiates the simulated node.

file(GLOB_RECURSE lockstep_sim_headers CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.hpp)
file(GLOB_RECURSE lockstep_sim_bodies CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.ipp)
set(lockstep_sim_sources ${CMAKE_CURRENT_SOURCE_DIR}/src.hpp ${CMAKE_CURRENT_SOURCE_DIR}/folder/src.hpp)
list(REMOVE_ITEM lockstep_sim_headers ${lockstep_sim_sources})

# Its headers are included as <sim/core/world.hpp>.
add_library(lockstep_sim INTERFACE)
add_library(lockstep::sim ALIAS lockstep_sim)
set_target_properties(lockstep_sim PROPERTIES EXPORT_NAME sim INTERFACE_HEADER_SETS_TO_VERIFY HEADERS)
target_link_libraries(lockstep_sim INTERFACE lockstep)
target_sources(lockstep_sim INTERFACE
    FILE_SET HEADERS BASE_DIRS ${PROJECT_SOURCE_DIR} FILES ${lockstep_sim_headers}
    FILE_SET bodies TYPE HEADERS BASE_DIRS ${PROJECT_SOURCE_DIR} FILES ${lockstep_sim_bodies} ${lockstep_sim_sources})

if(NOT LOCKSTEP_DEVELOPER)
    return()
endif()

# The implementation files (*.ipp) and the disk jobs of the simulated file system, compiled once.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${lockstep_sim_sources})
file(STRINGS src.hpp bodies REGEX "^#include <sim/")
file(STRINGS folder/src.hpp folder_bodies REGEX "^#include <sim/")
list(APPEND bodies ${folder_bodies})
set(machine_body "#include <sim/user_machine/impl/machine_runs.ipp>")
set(tapped_body "#include <sim/service/impl/tapped_node.ipp>")
set(service_body "#include <sim/service/impl/service_runs.ipp>")
list(REMOVE_ITEM bodies "${machine_body}" "${tapped_body}" "${service_body}")
list(JOIN bodies "\n" bodies)
file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/sim.cpp @ONLY CONTENT "${bodies}\n")
file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/machine_runs.cpp @ONLY CONTENT "${machine_body}\n${tapped_body}\n")
set(jobs_source ${CMAKE_CURRENT_SOURCE_DIR}/folder/disk_jobs.cpp)
add_library(lockstep_sim_compiled STATIC ${CMAKE_CURRENT_BINARY_DIR}/sim.cpp ${jobs_source})
target_link_libraries(lockstep_sim_compiled
    PUBLIC lockstep_portable lockstep_sim PRIVATE lockstep_warnings lockstep_quick_build)

# The stories and their model, which do not depend on the node.
file(GLOB turn_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/folder/turns/*.cpp)
add_library(lockstep_sim_turns STATIC ${turn_sources})
target_link_libraries(lockstep_sim_turns
    PUBLIC lockstep_sim_compiled PRIVATE range-v3::range-v3 lockstep_warnings lockstep_quick_build)
set_target_properties(lockstep_sim_turns PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)

# The three kinds of simulated node. They share their member, log and transport. Hosts of groups share little with them.
set(node_sources folder/folder_cluster.cpp core/simulation.cpp replicated/consensus.cpp user_machine/word_lists.cpp
    user_machine/order_book.cpp groups/group_run.cpp folder/users/inspector.cpp folder/checkers/provenance.cpp)
set_source_files_properties(groups/group_run.cpp folder/users/inspector.cpp
    TARGET_DIRECTORY lockstep_sim_nodes PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
list(TRANSFORM node_sources PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
target_sources(lockstep_sim_nodes PRIVATE ${node_sources} ${CMAKE_CURRENT_BINARY_DIR}/machine_runs.cpp)
target_link_libraries(lockstep_sim_nodes PUBLIC lockstep_sim_turns PRIVATE lockstep_warnings lockstep_quick_build)
set_target_properties(lockstep_sim_compiled lockstep_sim_nodes PROPERTIES ${lockstep_joined})

# The part of check_service() that needs Asio. lockstep-sim does without it.
file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/service_runs.cpp @ONLY CONTENT "${service_body}\n")
add_library(lockstep_sim_service STATIC ${CMAKE_CURRENT_BINARY_DIR}/service_runs.cpp)
target_compile_definitions(lockstep_sim_service INTERFACE LOCKSTEP_COMPILED)   # cluster.hpp then reads no real node
target_link_libraries(lockstep_sim_service
    PUBLIC lockstep_sim_nodes lockstep_compiled PRIVATE lockstep_warnings lockstep_quick_build)

set(main_source ${CMAKE_CURRENT_SOURCE_DIR}/main.cpp)
# Only the program replaces operator new.
set(operator_new_source ${CMAKE_CURRENT_SOURCE_DIR}/commands/operator_new.cpp)
# Only the program has the playground's server. It merely waits and copies, so it is compiled in the quickest way.
set(play_source ${CMAKE_CURRENT_SOURCE_DIR}/commands/play.cpp)
file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
list(REMOVE_ITEM sources ${main_source} ${operator_new_source} ${play_source} ${jobs_source} ${node_sources} ${turn_sources})
# Each report names the commit that the simulator was built from.
set(version_source ${CMAKE_CURRENT_BINARY_DIR}/version.cpp)
add_custom_target(lockstep_sim_version BYPRODUCTS ${version_source} VERBATIM
    COMMAND ${CMAKE_COMMAND} -DSOURCE=${PROJECT_SOURCE_DIR} -DTO=${version_source} -P ${CMAKE_CURRENT_SOURCE_DIR}/commands/version.cmake)

# The page that shows a trace is built into the program.
include(write_if_changed.cmake)
include(view/embed.cmake)
set(view_source ${CMAKE_CURRENT_BINARY_DIR}/view_page.cpp)
embed_view(${view_source})
include(commands/embed_probe_scenarios.cmake)
set(probe_source ${CMAKE_CURRENT_BINARY_DIR}/probe_scenarios.cpp)
file(GLOB scenarios CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/scenarios/*.scenario)
embed_probe_scenarios(${probe_source} ${scenarios})

add_library(lockstep_sim_program STATIC ${sources} ${version_source} ${view_source} ${probe_source})
# The commands are compiled together, because headers take most of the time.
set_target_properties(lockstep_sim_program PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
set_source_files_properties(${version_source} ${view_source} ${probe_source} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
add_dependencies(lockstep_sim_program lockstep_sim_version)
target_link_libraries(lockstep_sim_program
    PUBLIC lockstep_sim_nodes PRIVATE lockstep_json CLI11::CLI11 range-v3::range-v3 lockstep_warnings lockstep_quick_build)

add_library(lockstep_sim_server OBJECT ${play_source})
target_link_libraries(lockstep_sim_server PRIVATE lockstep_portable lockstep_sim lockstep_warnings lockstep_quickest_build)

add_executable(lockstep-sim ${main_source} ${operator_new_source})
set_target_properties(lockstep-sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
target_link_libraries(lockstep-sim PRIVATE lockstep_sim_server lockstep_sim_program lockstep_own_runtime lockstep_warnings)
install(TARGETS lockstep-sim)
