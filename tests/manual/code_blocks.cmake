# write_code_blocks(DIRECTORY): writes the code blocks of the manual into files, so that the tests build exactly what the
# pages show. A block begins with "```cpp FILE", or with cmake or proto in place of cpp. The blocks of one file are
# joined in order. A FILE with a slash marks an excerpt of that source, which tests/program/docs_test.cpp
# compares.
#
# As a script: cmake -DTO=DIRECTORY -P code_blocks.cmake

cmake_policy(VERSION 4.4)
set(manual_pages README.md docs/library.md docs/installing.md docs/calls.md docs/concepts/replicable.md
    docs/running_a_service.md docs/concepts/README.md docs/library_layers.md docs/stored_machines.md docs/groups.md
    docs/simulating_a_service.md docs/concepts/operations.md)
list(TRANSFORM manual_pages PREPEND ${CMAKE_CURRENT_LIST_DIR}/../../)

function(write_code_blocks directory)
    set(files "")
    foreach(page IN LISTS manual_pages)
        file(READ ${page} rest)
        while(rest MATCHES "\n```(cpp|cmake|proto) ?([^\n]*)\n(.*)")
            set(file "${CMAKE_MATCH_2}")
            set(rest "${CMAKE_MATCH_3}")
            string(FIND "${rest}" "```" end)
            string(SUBSTRING "${rest}" 0 ${end} code)
            if(file STREQUAL "")
                message(FATAL_ERROR "${page}: this code block names no file, so no test builds it:\n${code}")
            elseif(NOT file MATCHES "/")
                list(APPEND files ${file})
                string(APPEND code_of_${file} "${code}\n")
            endif()
        endwhile()
    endforeach()
    file(GLOB outdated LIST_DIRECTORIES false ${directory}/*)
    foreach(file IN LISTS files)
        set(code "${code_of_${file}}")
        if(file MATCHES "\\.hpp$")
            string(PREPEND code "#pragma once\n")
        endif()
        file(CONFIGURE OUTPUT ${directory}/${file} CONTENT "@code@" @ONLY)   # keeps the time of an unchanged file
        list(REMOVE_ITEM outdated ${directory}/${file})
    endforeach()
    if(outdated)
        file(REMOVE ${outdated})
    endif()
endfunction()

if(CMAKE_SCRIPT_MODE_FILE STREQUAL CMAKE_CURRENT_LIST_FILE)
    write_code_blocks(${TO})
endif()
