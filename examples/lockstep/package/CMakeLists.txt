# The component `package`: the files that the Debian package has besides the programs. `cmake --install` leaves them out.
# examples/packaging/debian.cmake describes the package.

set(packaged COMPONENT package EXCLUDE_FROM_ALL)
install(FILES system/lockstep@.service DESTINATION lib/systemd/system ${packaged})
install(FILES user/lockstep@.service DESTINATION lib/systemd/user ${packaged})
install(FILES example.conf DESTINATION share/doc/lockstep ${packaged})
install(DIRECTORY DESTINATION /etc/lockstep ${packaged})
foreach(program lockstep_main lockstep-sim)
    install(CODE "
        set(share \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/share\")
        execute_process(COMMAND \"${CMAKE_CURRENT_SOURCE_DIR}/generate.sh\" \"$<TARGET_FILE:${program}>\" ${PROJECT_VERSION}
            \"\${share}/man/man1\" \"\${share}/bash-completion/completions\" COMMAND_ERROR_IS_FATAL ANY)" ${packaged})
endforeach()
