// Replaces the C++ option names in the library's messages with this program's command-line options.
#pragma once

#include <string>
#include <string_view>
#include <utility>

namespace program {

inline std::string with_option_names(std::string_view text) {
    static constexpr std::pair<std::string_view, std::string_view> names[] = {
        {"node_options::kept_bytes_max", "--kept-max"}, {"node_options::state_directory", "--state"},
        {"node_options::state_moved", "--state-moved"}, {"node_options::listen", "--listen"},
        {"node_options::advertise", "--advertise"},
    };
    std::string out(text);
    for (const auto& [library, program] : names)
        for (auto at = out.find(library); at != out.npos; at = out.find(library, at + program.size()))
            out.replace(at, library.size(), program);
    return out;
}

}  // namespace program
