// Text for a terminal: the library's wording, which the program shares with the page, and words for a shell.
#pragma once

#include <lockstep/admin/escapes.hpp>

#include <string>
#include <string_view>

namespace program {

using namespace lockstep::wording;

/// Quotes text so that a shell reads it as one word. Plain text stays as it is. The result is printable.
std::string shell_word(std::string_view text);

}  // namespace program
