// Normalises the encoding and white space of input files before they are parsed.
#pragma once

#include <string>

namespace lockstep::sim::commands {

/// Converts UTF-8 or UTF-16 to UTF-8 without a byte-order mark. Turns line endings into '\n' and no-break spaces into
/// spaces, and strips trailing blanks. Does not add a final newline. Returns an empty string on success. Otherwise
/// returns an error message and leaves `text` unchanged.
std::string clean_text(std::string& text);

/// Adds a truncation hint to a parser's error ("line 3: ...") if that line is the last of `text` and lacks a newline.
std::string with_missing_end(std::string wrong, const std::string& text);

}  // namespace lockstep::sim::commands
