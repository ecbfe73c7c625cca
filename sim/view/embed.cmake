# embed_view(TO): generates a C++ source with each file of the page as a string. CMake regenerates it when
# a file changes.
set(LOCKSTEP_VIEW_FILES page.html style.css trace.js diagram.js diagram_input.js panels.js selftest.js main.js)

function(embed_view to)
    set(from ${CMAKE_CURRENT_FUNCTION_LIST_DIR})
    set(out "// Written by sim/view/embed.cmake.\n#include <sim/commands/view_page.hpp>\n\nnamespace lockstep::sim::commands {\n\n")
    string(APPEND out "const std::map<std::string_view, std::string_view> view_page = {\n")
    foreach(name IN LISTS LOCKSTEP_VIEW_FILES)
        set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${from}/${name})
        file(READ ${from}/${name} text)
        string(APPEND out "    {\"${name}\", R\"page(${text})page\"},\n")
    endforeach()
    string(APPEND out "};\n\n}  // namespace lockstep::sim::commands\n")
    write_if_changed(${to} "${out}")
endfunction()
