find_package(lockstep REQUIRED)

add_library(plugin SHARED plugin.cpp)
set_target_properties(plugin PROPERTIES CXX_VISIBILITY_PRESET hidden)
target_link_options(plugin PRIVATE LINKER:--no-undefined)
target_link_libraries(plugin PUBLIC lockstep::compiled_cluster lockstep::compiled_folder)

# A library that needs a compiled target can be exported.
install(TARGETS plugin EXPORT plugin)
install(EXPORT plugin DESTINATION lib/cmake/plugin)
