# A standalone project that combines compiled targets of an installed copy. It builds and runs those parts of the manual
# that need a node of their own. MANUAL is the directory of the manual's code blocks.
cmake_minimum_required(VERSION 4.4)
project(compiled_consumer LANGUAGES CXX)

# The package is found in a subdirectory first, and then twice here.
add_subdirectory(plugin)
include(${MANUAL}/installed.cmake)
find_package(lockstep REQUIRED)

add_executable(recipes recipes.cpp)
target_include_directories(recipes PRIVATE ${MANUAL}/.. ${CMAKE_CURRENT_SOURCE_DIR}/../../..)
target_link_libraries(recipes PRIVATE plugin lockstep::compiled_tls_cluster lockstep::compiled_sim)

add_executable(folder ${MANUAL}/folder.cpp)
target_link_libraries(folder PRIVATE lockstep::compiled_folder)

add_executable(header_only_bank ${MANUAL}/main.cpp)
target_link_libraries(header_only_bank PRIVATE lockstep::lockstep)

enable_testing()
foreach(program recipes folder)
    add_test(NAME ${program} COMMAND sh -c [[rm -rf "$1" && mkdir "$1" && cd "$1" && exec "$0" "$PWD"]]
        $<TARGET_FILE:${program}> ${program}_data)
    set_tests_properties(${program} PROPERTIES TIMEOUT 120)
endforeach()
