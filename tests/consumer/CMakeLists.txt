# Tests the ways in which another project can use the library: find_package, add_subdirectory and FetchContent. Each test
# configures, builds and runs a project with this build's compiler, flags and dependency paths.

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

# add_consumer_test(TIER NAME SOURCES COMMAND OPTION...): COMMAND is a list, and runs in the build directory.
function(add_consumer_test tier name sources command)
    add_test(NAME consumer_${name} COMMAND ${CMAKE_CTEST_COMMAND}
        --build-and-test ${sources} ${CMAKE_CURRENT_BINARY_DIR}/${name}
        --build-generator ${CMAKE_GENERATOR} --build-makeprogram ${CMAKE_MAKE_PROGRAM}
        --build-options ${consumer_options} ${ARGN}
        --test-command ${command})
    # Each build uses all cores, and several at once could exhaust the memory.
    set_tests_properties(consumer_${name} PROPERTIES TIMEOUT 5400 LABELS consumer RESOURCE_LOCK consumer_builds)
    add_to_suites(${tier} consumer_${name})
endfunction()

add_consumer_test(thorough subdirectory ${CMAKE_CURRENT_SOURCE_DIR}/project consumer
    -DLOCKSTEP_SOURCES=${PROJECT_SOURCE_DIR})
# A user who has only Boost's headers names their directory. This only configures the library.
add_test(NAME consumer_boost_headers COMMAND sh -c "'${CMAKE_COMMAND}' --fresh -LA -S '${PROJECT_SOURCE_DIR}' -B boost_headers \
-G '${CMAKE_GENERATOR}' '-DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER}' -DLOCKSTEP_DEVELOPER=OFF \
-DBoost_NO_BOOST_CMAKE=ON '-DBOOST_INCLUDEDIR=${Boost_INCLUDE_DIRS}' | grep ^Boost_INCLUDE_DIR:")
set_tests_properties(consumer_boost_headers PROPERTIES TIMEOUT 120 LABELS consumer)
add_to_suites(long consumer_boost_headers)
# The project of docs/library.md, as the page shows it, and with the page's flags.
file(READ ${PROJECT_SOURCE_DIR}/docs/library.md page)
if(NOT page MATCHES "cmake -B build -DCMAKE_CXX_FLAGS=([^ ]+)")
    message(FATAL_ERROR "docs/library.md does not say with which flags to build the tutorial")
endif()
add_consumer_test(thorough tutorial ${manual_dir} simulate -DFETCHCONTENT_SOURCE_DIR_LOCKSTEP=${PROJECT_SOURCE_DIR}
    "-DCMAKE_CXX_FLAGS=${CMAKE_CXX_FLAGS} ${CMAKE_MATCH_1}")
if(LOCKSTEP_INSTALL)
    # Empty the prefix first, so that the tests cannot find files of an earlier installation.
    add_test(NAME consumer_install COMMAND sh -c
        "rm -rf '${consumer_prefix}' && '${CMAKE_COMMAND}' --install '${PROJECT_BINARY_DIR}' \
--component development --prefix '${consumer_prefix}'")
    set_tests_properties(consumer_install PROPERTIES TIMEOUT 60 LABELS consumer FIXTURES_SETUP installed_lockstep)
    add_to_suites(long consumer_install)
    add_consumer_test(long package ${CMAKE_CURRENT_SOURCE_DIR}/project consumer
        -DCMAKE_PREFIX_PATH=${consumer_prefix} -DLOCKSTEP_PREFIX=${consumer_prefix})
    add_consumer_test(thorough compiled ${CMAKE_CURRENT_SOURCE_DIR}/compiled "${CMAKE_CTEST_COMMAND};--output-on-failure"
        -DCMAKE_PREFIX_PATH=${consumer_prefix} -DMANUAL=${manual_dir})
    add_consumer_test(thorough parts ${CMAKE_CURRENT_SOURCE_DIR}/parts "${CMAKE_CTEST_COMMAND};--output-on-failure"
        -DCMAKE_PREFIX_PATH=${consumer_prefix})
    add_consumer_test(thorough groups ${CMAKE_CURRENT_SOURCE_DIR}/groups "${CMAKE_CTEST_COMMAND};--output-on-failure"
        -DCMAKE_PREFIX_PATH=${consumer_prefix} -DMANUAL=${manual_dir})
    set_tests_properties(consumer_package consumer_compiled consumer_parts consumer_groups
        PROPERTIES FIXTURES_REQUIRED installed_lockstep)
endif()

# The packages of docs/installing.md.
foreach(package debian pkg-config conan)
    add_test(NAME consumer_${package} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/packages.sh ${package})
    set_tests_properties(consumer_${package} PROPERTIES TIMEOUT 1800 LABELS consumer ENVIRONMENT CXX=${CMAKE_CXX_COMPILER})
    add_to_suites(thorough consumer_${package})
endforeach()
