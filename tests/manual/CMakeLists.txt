# The code of the manual, and the example kv. tests/consumer builds the parts that need an installed copy or another node.

include(code_blocks.cmake)
write_code_blocks(${manual_dir})
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${manual_pages})

add_executable(manual_bank ${manual_dir}/main.cpp)
target_link_libraries(manual_bank PRIVATE lockstep_standard_cluster lockstep_warnings lockstep_quickest_build)

add_executable(manual_check_release ${manual_dir}/check_release.cpp)
target_link_libraries(manual_check_release PRIVATE lockstep_standard_cluster lockstep_warnings lockstep_quickest_build)

# Step 4 of the tutorial, with the change that the page asks for.
file(READ ${PROJECT_SOURCE_DIR}/docs/library.md page)
file(READ ${manual_dir}/bank.hpp bank)
string(REGEX MATCH "Now remove `([a-z_]+)` from `serialize`" request "${page}")
string(REGEX REPLACE "(, )?${CMAKE_MATCH_1}\\); }" "); }" bank "${bank}")
file(CONFIGURE OUTPUT ${manual_dir}/changed/bank.hpp CONTENT "@bank@" @ONLY)
file(COPY_FILE ${manual_dir}/simulate.cpp ${manual_dir}/changed/simulate.cpp ONLY_IF_DIFFERENT)
add_executable(manual_changed_bank ${manual_dir}/changed/simulate.cpp)
target_link_libraries(manual_changed_bank PRIVATE lockstep_sim_nodes lockstep_warnings lockstep_quickest_build)
add_test(NAME manual_changed_bank COMMAND manual_changed_bank)
set_tests_properties(manual_changed_bank PROPERTIES LABELS manual
    PASS_REGULAR_EXPRESSION "^seed [0-9]+: .*leaves out a field of the machine")
add_to_suites(long manual_changed_bank NEEDS manual_changed_bank)

# The simulated service, as it is shown and with the change that its page asks for.
file(READ ${PROJECT_SOURCE_DIR}/docs/simulating_a_service.md page)
file(READ ${manual_dir}/shop.hpp shop)
string(REGEX MATCH "Now replace `([^`]+)` by `([^`]+)`" request "${page}")
string(REPLACE "${CMAKE_MATCH_1}" "${CMAKE_MATCH_2}" shop "${shop}")
file(CONFIGURE OUTPUT ${manual_dir}/changed/shop.hpp CONTENT "@shop@" @ONLY)
file(COPY_FILE ${manual_dir}/simulate_shop.cpp ${manual_dir}/changed/simulate_shop.cpp ONLY_IF_DIFFERENT)
add_executable(manual_shop ${manual_dir}/simulate_shop.cpp)
add_executable(manual_changed_shop ${manual_dir}/changed/simulate_shop.cpp)
foreach(program manual_shop manual_changed_shop)
    target_link_libraries(${program} PRIVATE lockstep_sim_service lockstep_quickest_build)
    add_test(NAME ${program} COMMAND ${program})
    set_tests_properties(${program} PROPERTIES LABELS manual)
    add_to_suites(thorough ${program} NEEDS ${program})
endforeach()
set_tests_properties(manual_changed_shop PROPERTIES PASS_REGULAR_EXPRESSION "^seed [0-9]+: `holds` is false")

# The guide for operators, with the bug that it plants in the example kv.
file(READ ${PROJECT_SOURCE_DIR}/docs/running_a_service.md page)
file(GLOB kv_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/examples/kv/*pp)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${kv_sources})
string(REGEX MATCH "add[ \n]the[ \n]line[ \n]`([^`]+)`" request "${page}")
set(bug "${CMAKE_MATCH_1}")
foreach(source IN LISTS kv_sources)
    cmake_path(GET source FILENAME name)
    file(READ ${source} code)
    string(REGEX REPLACE "answer apply\\([^{]*{" "\\0 ${bug}" code "${code}")
    file(CONFIGURE OUTPUT ${manual_dir}/changed/kv/${name} CONTENT "@code@" @ONLY)
endforeach()
add_executable(manual_changed_kv ${manual_dir}/changed/kv/main.cpp)
target_link_libraries(manual_changed_kv
    PRIVATE lockstep_kv_http lockstep_standard_tls_cluster lockstep_cluster_port lockstep_quickest_build)
add_test(NAME manual_running_a_service COMMAND env PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/program python3 -B -u
    ${CMAKE_CURRENT_SOURCE_DIR}/running_a_service_test.py
    $<TARGET_FILE:lockstep_main> $<TARGET_FILE:lockstep-kv> $<TARGET_FILE:manual_changed_kv>)
set_tests_properties(manual_running_a_service PROPERTIES TIMEOUT 600 LABELS manual COST 1900)
add_to_suites(long manual_running_a_service NEEDS lockstep_main lockstep-kv manual_changed_kv)

target_include_directories(test_manual PRIVATE ${PROJECT_BINARY_DIR}/generated)
target_compile_definitions(test_manual PRIVATE
    LOCKSTEP_PROGRAM="$<TARGET_FILE:lockstep-kv>" LOCKSTEP_BANK="$<TARGET_FILE:manual_bank>"
    LOCKSTEP_CHECK_RELEASE="$<TARGET_FILE:manual_check_release>" LOCKSTEP_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
# g++ warns about each coroutine in a header that holds a lambda.
target_compile_options(test_manual PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
