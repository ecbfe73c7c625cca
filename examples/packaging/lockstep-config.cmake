# find_package(lockstep) reads this file. docs/installing.md lists the targets.

include(CMakeFindDependencyMacro)
find_dependency(Threads)
find_dependency(OpenSSL COMPONENTS Crypto)
include(${CMAKE_CURRENT_LIST_DIR}/dependencies.cmake)
if(lockstep_missing_headers)
    set(${CMAKE_FIND_PACKAGE_NAME}_FOUND FALSE)
    set(${CMAKE_FIND_PACKAGE_NAME}_NOT_FOUND_MESSAGE "${lockstep_missing_headers}")
    return()
endif()
include(${CMAKE_CURRENT_LIST_DIR}/lockstep-targets.cmake)
target_include_directories(lockstep::lockstep SYSTEM INTERFACE ${XXHASH_INCLUDE_DIR} ${CEREAL_INCLUDE_DIR})
include(${CMAKE_CURRENT_LIST_DIR}/compiled.cmake)
