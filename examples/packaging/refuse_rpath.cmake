# cpack runs this on the staged files. The loader searches a program's RPATH before the system's libraries, and conda's
# compiler puts its environment there. Root would then run libraries that the builder can replace, and apt never updates.

file(GLOB_RECURSE staged LIST_DIRECTORIES false ${CPACK_TEMPORARY_DIRECTORY}/*)
list(FILTER staged INCLUDE REGEX "/bin/[^/]+$")
foreach(program IN LISTS staged)
    execute_process(COMMAND objdump --private-headers ${program} OUTPUT_VARIABLE headers COMMAND_ERROR_IS_FATAL ANY)
    if(headers MATCHES "\n +R(UN)?PATH +([^\n]*)")
        cmake_path(GET program FILENAME name)
        message(FATAL_ERROR "${name} would load libraries from ${CMAKE_MATCH_2}, so it cannot go into a package. "
            "Build it with the system's libraries, outside a conda environment: see docs/operating/service.md")
    endif()
endforeach()
