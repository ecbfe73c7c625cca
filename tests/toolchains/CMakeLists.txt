# The tests of the scripts that set up a build. .ci/run --full runs the other scripts here, with real toolchains.

foreach(name jobs rpath setup)
    add_test(NAME toolchains_${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.sh ${CMAKE_COMMAND})
    set_tests_properties(toolchains_${name} PROPERTIES TIMEOUT 120 LABELS toolchains)
    add_to_suites(everyday toolchains_${name})
endforeach()
