// Escapes file names for a terminal: control characters and bytes that are not UTF-8 become \xNN.
#pragma once

#include <string>
#include <string_view>

namespace program {

std::string printable(std::string_view text);

/// Converts text that was copied from the program's output back to the original bytes. Text that printable() cannot
/// have written stays as it is: a file may be called "\x41", and that is not the file "A".
std::string from_printable(std::string_view text);

/// Quotes text so that a shell reads it as one word. Plain text stays as it is. The result is printable.
std::string shell_word(std::string_view text);

}  // namespace program
