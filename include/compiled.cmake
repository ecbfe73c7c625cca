# Defines the targets lockstep::compiled_*: the library's bodies and nodes, compiled once in the user's build and with
# its flags. CMakeLists.txt and the installed package both include this file.

if(TARGET lockstep::compiled_cluster OR NOT CMAKE_CXX_COMPILER_LOADED)
    return()
endif()

# lockstep_write_lines(NAME LINE...). Each source becomes an object, so a program links only those that it uses.
function(lockstep_write_lines name)
    list(JOIN ARGN "\n" lines)
    file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/lockstep_nodes/${name}.cpp CONTENT "${lines}\n" @ONLY)
endfunction()

function(lockstep_write_source name header)
    lockstep_write_lines(${name} "#include <${header}>")
endfunction()

# Divides src.hpp into the bodies that only a folder needs, and the rest. Both keep the condition around Linux's bodies.
function(lockstep_write_bodies)
    get_target_property(base lockstep::lockstep HEADER_DIRS)
    list(GET base 0 base)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${base}/lockstep/src.hpp)
    set(condition "/platform\\.hpp|LOCKSTEP_PORTABLE")
    set(of_folder "/folder/|/linux_kernel_events\\.ipp")
    file(STRINGS ${base}/lockstep/src.hpp common REGEX "^#include <|${condition}")
    set(folder_bodies ${common})
    list(FILTER common EXCLUDE REGEX "${of_folder}")
    list(FILTER folder_bodies INCLUDE REGEX "${of_folder}|${condition}")
    lockstep_write_lines(common ${common})
    lockstep_write_lines(folder_bodies ${folder_bodies})
endfunction()

# lockstep_add_archive(TARGET [AS PUBLIC_NAME] SOURCES NAME... [DEFINES MACRO...] [LINKS TARGET...])
function(lockstep_add_archive target)
    cmake_parse_arguments(PARSE_ARGV 1 arg "" "AS" "SOURCES;DEFINES;LINKS")
    add_library(${target} STATIC EXCLUDE_FROM_ALL)
    foreach(name IN LISTS arg_SOURCES)
        target_sources(${target} PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/lockstep_nodes/${name}.cpp)
    endforeach()
    set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE ON UNITY_BUILD OFF OPTIMIZE_DEPENDENCIES ON)
    target_compile_definitions(${target} PUBLIC LOCKSTEP_SEPARATE_COMPILATION INTERFACE ${arg_DEFINES})
    target_link_libraries(${target} PUBLIC ${arg_LINKS} lockstep::lockstep)
    if(arg_AS)
        # Unlike an alias, an imported target may be a dependency of a library that the user exports.
        add_library(lockstep::${arg_AS} INTERFACE IMPORTED GLOBAL)
        target_link_libraries(lockstep::${arg_AS} INTERFACE ${target})
    endif()
endfunction()

lockstep_write_bodies()
lockstep_write_source(tls lockstep/tls_src.hpp)
lockstep_write_source(sim sim/src.hpp)
lockstep_write_source(cluster lockstep/cluster/embed/impl/standard_cluster.ipp)
lockstep_write_lines(cluster_port
    "#define LOCKSTEP_COMPILED_CLUSTER_PORT" "#include <lockstep/cluster/http/impl/machine_port.ipp>")
lockstep_write_source(groups lockstep/cluster/groups/embed/impl/standard_groups.ipp)
lockstep_write_source(folder lockstep/folder/embed/impl/standard_folder.ipp)
lockstep_write_source(tls_cluster lockstep/cluster/embed/impl/standard_tls_cluster.ipp)
lockstep_write_source(tls_host lockstep/cluster/groups/embed/impl/standard_tls_host.ipp)
lockstep_write_source(tls_folder lockstep/folder/embed/impl/standard_tls_folder.ipp)

lockstep_add_archive(lockstep_part_common SOURCES common)
lockstep_add_archive(lockstep_part_tls SOURCES tls LINKS lockstep_part_common lockstep::tls)
lockstep_add_archive(lockstep_part_folder_bodies SOURCES folder_bodies LINKS lockstep_part_common)
lockstep_add_archive(lockstep_part_cluster AS compiled_cluster SOURCES cluster
    DEFINES LOCKSTEP_COMPILED LOCKSTEP_COMPILED_LOG_READER LINKS lockstep_part_common)
lockstep_add_archive(lockstep_part_cluster_port AS compiled_cluster_port SOURCES cluster_port
    DEFINES LOCKSTEP_COMPILED_CLUSTER_PORT LINKS lockstep_part_common)
lockstep_add_archive(lockstep_part_groups AS compiled_groups SOURCES groups
    DEFINES LOCKSTEP_COMPILED_GROUPS LINKS lockstep_part_common)
lockstep_add_archive(lockstep_part_folder AS compiled_folder SOURCES folder
    DEFINES LOCKSTEP_COMPILED LINKS lockstep_part_folder_bodies)
lockstep_add_archive(lockstep_part_tls_cluster AS compiled_tls_cluster SOURCES tls_cluster
    DEFINES LOCKSTEP_COMPILED LOCKSTEP_COMPILED_TLS_CLUSTER LOCKSTEP_COMPILED_LOG_READER
    LINKS lockstep_part_tls)
lockstep_add_archive(lockstep_part_tls_groups AS compiled_tls_groups SOURCES tls_host
    DEFINES LOCKSTEP_COMPILED_TLS_HOST LINKS lockstep_part_groups lockstep_part_tls)
lockstep_add_archive(lockstep_part_tls_folder AS compiled_tls_folder SOURCES tls_folder
    DEFINES LOCKSTEP_COMPILED LOCKSTEP_COMPILED_TLS_FOLDER
    LINKS lockstep_part_tls lockstep_part_folder_bodies)
lockstep_add_archive(lockstep_part_sim AS compiled_sim SOURCES sim LINKS lockstep_part_common lockstep::sim)
