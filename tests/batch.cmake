# Test sources are compiled in batches, because their shared headers take most of the compile time.
#
# batch_tests(OUT AREA TEST...): generates sources that include the tests, and lists those sources in OUT. Each test
# gets its own namespace, so names cannot collide. The tests' headers are included first, outside these namespaces.

set(LOCKSTEP_TESTS_AT_A_TIME 20 CACHE STRING "Test sources that are compiled together, at most")

function(batch_tests out area)
    if(LOCKSTEP_TESTS_AT_A_TIME EQUAL 1)
        set(${out} ${ARGN} PARENT_SCOPE)
        return()
    endif()
    set(batches "")
    list(LENGTH ARGN left)
    math(EXPR count "(${left} + ${LOCKSTEP_TESTS_AT_A_TIME} - 1) / ${LOCKSTEP_TESTS_AT_A_TIME}")
    math(EXPR size "(${left} + ${count} - 1) / ${count}")   # batches of about equal size
    while(ARGN)
        list(SUBLIST ARGN 0 ${size} batch)
        list(REMOVE_ITEM ARGN ${batch})
        list(LENGTH batches number)
        set(source ${CMAKE_CURRENT_BINARY_DIR}/batches/${area}_${number}.cpp)
        add_custom_command(OUTPUT ${source} DEPENDS ${batch} ${CMAKE_CURRENT_FUNCTION_LIST_FILE} VERBATIM
            COMMAND ${CMAKE_COMMAND} -DTO=${source} -P ${CMAKE_CURRENT_FUNCTION_LIST_FILE} ${batch})
        # g++ treats an included test as a header, and warns about members whose types are in an unnamed namespace.
        set_source_files_properties(${source} PROPERTIES COMPILE_OPTIONS $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
        list(APPEND batches ${source})
    endwhile()
    set(${out} ${batches} PARENT_SCOPE)
endfunction()

if(CMAKE_SCRIPT_MODE_FILE STREQUAL CMAKE_CURRENT_LIST_FILE)   # cmake -DTO=SOURCE -P batch.cmake TEST...
    cmake_path(GET CMAKE_CURRENT_LIST_DIR PARENT_PATH root)
    set(includes "")
    set(tests "")
    math(EXPR last "${CMAKE_ARGC} - 1")
    foreach(i RANGE 4 ${last})
        set(test ${CMAKE_ARGV${i}})
        file(STRINGS ${test} lines REGEX "^#include <")
        list(APPEND includes ${lines})
        cmake_path(GET test STEM name)
        cmake_path(RELATIVE_PATH test BASE_DIRECTORY ${root})   # lets checkouts share ccache entries
        string(APPEND tests "\nnamespace batch_${i}_${name} {\n#include <${test}>\n}\n")
    endforeach()
    list(REMOVE_DUPLICATES includes)
    list(JOIN includes "\n" includes)
    file(WRITE ${TO} "${includes}\n${tests}")
endif()
