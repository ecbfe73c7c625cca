find_package(SQLite3 3.37)
if(NOT SQLite3_FOUND)
    message(STATUS "The example sqlite and its tests are left out: they need SQLite 3.37 (Debian: libsqlite3-dev)")
    return()
endif()
if(NOT TARGET SQLite3::SQLite3)   # its name since CMake 4.3
    add_library(SQLite3::SQLite3 ALIAS SQLite::SQLite3)
endif()

# Another project would link lockstep::compiled_cluster, and Boost.JSON to the program.
add_library(lockstep_sqlite_store STATIC backup.cpp database.cpp functions.cpp sandbox.cpp store.cpp)
target_link_libraries(lockstep_sqlite_store
    PUBLIC SQLite3::SQLite3 lockstep_portable PRIVATE lockstep_warnings lockstep_quick_build)

add_executable(lockstep-sqlite exact_json.cpp json.cpp main.cpp routes.cpp server.cpp)
target_link_libraries(lockstep-sqlite
    PRIVATE lockstep_sqlite_store lockstep_standard_cluster CLI11::CLI11 lockstep_warnings lockstep_quickest_build)

add_executable(lockstep-sqlite-simulate simulate.cpp)
target_link_libraries(lockstep-sqlite-simulate
    PRIVATE lockstep_sqlite_store lockstep_sim_nodes lockstep_warnings lockstep_quickest_build)

set_target_properties(lockstep_sqlite_store lockstep-sqlite lockstep-sqlite-simulate
    PROPERTIES ${lockstep_joined} RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/examples)
