# Finds the dependencies of which the library uses only the headers: Boost, xxhash and cereal. Sets XXHASH_INCLUDE_DIR and
# CEREAL_INCLUDE_DIR, unless the user has. CMakeLists.txt and the installed package both include this file.

# Boost's own package comes first, since CMake 3.30 deprecates FindBoost. That module still serves users who set its
# variables, or who have only Boost's headers. A second search would empty the user's Boost_LIBRARIES.
if(NOT (TARGET Boost::headers OR BOOST_ROOT OR BOOSTROOT OR BOOST_INCLUDEDIR OR Boost_NO_BOOST_CMAKE OR Boost_NO_SYSTEM_PATHS)
    AND "$ENV{BOOST_ROOT}$ENV{BOOSTROOT}$ENV{BOOST_INCLUDEDIR}" STREQUAL "")
    find_package(Boost 1.81 CONFIG QUIET)
endif()
if(NOT (TARGET Boost::headers AND Boost_FOUND AND Boost_VERSION_STRING VERSION_GREATER_EQUAL 1.81))
    cmake_policy(SET CMP0167 OLD)   # keeps FindBoost, for this file only
    find_package(Boost 1.81 QUIET)
endif()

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
if(NOT Boost_FOUND)
    set(lockstep_missing_headers "the headers of Boost 1.81 or later are needed")
elseif(NOT XXHASH_INCLUDE_DIR OR NOT CEREAL_INCLUDE_DIR)
    set(lockstep_missing_headers "the headers of xxhash and cereal are needed \
(XXHASH_INCLUDE_DIR: ${XXHASH_INCLUDE_DIR}, CEREAL_INCLUDE_DIR: ${CEREAL_INCLUDE_DIR})")
endif()
