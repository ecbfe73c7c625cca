set(directories $<TARGET_PROPERTY:lockstep,INTERFACE_INCLUDE_DIRECTORIES>)
add_test(NAME policies_misfits COMMAND_EXPAND_LISTS
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/misfits.sh ${CMAKE_CXX_COMPILER} "-I$<JOIN:${directories},;-I>")
set_tests_properties(policies_misfits PROPERTIES TIMEOUT 900 LABELS policies)
add_to_suites(long policies_misfits)
