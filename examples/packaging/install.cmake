# Installs the library as the component `development`, for find_package and for pkg-config (docs/installing.md).
# No installed file holds an absolute path, so a package manager may move the prefix.

include(CMakePackageConfigHelpers)

set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/lockstep)
install(TARGETS lockstep EXPORT lockstep
    FILE_SET HEADERS COMPONENT development
    FILE_SET bodies DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT development)
install(TARGETS lockstep_tls EXPORT lockstep)
# The simulator's headers get their own include directory: `sim` is too generic a name for a shared one.
set(sim_dir ${CMAKE_INSTALL_INCLUDEDIR}/lockstep-sim)
install(TARGETS lockstep_sim EXPORT lockstep
    FILE_SET HEADERS DESTINATION ${sim_dir} COMPONENT development
    FILE_SET bodies DESTINATION ${sim_dir} COMPONENT development)
install(EXPORT lockstep NAMESPACE lockstep:: DESTINATION ${package_dir} FILE lockstep-targets.cmake
    COMPONENT development)
write_basic_package_version_file(${PROJECT_BINARY_DIR}/lockstep-config-version.cmake
    COMPATIBILITY SameMajorVersion ARCH_INDEPENDENT)
install(FILES ${CMAKE_CURRENT_LIST_DIR}/lockstep-config.cmake ${PROJECT_BINARY_DIR}/lockstep-config-version.cmake
    include/compiled.cmake include/dependencies.cmake DESTINATION ${package_dir} COMPONENT development)

# lockstep_install_pc(NAME DESCRIPTION TEXT REQUIRES MODULES [HEADERS_OF MODULES] [CFLAGS FLAGS] [LIBS FLAGS])
function(lockstep_install_pc name)
    cmake_parse_arguments(PARSE_ARGV 1 arg "" "DESCRIPTION;REQUIRES;HEADERS_OF;CFLAGS;LIBS" "")
    file(RELATIVE_PATH headers_from_pc_dir ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_FULL_INCLUDEDIR})
    configure_file(${CMAKE_CURRENT_FUNCTION_LIST_DIR}/lockstep.pc.in ${PROJECT_BINARY_DIR}/${name}.pc @ONLY)
    install(FILES ${PROJECT_BINARY_DIR}/${name}.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT development)
endfunction()

# The flags name no language standard, which would override a newer one of the user.
set(pc_flags [[-I${includedir} -pthread]])
if(LOCKSTEP_PORTABLE)
    string(APPEND pc_flags " -DLOCKSTEP_PORTABLE")
endif()
lockstep_install_pc(lockstep DESCRIPTION "A header-only Raft library for C++23"
    REQUIRES libcrypto HEADERS_OF libxxhash CFLAGS "${pc_flags}" LIBS -pthread)
lockstep_install_pc(lockstep-tls DESCRIPTION "Lockstep with encrypted links"
    REQUIRES "lockstep = ${PROJECT_VERSION}, libssl")
lockstep_install_pc(lockstep-sim DESCRIPTION "Lockstep with its deterministic simulator"
    REQUIRES "lockstep = ${PROJECT_VERSION}" CFLAGS [[-I${includedir}/lockstep-sim]])
