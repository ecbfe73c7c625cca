# Gives the layer test the source directory and, for each area, a list of all files that its headers include
# transitively. The compiler writes these lists with -M, without compiling.

set(dependency_dir ${CMAKE_CURRENT_BINARY_DIR}/reached)
file(MAKE_DIRECTORY ${dependency_dir})
file(GLOB_RECURSE all_files CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/include/*.hpp ${PROJECT_SOURCE_DIR}/include/*.ipp
    ${PROJECT_SOURCE_DIR}/sim/*.hpp ${PROJECT_SOURCE_DIR}/sim/*.ipp)
set(directories $<TARGET_PROPERTY:lockstep,INTERFACE_INCLUDE_DIRECTORIES>)
separate_arguments(compiler_arguments UNIX_COMMAND "${CMAKE_CXX_COMPILER_ARG1}")   # as in CXX="ccache g++"
set(rules "")
foreach(path base concepts content storage transport watch raft cluster/codec cluster/member cluster/transfer
        cluster/snapshot cluster/machine cluster/node folder/tree folder/codec folder/transfer folder/history
        folder/spares folder/snapshot folder/mirror folder/node only_raft only_sim only_port)
    string(REPLACE / - area ${path})
    file(GLOB headers CONFIGURE_DEPENDS
        RELATIVE ${PROJECT_SOURCE_DIR}/include ${PROJECT_SOURCE_DIR}/include/lockstep/${path}/*.hpp)
    set(macros "")
    if(area STREQUAL "only_raft")
        set(headers lockstep/cluster.hpp lockstep/tls_policies.hpp lockstep/cluster/replicated.hpp)
    elseif(area STREQUAL "only_sim")
        set(headers sim/src.hpp sim/check_machine.hpp sim/check_service.hpp)
        set(macros -DLOCKSTEP_SEPARATE_COMPILATION)
    elseif(area STREQUAL "only_port")
        set(headers lockstep/cluster_port.hpp lockstep/tls_policies.hpp)
        set(macros -DLOCKSTEP_SEPARATE_COMPILATION -DLOCKSTEP_COMPILED_CLUSTER_PORT)
    endif()
    list(TRANSFORM headers REPLACE "(.+)" "#include <\\1>\n")
    string(JOIN "" lines ${headers})
    file(CONFIGURE OUTPUT ${dependency_dir}/${area}.cpp CONTENT "${lines}" @ONLY)
    add_custom_command(OUTPUT ${dependency_dir}/${area}.d
        COMMAND ${CMAKE_CXX_COMPILER} ${compiler_arguments} -std=c++23 "-I$<JOIN:${directories},;-I>"
                -I${PROJECT_SOURCE_DIR} ${macros} -M -MF ${dependency_dir}/${area}.d ${dependency_dir}/${area}.cpp
        DEPENDS ${all_files} ${dependency_dir}/${area}.cpp
        COMMENT "Listing what ${path}/ reads" VERBATIM COMMAND_EXPAND_LISTS)
    list(APPEND rules ${dependency_dir}/${area}.d)
endforeach()
add_custom_target(layers_reached DEPENDS ${rules})
add_dependencies(test_layers layers_reached)

target_compile_definitions(test_layers PRIVATE
    LOCKSTEP_SOURCE_DIR="${PROJECT_SOURCE_DIR}" LOCKSTEP_DEPENDENCY_DIR="${dependency_dir}")
