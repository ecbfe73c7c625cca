# Sets XXHASH_INCLUDE_DIR and CEREAL_INCLUDE_DIR, unless the user has. The library uses only the headers of both.
# CMakeLists.txt and the installed package both include this file.

# lockstep_find_headers(VARIABLE HEADER PACKAGE TARGET): prefers the CMake package, which not every system has.
function(lockstep_find_headers variable header package target)
    if(NOT ${variable} AND NOT TARGET ${target})
        find_package(${package} CONFIG QUIET)
    endif()
    set(hints "")
    if(TARGET ${target})
        get_target_property(hints ${target} INTERFACE_INCLUDE_DIRECTORIES)
        string(REGEX REPLACE "\\$<(BUILD_INTERFACE|\\$<CONFIG:[A-Za-z]*>):([^>]*)>" "\\2" hints "${hints}")
    endif()
    find_path(${variable} ${header} HINTS ${hints})
endfunction()

lockstep_find_headers(XXHASH_INCLUDE_DIR xxhash.h xxHash xxHash::xxhash)
lockstep_find_headers(CEREAL_INCLUDE_DIR cereal/cereal.hpp cereal cereal::cereal)

set(lockstep_missing_headers "")
if(NOT XXHASH_INCLUDE_DIR OR NOT CEREAL_INCLUDE_DIR)
    set(lockstep_missing_headers "the headers of xxhash and cereal are needed \
(XXHASH_INCLUDE_DIR: ${XXHASH_INCLUDE_DIR}, CEREAL_INCLUDE_DIR: ${CEREAL_INCLUDE_DIR})")
endif()
