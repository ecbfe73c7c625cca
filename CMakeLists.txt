cmake_minimum_required(VERSION 4.4)

# Optimised by default; -DCMAKE_BUILD_TYPE overrides this. Assertions ignore NDEBUG and are always on.
if(CMAKE_SOURCE_DIR STREQUAL CMAKE_CURRENT_SOURCE_DIR)
    set(CMAKE_BUILD_TYPE Release CACHE STRING "Release, Debug or RelWithDebInfo")
    set(CMAKE_CXX_FLAGS_RELEASE "-O2" CACHE STRING "Flags of Release")
    # tests/build.sh begins a new cache if it is given other values.
    set(LOCKSTEP_FIRST_CXX "$ENV{CXX}" CACHE STRING "CXX in the environment that began this cache")
    set(LOCKSTEP_FIRST_PREFIX_PATH "$ENV{CMAKE_PREFIX_PATH}" CACHE STRING "CMAKE_PREFIX_PATH in that environment")
endif()

file(STRINGS include/lockstep/version.hpp version_line REGEX "define LOCKSTEP_VERSION ")
string(REGEX MATCH "[0-9]+\\.[0-9]+\\.[0-9]+" version "${version_line}")
project(lockstep VERSION ${version} DESCRIPTION "A directory kept identical on every node of a cluster" LANGUAGES CXX)

include(GNUInstallDirs)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)   # Lockstep has no modules, and the scan rules out ccache and joined sources

# As a subdirectory of another project, Lockstep defines only its libraries by default.
option(LOCKSTEP_DEVELOPER "Build the programs, tests and benchmarks too" ${PROJECT_IS_TOP_LEVEL})
option(LOCKSTEP_BENCHMARKS "Add the target benchmarks; needs LOCKSTEP_DEVELOPER" ON)
option(LOCKSTEP_INSTALL "Install the library when the project is installed" ${PROJECT_IS_TOP_LEVEL})
option(LOCKSTEP_PORTABLE "Use plain POSIX on Linux too, as on other systems. It serves cluster, not shared_folder" OFF)

if(PROJECT_IS_TOP_LEVEL)
    set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
    find_program(LOCKSTEP_CCACHE ccache NO_CACHE)
    if(LOCKSTEP_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
        # With these settings, checkouts share cache entries, and a cache miss needs no extra preprocessor run.
        set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_COMMAND} -E env
            CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1 ${LOCKSTEP_CCACHE})
    endif()
endif()

# Every dependency of the library is used header-only, except OpenSSL's libcrypto. Only lockstep::tls needs libssl.
find_package(Threads REQUIRED)
find_package(OpenSSL REQUIRED COMPONENTS Crypto)
include(include/dependencies.cmake)
if(lockstep_missing_headers)
    message(FATAL_ERROR "${lockstep_missing_headers}")
endif()

# --- the library ---

