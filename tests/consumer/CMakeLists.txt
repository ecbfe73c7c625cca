# Tests both ways in which another project can use the library: find_package and add_subdirectory. Each test configures,
# builds and runs project/ with this build's compiler, flags and dependency paths.

set(consumer_prefix ${CMAKE_CURRENT_BINARY_DIR}/prefix)
set(consumer_options
    -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER}
    "-DCMAKE_CXX_FLAGS=${CMAKE_CXX_FLAGS} -O0"
    -DCMAKE_CXX_COMPILER_LAUNCHER=${LOCKSTEP_CCACHE}
    -DCMAKE_BUILD_TYPE=None)
foreach(place Boost_DIR Boost_INCLUDE_DIR BOOST_ROOT OPENSSL_ROOT_DIR XXHASH_INCLUDE_DIR CEREAL_INCLUDE_DIR)
    if(${place})
        list(APPEND consumer_options "-D${place}=${${place}}")
    endif()
endforeach()

function(add_consumer_test name)
    add_test(NAME consumer_${name} COMMAND ${CMAKE_CTEST_COMMAND}
        --build-and-test ${CMAKE_CURRENT_SOURCE_DIR}/project ${CMAKE_CURRENT_BINARY_DIR}/${name}
        --build-generator ${CMAKE_GENERATOR} --build-makeprogram ${CMAKE_MAKE_PROGRAM}
        --build-options ${consumer_options} ${ARGN}
        --test-command ${CMAKE_CURRENT_BINARY_DIR}/${name}/consumer)
    set_tests_properties(consumer_${name} PROPERTIES TIMEOUT 600 LABELS consumer)
    add_to_suites(thorough consumer_${name})
endfunction()

add_consumer_test(subdirectory -DLOCKSTEP_SOURCES=${PROJECT_SOURCE_DIR})
if(LOCKSTEP_INSTALL)
    # Empty the prefix first, so that the tests cannot find files of an earlier installation.
    add_test(NAME consumer_install COMMAND sh -c
        "rm -rf '${consumer_prefix}' && '${CMAKE_COMMAND}' --install '${PROJECT_BINARY_DIR}' \
--component development --prefix '${consumer_prefix}'")
    set_tests_properties(consumer_install PROPERTIES TIMEOUT 60 LABELS consumer FIXTURES_SETUP installed_lockstep)
    add_to_suites(thorough consumer_install)
    add_consumer_test(package -DCMAKE_PREFIX_PATH=${consumer_prefix} -DLOCKSTEP_PREFIX=${consumer_prefix})
    set_tests_properties(consumer_package PROPERTIES FIXTURES_REQUIRED installed_lockstep)
endif()
