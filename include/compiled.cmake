# Defines lockstep::compiled: the library's bodies and the nodes of standard_policies, compiled once in the user's build
# and with its flags. CMakeLists.txt and the installed package both include this file.

if(TARGET lockstep::compiled OR NOT CMAKE_CXX_COMPILER_LOADED)
    return()
endif()

function(lockstep_add_compiled)
    add_library(lockstep_nodes STATIC EXCLUDE_FROM_ALL)
    # Each header becomes an object of its own, so that a program links only the parts that it uses.
    foreach(header
            lockstep/embed/impl/standard_folder.ipp
            lockstep/embed/impl/standard_cluster.ipp
            lockstep/src.hpp
            lockstep/tls_src.hpp
            sim/src.hpp)
        string(MAKE_C_IDENTIFIER ${header} name)
        set(source ${CMAKE_CURRENT_BINARY_DIR}/lockstep_nodes/${name}.cpp)
        file(CONFIGURE OUTPUT ${source} CONTENT "#include <${header}>\n" @ONLY)
        target_sources(lockstep_nodes PRIVATE ${source})
    endforeach()
    set_target_properties(lockstep_nodes PROPERTIES POSITION_INDEPENDENT_CODE ON UNITY_BUILD OFF)
    target_compile_definitions(lockstep_nodes PUBLIC LOCKSTEP_SEPARATE_COMPILATION INTERFACE LOCKSTEP_COMPILED)
    # libssl must follow this archive on the linker's command line, wherever the user names lockstep::tls.
    target_link_libraries(lockstep_nodes PUBLIC lockstep::lockstep PRIVATE lockstep::tls lockstep::sim)

    # Unlike an alias, an imported target may be a dependency of a library that the user exports.
    add_library(lockstep::compiled INTERFACE IMPORTED GLOBAL)
    target_link_libraries(lockstep::compiled INTERFACE lockstep_nodes)
endfunction()
lockstep_add_compiled()
