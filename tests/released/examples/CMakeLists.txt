# The examples kv and sqlite from the sources in RELEASE, with the library of those sources.
cmake_minimum_required(VERSION 3.25)
project(released_examples CXX)

add_subdirectory(${RELEASE} lockstep)

add_executable(kv ${RELEASE}/examples/kv/main.cpp)
target_link_libraries(kv PRIVATE lockstep::compiled_cluster)

find_package(SQLite3)
if(SQLite3_FOUND)
    find_package(CLI11 REQUIRED)
    file(GLOB sources ${RELEASE}/examples/sqlite/*.cpp)
    list(FILTER sources EXCLUDE REGEX "/simulate\\.cpp$")
    file(CONFIGURE OUTPUT boost_json.cpp CONTENT "#include <boost/json/src.hpp>\n" @ONLY)
    add_executable(sqlite ${sources} ${PROJECT_BINARY_DIR}/boost_json.cpp)
    set_target_properties(sqlite PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
    target_link_libraries(sqlite PRIVATE lockstep::compiled_cluster SQLite::SQLite3 CLI11::CLI11)
endif()
