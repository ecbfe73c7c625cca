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
    std::string needs;  ///< what the run lacked to measure this goal; empty if it is measured

    bool is_met() const noexcept { return needs.empty() && measured <= limit; }
};

/// The goals of the last result in `sizes`.
std::vector<goal> goals_of(const std::vector<many_files_result>& sizes);

}  // namespace bench
