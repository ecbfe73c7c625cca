# The protobuf message of docs/running_a_service.md. No other test needs protobuf.

find_package(Protobuf QUIET)
if(NOT TARGET protobuf::libprotobuf OR NOT Protobuf_PROTOC_EXECUTABLE)
    add_test(NAME manual_protobuf
        COMMAND bash -c "source \"$0\"; skip protobuf is not installed" ${PROJECT_SOURCE_DIR}/tests/skip.sh)
    add_to_suites(thorough manual_protobuf)
    return()
endif()

add_custom_command(OUTPUT payment.pb.cc payment.pb.h DEPENDS ${manual_dir}/payment.proto
    COMMAND protobuf::protoc --cpp_out=. --proto_path=${manual_dir} payment.proto)
add_executable(test_protobuf EXCLUDE_FROM_ALL command_test.cpp payment.pb.cc)
set_source_files_properties(payment.pb.cc PROPERTIES COMPILE_OPTIONS -w)
target_include_directories(test_protobuf PRIVATE ${PROJECT_BINARY_DIR}/generated)
target_include_directories(test_protobuf SYSTEM PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(test_protobuf
    PRIVATE lockstep_test_main lockstep_standard_cluster protobuf::libprotobuf lockstep_warnings)
target_compile_definitions(test_protobuf PRIVATE LOCKSTEP_PROGRAM="")   # it starts no process
add_test(NAME manual_protobuf COMMAND test_protobuf)
set_tests_properties(manual_protobuf PROPERTIES TIMEOUT 300 LABELS manual)
add_to_suites(thorough manual_protobuf NEEDS test_protobuf)
