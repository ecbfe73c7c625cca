// Escapes file names for a terminal: control characters and bytes that are not UTF-8 become \xNN.
#pragma once

#include <string>
#include <string_view>

namespace program {

std::string printable(std::string_view text);

/// Converts text that was copied from the program's output back to the original bytes.
std::string from_printable(std::string_view text);

}  // namespace program
