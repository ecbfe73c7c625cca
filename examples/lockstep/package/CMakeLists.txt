# `cpack -G DEB` in the build directory makes the Debian package (docs/operating/service.md). It holds the programs, and
# the component `package`, which `cmake --install` leaves out.

set(packaged COMPONENT package EXCLUDE_FROM_ALL)
install(FILES system/lockstep@.service DESTINATION lib/systemd/system ${packaged})
install(FILES user/lockstep@.service DESTINATION lib/systemd/user ${packaged})
install(FILES example.conf DESTINATION share/doc/lockstep ${packaged})
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION share/doc/lockstep RENAME copyright ${packaged})
install(DIRECTORY DESTINATION /etc/lockstep ${packaged})
foreach(program lockstep_main lockstep-sim)
    install(CODE "
        set(share \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/share\")
        execute_process(COMMAND \"${CMAKE_CURRENT_SOURCE_DIR}/generate.sh\" \"$<TARGET_FILE:${program}>\" ${PROJECT_VERSION}
            \"\${share}/man/man1\" \"\${share}/bash-completion/completions\" COMMAND_ERROR_IS_FATAL ANY)" ${packaged})
endforeach()

set(CPACK_GENERATOR DEB)
set(CPACK_INSTALL_CMAKE_PROJECTS ${PROJECT_BINARY_DIR} lockstep Unspecified / ${PROJECT_BINARY_DIR} lockstep package /)
set(CPACK_INSTALL_DEFAULT_DIRECTORY_PERMISSIONS
    OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
set(CPACK_STRIP_FILES ON)
set(CPACK_PACKAGE_CONTACT "The Lockstep authors" CACHE STRING "The maintainer of the package, as: Name <address>")
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION net)
set(CPACK_DEBIAN_PACKAGE_DEPENDS passwd)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_DESCRIPTION "Every node takes edits, and no saved edit is lost. The package has the program,
its simulator, and services for the system and for users.")
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${CMAKE_CURRENT_SOURCE_DIR}/debian/postinst ${CMAKE_CURRENT_SOURCE_DIR}/debian/prerm)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
include(CPack)
