#include "nearest_word.hpp"

#include <algorithm>
#include <cstddef>

namespace program {
namespace {

std::string_view without_dashes(std::string_view word) {
    return word.substr(std::min(word.find_first_not_of('-'), word.size()));
}

/// A slip is a missing, extra or wrong letter, or two swapped ones (the optimal string alignment distance).
std::size_t slips_between(std::string_view a, std::string_view b) {
    std::vector<std::vector<std::size_t>> slips(a.size() + 1, std::vector<std::size_t>(b.size() + 1));
    for (std::size_t i = 0; i <= a.size(); ++i)
        for (std::size_t j = 0; j <= b.size(); ++j) {
            std::size_t& least = slips[i][j];
            least = std::max(i, j);
            if (i == 0 || j == 0) continue;
            const std::size_t wrong = a[i - 1] == b[j - 1] ? 0 : 1;
            least = std::min({slips[i - 1][j] + 1, slips[i][j - 1] + 1, slips[i - 1][j - 1] + wrong});
            const bool is_swap = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
            if (is_swap) least = std::min(least, slips[i - 2][j - 2] + 1);
        }
    return slips[a.size()][b.size()];
}

}  // namespace

std::string nearest_word(std::string_view typed, const std::vector<std::string>& known) {
    typed = without_dashes(typed);
    if (typed.size() < 2) return {};
    std::string nearest;
    std::size_t too_many = typed.size() < 6 ? 2 : 3;
    for (const std::string& word : known) {
        const std::size_t slips = slips_between(typed, without_dashes(word));
        if (slips >= too_many) continue;
        too_many = slips;
        nearest = word;
    }
    if (!nearest.empty()) return nearest;
    for (const std::string& word : known)
        if (without_dashes(word).starts_with(typed)) return word;
    return {};
}

}  // namespace program
