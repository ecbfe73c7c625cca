# The code of the manual, and the example kv. tests/consumer builds the parts that need an installed copy or another node.

include(code_blocks.cmake)
write_code_blocks(${manual_dir})
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${manual_pages})

add_executable(manual_bank ${manual_dir}/main.cpp)
target_link_libraries(manual_bank PRIVATE lockstep_standard_cluster lockstep_warnings lockstep_quickest_build)

target_include_directories(test_manual PRIVATE ${PROJECT_BINARY_DIR}/generated)
target_compile_definitions(test_manual PRIVATE
    LOCKSTEP_PROGRAM="$<TARGET_FILE:lockstep-kv>" LOCKSTEP_BANK="$<TARGET_FILE:manual_bank>"
    LOCKSTEP_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
# g++ warns about each coroutine in a header that holds a lambda.
target_compile_options(test_manual PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
