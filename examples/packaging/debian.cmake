# `cpack -G DEB` in the build directory makes a Debian package of each part that the build has: liblockstep-dev
# (docs/installing.md) and lockstep (docs/operating/service.md). Each package is a group of components.

set(CPACK_GENERATOR DEB)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_INSTALL_DEFAULT_DIRECTORY_PERMISSIONS
    OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
set(CPACK_PACKAGE_CONTACT "The Lockstep authors" CACHE STRING "The maintainer of the packages, as: Name <address>")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "")   # the first line of each description takes its place
set(CPACK_COMPONENTS_ALL "")
set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_CURRENT_LIST_DIR}/refuse_rpath.cmake)

# add_debian_package(GROUP NAME COMPONENT...): the last component gets the licence.
macro(add_debian_package group name)
    set(CPACK_DEBIAN_${group}_PACKAGE_NAME ${name})
    foreach(component ${ARGN})
        list(APPEND CPACK_COMPONENTS_ALL ${component})
        string(TOUPPER ${component} upper)
        set(CPACK_COMPONENT_${upper}_GROUP ${group})
    endforeach()
    list(GET CPACK_COMPONENTS_ALL -1 last)
    install(FILES LICENSE DESTINATION share/doc/${name} RENAME copyright COMPONENT ${last} EXCLUDE_FROM_ALL)
endmacro()

if(LOCKSTEP_INSTALL)
    add_debian_package(LIBRARY liblockstep-dev development library_package)
    set(CPACK_DEBIAN_LIBRARY_PACKAGE_SECTION libdevel)
    set(CPACK_DEBIAN_LIBRARY_PACKAGE_DEPENDS
        "libboost1.81-dev | libboost-dev (>= 1.81), libcereal-dev, libssl-dev, libxxhash-dev")
    set(CPACK_DEBIAN_LIBRARY_DESCRIPTION "A header-only Raft library for C++23
It replicates a struct or a directory. The package has the headers, the
simulator, and files for CMake and pkg-config.")
endif()

if(TARGET lockstep_main)
    set(scripts ${PROJECT_SOURCE_DIR}/examples/lockstep/package/debian)
    add_debian_package(PROGRAM lockstep Unspecified package)
    set(CPACK_STRIP_FILES ON)
    set(CPACK_DEBIAN_PROGRAM_PACKAGE_SECTION net)
    set(CPACK_DEBIAN_PROGRAM_PACKAGE_DEPENDS passwd)
    set(CPACK_DEBIAN_PROGRAM_PACKAGE_RECOMMENDS diffutils)   # diff3, for `resolve --merge`
    set(CPACK_DEBIAN_PROGRAM_PACKAGE_SHLIBDEPS ON)
    set(CPACK_DEBIAN_PROGRAM_PACKAGE_CONTROL_EXTRA ${scripts}/postinst ${scripts}/prerm)
    set(CPACK_DEBIAN_PROGRAM_PACKAGE_CONTROL_STRICT_PERMISSION ON)
    set(CPACK_DEBIAN_PROGRAM_DESCRIPTION "${PROJECT_DESCRIPTION}
Every node takes edits, and no committed edit is lost. The package has the program,
its simulator, and services for the system and for users.")
endif()

if(CPACK_COMPONENTS_ALL)
    include(CPack)
endif()
