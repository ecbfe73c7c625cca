// Finds the command or option that a user meant to type.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace program {

/// The known word that differs from `typed` by the fewest slips, or else one that begins with it. Leading dashes do not
/// count. Empty if no word is near enough.
std::string nearest_word(std::string_view typed, const std::vector<std::string>& known);

}  // namespace program