file(GLOB_RECURSE lockstep_headers CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/include/*.hpp)
# The implementation files ("bodies", *.ipp) and src.hpp, which includes them all. They are installed, but are left out
# of the check that each header compiles on its own.
file(GLOB_RECURSE lockstep_bodies CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/include/*.ipp)
set(lockstep_source ${PROJECT_SOURCE_DIR}/include/lockstep/src.hpp)
set(lockstep_tls_source ${PROJECT_SOURCE_DIR}/include/lockstep/tls_src.hpp)
list(REMOVE_ITEM lockstep_headers ${lockstep_source} ${lockstep_tls_source})

add_library(lockstep INTERFACE)
add_library(lockstep::lockstep ALIAS lockstep)
set_target_properties(lockstep PROPERTIES INTERFACE_HEADER_SETS_TO_VERIFY HEADERS)
target_compile_features(lockstep INTERFACE cxx_std_23)
target_sources(lockstep INTERFACE
    FILE_SET HEADERS BASE_DIRS include FILES ${lockstep_headers}
    FILE_SET bodies TYPE HEADERS BASE_DIRS include FILES ${lockstep_bodies} ${lockstep_source} ${lockstep_tls_source})
target_link_libraries(lockstep INTERFACE Boost::headers OpenSSL::Crypto Threads::Threads)
if(LOCKSTEP_PORTABLE)
    target_compile_definitions(lockstep INTERFACE LOCKSTEP_PORTABLE)
endif()
# The installed package finds these headers itself.
target_include_directories(lockstep SYSTEM INTERFACE
    $<BUILD_INTERFACE:${XXHASH_INCLUDE_DIR}> $<BUILD_INTERFACE:${CEREAL_INCLUDE_DIR}>)

# For programs that include tls_policies.hpp or os/tls_streams.hpp.
add_library(lockstep_tls INTERFACE)
add_library(lockstep::tls ALIAS lockstep_tls)
set_target_properties(lockstep_tls PROPERTIES EXPORT_NAME tls)
target_link_libraries(lockstep_tls INTERFACE lockstep OpenSSL::SSL)

if(LOCKSTEP_DEVELOPER)
    if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
        message(FATAL_ERROR "g++ 16 or later is needed, but ${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_VERSION}. CXX selects another")
    endif()
    set(CMAKE_CXX_STANDARD 23)
    set(CMAKE_CXX_STANDARD_REQUIRED ON)

    find_package(CLI11 REQUIRED)
    find_package(spdlog REQUIRED)
    find_package(range-v3 REQUIRED)
    find_package(Catch2 REQUIRED)   # 2.13 or 3
    if(LOCKSTEP_BENCHMARKS)
        find_package(benchmark REQUIRED)
    endif()

    # Headers and their templates take most of a source's time. With few cores and much memory, an optimised build
    # therefore compiles related sources as one. Other builds keep the sources apart.
    include(tests/jobs.cmake)
    math(EXPR mib_per_core "${free_mib} / ${cores}")
    set(joins OFF)
    if(CMAKE_BUILD_TYPE STREQUAL "Release" AND cores LESS_EQUAL joined_cores_max AND mib_per_core GREATER joined_job_mib)
        set(joins ON)
    endif()
    option(LOCKSTEP_JOIN_SOURCES "Compile related sources as one: a quicker first build, and slower edits" ${joins})
    set(lockstep_joined UNITY_BUILD ${LOCKSTEP_JOIN_SOURCES} UNITY_BUILD_BATCH_SIZE 0)

    # Left alone, Ninja starts more compilers than there are cores, whatever the memory.
    count_jobs(lockstep_jobs_max ${total_mib})
    set_property(GLOBAL APPEND PROPERTY JOB_POOLS lockstep_compilers=${lockstep_jobs_max})
    if(NOT CMAKE_JOB_POOL_COMPILE)
        set(CMAKE_JOB_POOL_COMPILE lockstep_compilers)
    endif()

    # The nodes take longest to compile, so they must start first, or the other cores end up idle. Ninja follows the
    # order in which targets are declared. Since 1.12 it prefers long chains of targets, so no archive waits for another.
    set(CMAKE_OPTIMIZE_DEPENDENCIES ON)
    add_library(lockstep_sim_nodes STATIC)   # sim/ adds the sources
    set_target_properties(lockstep_sim_nodes PROPERTIES ARCHIVE_OUTPUT_DIRECTORY sim)
    if(NOT LOCKSTEP_PORTABLE)
        add_library(lockstep_real_node STATIC)   # examples/ adds the sources
        set_target_properties(lockstep_real_node PROPERTIES ARCHIVE_OUTPUT_DIRECTORY examples)
    endif()
endif()

add_subdirectory(sim)
include(include/compiled.cmake)

if(LOCKSTEP_INSTALL)
    include(examples/packaging/install.cmake)
endif()

if(NOT LOCKSTEP_DEVELOPER)
    if(PROJECT_IS_TOP_LEVEL)
        include(examples/packaging/debian.cmake)
    endif()
    return()
endif()

# --- build settings for the project's programs and tests ---

# The developers' presets and .ci/run make these errors, with CMAKE_COMPILE_WARNING_AS_ERROR.
add_library(lockstep_warnings INTERFACE)
target_compile_options(lockstep_warnings INTERFACE -Wall -Wextra -Wpedantic -Wshadow -Wconversion)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # Depending on inlining, it fires on the inactive members of a variant, an optional or a string of Boost.JSON.
    target_compile_options(lockstep_warnings INTERFACE -Wno-maybe-uninitialized)
else()
    target_compile_options(lockstep_warnings INTERFACE -Wno-c2y-extensions)   # Catch2's macros use __COUNTER__
endif()

# g++ spends up to a quarter of its time collecting garbage. With enough memory it need not start before 2 GiB.
# With little, it collects more often, so that the largest source fits into 4 GB.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND LOCKSTEP_JOIN_SOURCES)
    target_compile_options(lockstep_warnings INTERFACE --param=ggc-min-heapsize=2097152)
elseif(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND total_mib LESS 12000)
    target_compile_options(lockstep_warnings INTERFACE --param=ggc-min-expand=25)
endif()

# -O1 for the simulator and the program. Their time goes to the kernel and to the layers below, which keep -O2. Two
# analyses of g++ take long in large sources, and gain little.
add_library(lockstep_quick_build INTERFACE)
target_compile_options(lockstep_quick_build INTERFACE
    $<$<CONFIG:Release>:-O1> "$<$<CXX_COMPILER_ID:GNU>:-fno-tree-pta;-fno-ipa-modref>")

# -Og for tests and small examples. g++ compiles it faster than both -O0 and -O1.
add_library(lockstep_quickest_build INTERFACE)
target_compile_options(lockstep_quickest_build INTERFACE $<$<CONFIG:Release>:-Og>)
# At -Og, g++ cannot inline what xxhash 0.8.3 forces inline, and stops.
target_compile_definitions(lockstep_quickest_build INTERFACE XXH_NO_INLINE_HINTS=1)

# The installed programs carry the C++ runtime, so they also run on systems that have an older libstdc++.
add_library(lockstep_own_runtime INTERFACE)
target_link_options(lockstep_own_runtime INTERFACE "$<$<CXX_COMPILER_ID:GNU>:-static-libstdc++;-static-libgcc>" LINKER:--as-needed)

# The implementation files of the library and of Boost are compiled once for all targets below, in one source for each
# layer. The simulator needs lockstep_portable and lockstep_json. lockstep_compiled adds the real system.
add_library(lockstep_portable STATIC)
target_compile_definitions(lockstep_portable PUBLIC LOCKSTEP_SEPARATE_COMPILATION LOCKSTEP_SEPARATE_DISK_JOBS)
target_link_libraries(lockstep_portable PUBLIC lockstep::lockstep PRIVATE lockstep_warnings)

file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/generated/json.cpp @ONLY CONTENT "#include <boost/json/src.hpp>\n")
add_library(lockstep_json STATIC ${PROJECT_BINARY_DIR}/generated/json.cpp)
target_link_libraries(lockstep_json PRIVATE lockstep::lockstep lockstep_quick_build)

set(asio_source ${PROJECT_BINARY_DIR}/generated/asio.cpp)
set(http_source ${PROJECT_BINARY_DIR}/generated/beast.cpp)
file(CONFIGURE OUTPUT ${asio_source} @ONLY CONTENT "#include <boost/asio/impl/src.hpp>\n")
file(CONFIGURE OUTPUT ${http_source} @ONLY CONTENT "#include <boost/beast/src.hpp>\n")
set_source_files_properties(${http_source}
    PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON COMPILE_OPTIONS $<$<CONFIG:Release>:-O1>)
add_library(lockstep_compiled STATIC ${asio_source} ${http_source})
target_compile_definitions(lockstep_compiled PUBLIC BOOST_ASIO_SEPARATE_COMPILATION BOOST_BEAST_SEPARATE_COMPILATION)
target_link_libraries(lockstep_compiled PUBLIC lockstep_portable lockstep_json PRIVATE lockstep_warnings)
set_target_properties(lockstep_portable lockstep_compiled PROPERTIES ${lockstep_joined})

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${lockstep_source})
file(STRINGS ${lockstep_source} bodies REGEX "^#include <lockstep/")
set(layers "")
foreach(body IN LISTS bodies)
    string(REGEX REPLACE "^#include <lockstep/((cluster/|folder/)?[a-z_]+)/.*" "\\1" layer ${body})
    string(REPLACE / _ layer ${layer})
    list(APPEND layers ${layer})
    string(APPEND bodies_of_${layer} "${body}\n")
endforeach()
list(REMOVE_DUPLICATES layers)
foreach(layer IN LISTS layers)
    set(source ${PROJECT_BINARY_DIR}/generated/${layer}.cpp)
    file(CONFIGURE OUTPUT ${source} @ONLY CONTENT "${bodies_of_${layer}}")
    if(layer MATCHES "^(os|cluster_embed|folder_embed)$")
        target_sources(lockstep_compiled PRIVATE ${source})
    else()
        target_sources(lockstep_portable PRIVATE ${source})
    endif()
endforeach()

file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/generated/tls.cpp @ONLY CONTENT "#include <lockstep/tls_src.hpp>\n")
add_library(lockstep_tls_compiled STATIC ${PROJECT_BINARY_DIR}/generated/tls.cpp)
target_link_libraries(lockstep_tls_compiled PUBLIC lockstep_compiled lockstep::tls PRIVATE lockstep_warnings)

# What the compiled targets are for a user, for tests and examples. The benchmarks compile an optimised copy.
# add_compiled_part(NAME BODY BASE_TARGET SCOPE MACRO...) defines lockstep_NAME.
function(add_compiled_part name body base)
    set(source ${PROJECT_BINARY_DIR}/generated/${name}.cpp)
    file(CONFIGURE OUTPUT ${source} @ONLY CONTENT "#include <lockstep/cluster/${body}.ipp>\n")
    add_library(lockstep_${name} STATIC ${source})
    target_compile_definitions(lockstep_${name} ${ARGN})
    target_link_libraries(lockstep_${name} PUBLIC ${base} PRIVATE lockstep_warnings lockstep_quickest_build)
endfunction()

add_compiled_part(standard_cluster embed/impl/standard_cluster lockstep_compiled
    INTERFACE LOCKSTEP_COMPILED LOCKSTEP_COMPILED_LOG_READER)
add_compiled_part(standard_tls_cluster embed/impl/standard_tls_cluster lockstep_tls_compiled
    INTERFACE LOCKSTEP_COMPILED LOCKSTEP_COMPILED_TLS_CLUSTER LOCKSTEP_COMPILED_LOG_READER)
add_compiled_part(standard_groups groups/embed/impl/standard_groups lockstep_compiled INTERFACE LOCKSTEP_COMPILED_GROUPS)
if(NOT LOCKSTEP_PORTABLE)
    add_compiled_part(cluster_port http/impl/machine_port lockstep_compiled PUBLIC LOCKSTEP_COMPILED_CLUSTER_PORT)
endif()

enable_testing()
include(tests/suites.cmake)
if(NOT LOCKSTEP_PORTABLE)
    add_subdirectory(examples)
endif()
add_subdirectory(tests)
if(LOCKSTEP_BENCHMARKS AND NOT LOCKSTEP_PORTABLE)
    add_subdirectory(bench EXCLUDE_FROM_ALL)
endif()
if(PROJECT_IS_TOP_LEVEL)
    include(examples/packaging/debian.cmake)
endif()
