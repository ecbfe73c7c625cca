// The goals for a large tree, and how the measured figures compare with them.
#pragma once

#include "run.hpp"

#include <string>
#include <vector>

namespace bench {

struct goal {
    std::string key;   ///< for JSON
    std::string what;  ///< for a person
    double measured = 0;
    double limit = 0;
    bool is_met() const noexcept { return measured <= limit; }
};

/// The goals of the last result in `sizes`. They are set for at least 200,000 files, so a smaller tree has none.
/// `among_ten` are the times of single edits among ten files.
std::vector<goal> goals_of(const std::vector<many_files_result>& sizes, const summary& among_ten);

}  // namespace bench
