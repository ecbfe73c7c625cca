// Times small files that are saved at a steady pace, beside other work.
#pragma once

#include "measure.hpp"

#include <filesystem>
#include <functional>
#include <vector>

namespace bench {

struct save_plan {
    std::filesystem::path source;               ///< the directory that gets the saves
    std::vector<std::filesystem::path> copies;  ///< the same directory on the other nodes
    std::size_t bytes_each = 0;
    std::size_t saves_min = 0;
    std::function<void()> work;     ///< is repeated until `saves_min` files are saved
    std::function<void()> barrier;  ///< returns once all saves have arrived
};

/// Returns the time from each close to the last copy. No save waits for an earlier one: otherwise a stall of any length
/// would count as one slow sample. Throws `failure` if a copy differs after the barrier.
samples time_saves(const save_plan& plan);

}  // namespace bench
